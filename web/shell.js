// The frame around every page: navigation, owner, theme and sign-out.
import { get } from './api.js';
import { field, formDialog } from './dialog.js';
import { h } from './dom.js';
import { capitalized } from './format.js';
import { icon } from './icons.js';
import { actFor, can, hasOtherOwners, me } from './session.js';
import { otherTheme, toggleTheme } from './theme.js';
import { button, disclosure } from './widgets.js';

async function switchOwner() {
  const known = can('owners:read') ? (await get('/v1/owners', undefined, { limit: 1000 })).owners : me().memberships;
  return formDialog({
    title: 'Switch owner',
    body: [field('Owner', 'owner', { list: 'owners', pattern: '[!-~]*', hint: 'Leave it empty for your own.' }),
      h('datalist', { id: 'owners' }, known.map(({ owner }) => owner && h('option', { value: owner })))],
    submit: 'Switch',
    run: ({ owner }) => actFor(owner),
  });
}

/** @param {AbortSignal} signal */
function themeButton(signal) {
  const label = () => `${capitalized(otherTheme())} theme`;
  const element = button(label(), toggleTheme, { class: 'small' });
  addEventListener('themechange', () => element.replaceChildren(label()), { signal });
  return element;
}

/**
 * @param {{href: string, label: string, icon: IconName, current: boolean}[]} links @param {Child} page
 * @param {AbortSignal} signal @param {{onOwnerChanged: () => void, onSignOut: () => Promise<void>}} handlers
 */
export function shell(links, page, signal, { onOwnerChanged, onSignOut }) {
  const { owner, subject, roles, roles_for_all_owners: global } = me();
  const main = h('main', { class: 'stack' }, page);
  const header = h('header', {},
    button('Skip to content', () => main.querySelector('h1')?.focus(), { class: 'skip' }),
    h('a', { class: 'brand', href: '#/' }, h('img', { src: '/console/icon.svg', alt: '', width: 28, height: 28 }), 'Pinfold'),
    h('nav', { 'aria-label': 'Main' }, links.map((link) =>
      h('a', { href: link.href, 'aria-current': link.current && 'page' }, icon(link.icon), link.label))),
    h('div', { class: 'who' }, h('small', {}, 'Owner'), h('strong', { title: owner }, owner),
      h('small', { title: subject }, subject), h('small', {}, [...new Set([...global, ...roles])].join(', '))),
    h('div', { class: 'account' },
      hasOtherOwners() && button('Switch owner', async () => await switchOwner() && onOwnerChanged(), { class: 'small' }),
      themeButton(signal),
      button('Sign out', onSignOut, { class: 'small' })));
  header.querySelector('nav')?.before(disclosure('menu', 'Menu', header));
  return h('div', { class: 'shell' }, header, main);
}
