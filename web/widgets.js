// The building blocks of pages.
import { h } from './dom.js';
import { messageOf, toast } from './dialog.js';
import { absolute, capitalized, count, relative } from './format.js';
import { icon } from './icons.js';

/** @param {Child} title @param {Child} [subtitle] @param {Child} [actions] */
export const pageHeader = (title, subtitle, actions) => h('div', { class: 'page-header' },
  h('div', {}, h('h1', { tabindex: -1 }, title), subtitle && h('div', { class: 'muted' }, subtitle)),
  h('div', { class: 'actions' }, actions));

/** @param {string} title @param {Child} body @param {Child} [actions] */
export const card = (title, body, actions) => h('section', { class: 'card', 'aria-label': title },
  h('div', { class: 'card-header' }, h('h2', {}, title), actions), body);

/** @param {string} label @param {Child} value @param {Child} [note] @param {Child} [status] */
export const stat = (label, value, note, status) => h('div', { class: 'card stat' },
  h('span', { class: 'muted' }, label), h('div', {}, h('strong', {}, value), status), h('small', {}, note));

/** @param {string} title @param {Child} [text] */
export const empty = (title, text) => h('div', { class: 'empty' }, h('strong', {}, title), text && h('p', {}, text));

/** @param {Child} text @param {'warn' | 'bad' | 'info'} [tone] */
export const notice = (text, tone = 'warn') => h('div', { class: `notice ${tone}` }, h('span', {}, text));

const TONES = Object.entries({
  good: ['pinned', 'up', 'active', 'met', 'paid', 'granted', 'drained', 'delivered'],
  info: ['pinning', 'issued', 'current'],
  warn: ['expiring', 'draining', 'paused', 'past_due', 'unpinning', 'unannounced'],
  bad: ['failed', 'error', 'damaged', 'lost', 'unavailable', 'overdue', 'unresolved', 'refused', 'full', 'unwritable',
    'down', 'unreachable', 'breached', 'denied',
    'revoked', 'unserved', 'superseded'],
});

/** @param {string} state */
export const badge = (state) => h('span',
  { class: `badge ${TONES.find(([, states]) => states.includes(state))?.[0] ?? ''}` },
  capitalized(state.replaceAll('_', ' ')));

/** @param {string[]} [words] */
export const chips = (words = []) =>
  words.length > 0 && h('span', { class: 'chips' }, words.map((word) => h('span', { class: 'chip' }, word)));

/** @param {string | undefined} time @param {string} [otherwise] */
export const when = (time, otherwise = '–') =>
  (time ? h('time', { datetime: time, title: absolute(time) }, relative(time)) : otherwise);

/** Without a value, the bar is indeterminate. @param {string} label @param {number} [value] @param {number} [max] */
export const progress = (label, value, max = 1) => h('progress', { 'aria-label': label, value, max: max || 1 });

/** Runs what a control does, and reports a failure. @param {() => unknown} action */
export async function perform(action) {
  try {
    await action();
  } catch (error) {
    toast(messageOf(error), 'bad');
  }
}

/**
 * @param {string} label @param {() => unknown} action
 * @param {{of?: string, icon?: IconName, class?: string, disabled?: boolean}} [options] `of` names the object for screen readers.
 */
export const button = (label, action, { of, icon: name, ...attributes } = {}) =>
  h('button', { type: 'button', 'aria-label': of && `${label} ${of}`, onclick: () => perform(action), ...attributes },
    name && icon(name), label);

/** A button without text. @param {IconName} name @param {string} label @param {() => unknown} action */
export const iconButton = (name, label, action) =>
  h('button', { type: 'button', class: 'icon-only', 'aria-label': label, title: label, onclick: () => perform(action) }, icon(name));

/** A button that gives `target` the class `open`, or takes it away. @param {IconName} name @param {string} label @param {Element} target */
export function disclosure(name, label, target) {
  const element = iconButton(name, label, () => element.setAttribute('aria-expanded', String(target.classList.toggle('open'))));
  element.setAttribute('aria-expanded', String(target.classList.contains('open')));
  element.classList.add('disclosure');
  return element;
}

/** The clipboard needs https or localhost; elsewhere the user copies from a prompt. @param {string} text */
export async function copyText(text, message = 'Copied.') {
  const copied = await navigator.clipboard?.writeText(text).then(() => true, () => false);
  if (copied) toast(message);
  else prompt('Copy this text:', text);
}

/** @param {string} text @param {string} what */
export const copyable = (text, what) => h('span', { class: 'copyable' }, h('code', {}, text),
  isSecureContext && button('Copy', () => copyText(text), { of: what, class: 'small' }));

/** The first few items, and how many more there are. @param {string[]} items */
export const someOf = (items, separator = ', ', most = 3) =>
  [...items.slice(0, most), ...(items.length > most ? [`and ${count(items.length - most)} more`] : [])].join(separator);

/**
 * The tabs of a page, and the content of the one that the address names.
 * @param {string} title @param {Visit} visit
 * @param {{name: string, label: string, tab: (signal: AbortSignal, query: URLSearchParams) => Child}[]} all
 */
export function tabs(title, { arg, query, signal }, all) {
  const current = arg ? all.find(({ name }) => name === arg) : all[0];
  return [
    h('nav', { class: 'tabs', 'aria-label': title }, all.map(({ name, label }) =>
      h('a', { href: `#/${title.toLowerCase()}/${name}`, 'aria-current': name === current?.name && 'page' }, label))),
    current ? current.tab(signal, query) : empty('This list does not exist, or your role cannot read it.'),
  ];
}

/** A list of terms; those without a value are left out. @param {Record<string, Child>} entries */
export const facts = (entries) => h('dl', {}, Object.entries(entries).map(([term, value]) =>
  (value || value === 0) && h('div', {}, h('dt', {}, term), h('dd', {}, value))));

/**
 * On a narrow screen, a table with many or wide columns becomes a list of cards without the optional ones.
 * @template T
 * @param {T[]} rows
 * @param {([string, (row: T) => Child, ('number' | 'optional' | 'row-actions' | 'wide')?] | false)[]} allColumns
 * @param {Child} [control] Goes before the first heading.
 */
export function table(rows, allColumns, control) {
  const columns = allColumns.filter((column) => column !== false);
  return h('table', { class: (columns.length > 3 || columns.some(([, , kind]) => kind === 'wide')) && 'cards' },
    h('thead', {}, h('tr', {}, columns.map(([name, , kind], i) =>
      h('th', { scope: 'col', class: kind }, i === 0 && control, h('span', {}, name))))),
    h('tbody', {}, rows.map((row) => h('tr', {}, columns.map(([name, cell, kind]) =>
      h('td', { 'data-label': name, class: kind }, h('div', {}, cell(row))))))));
}

/** A table whose first column has an icon and a name.  On a narrow screen its rows stay compact. @type {typeof table} */
export function fileTable(rows, columns, control) {
  const element = table(rows, columns, control);
  element.className = 'files';
  return element;
}

/** @param {Child} before @param {Child} name @param {Child} [note] */
export const fileName = (before, name, note) => h('div', { class: 'file-name' }, before, h('div', {}, name, note && h('small', {}, note)));
