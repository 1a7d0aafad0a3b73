// A button that opens a menu of actions.  The menu is a child of the body, so a refresh of the page does not close it.
import { focusLike, h } from './dom.js';
import { icon } from './icons.js';
import { perform } from './widgets.js';

/** @typedef {{label: string, icon: IconName, run: () => unknown, danger?: boolean}} Action */

const MARGIN = 8;

/** @type {{label: string, close: () => void} | undefined} */
let opened;

/** Below the opener, or above it if there is no room. @param {HTMLElement} menu @param {HTMLElement} opener */
function place(menu, opener) {
  const { top, bottom, right } = opener.getBoundingClientRect();
  const fitsBelow = bottom + menu.offsetHeight + MARGIN <= innerHeight;
  menu.style.top = `${scrollY + (fitsBelow ? bottom + 2 : Math.max(MARGIN, top - menu.offsetHeight - 2))}px`;
  menu.style.left = `${scrollX + Math.max(MARGIN, right - menu.offsetWidth)}px`;
}

/** The item that a key moves to: an arrow, Home, End or the first letter of a label. @param {HTMLElement[]} items @param {string} key */
function itemFor(items, key) {
  const at = items.findIndex((item) => item === document.activeElement);
  const index = new Map([['ArrowDown', (at + 1) % items.length], ['ArrowUp', at - 1], ['Home', 0], ['End', -1]]).get(key);
  if (index !== undefined) return items.at(index);
  return [...items.slice(at + 1), ...items].find((item) => item.textContent?.[0].toLowerCase() === key.toLowerCase());
}

/** @param {HTMLElement} opener @param {string} label @param {Action[]} actions */
function open(opener, label, actions) {
  const closed = new AbortController();
  const { signal } = closed;
  const items = actions.map((action) => h('button', {
    type: 'button',
    role: 'menuitem',
    tabindex: -1,
    class: action.danger && 'caution',
    onclick() {
      close();
      perform(action.run);
    },
  }, icon(action.icon), action.label));
  const menu = h('div', { role: 'menu', 'aria-label': label, popover: 'manual' }, items);

  function close() {
    closed.abort();
    menu.remove();
    opened = undefined;
    opener.setAttribute('aria-expanded', 'false');
    if (opener.isConnected) opener.focus({ preventScroll: true });
    else focusLike(opener, document.body);
  }

  menu.onkeydown = (event) => {
    const item = event.ctrlKey || event.metaKey ? undefined : itemFor(items, event.key);
    if (event.key === 'Escape' || event.key === 'Tab') close();
    if (!item) return;
    event.preventDefault();
    item.focus();
  };
  addEventListener('pointerdown', ({ target }) => {
    if (!(target instanceof Element && target.closest('[role=menu], [aria-haspopup=menu]'))) close();
  }, { signal });
  addEventListener('hashchange', close, { signal });
  opened = { label, close };
  opener.setAttribute('aria-expanded', 'true');
  document.body.append(menu);
  menu.showPopover();
  place(menu, opener);
  items[0].focus({ preventScroll: true });
}

/** @param {string} label @param {Action[]} actions */
export function menuButton(label, actions) {
  const opener = h('button',
    { type: 'button', class: 'icon-only', 'aria-label': label, 'aria-haspopup': 'menu', 'aria-expanded': 'false' }, icon('more'));
  opener.onclick = () => {
    const wasOpen = opened?.label === label;
    opened?.close();
    if (!wasOpen) open(opener, label, actions);
  };
  return opener;
}
