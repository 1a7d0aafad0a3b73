// The pins that were removed, replaced or have expired, and their restoration.
import { get } from './api.js';
import { choice, field, formDialog, toast, valuesOf } from './dialog.js';
import { h, update } from './dom.js';
import { pinIcon } from './file_icon.js';
import { abbreviated, bytes, pinName } from './format.js';
import { pagedPanel, throttled } from './live.js';
import { expiryFields, expiryOf } from './pin_expiry.js';
import { restore } from './pin_removal.js';
import { searchOf } from './pin_search.js';
import { pinAddress } from './pin_view.js';
import { publicMark, readGateway } from './pin_visibility.js';
import { can, me } from './session.js';
import { badge, button, empty, fileName, fileTable, pageHeader, when } from './widgets.js';

/** @typedef {Schemas['RemovedPin']} Removed */

const PAGE_SIZE = 100;
const HOURS = { 1: 'The last hour', 24: 'The last day', 168: 'The last week', all: 'Any time' };
/** @type {Record<string, string>} */
const CAUSES = { debt: 'unpaid', follow: 'old_version' };

/** @param {Removed} pin @param {import('./pin_expiry.js').Expiry} [expiry] */
async function restoreOne(pin, expiry) {
  const [failure] = await restore([pin], me().owner, expiry);
  if (failure) throw new Error(failure);
  toast(`${pinName(pin)} is restored.`);
}

/** @param {Removed} pin */
const restoreExpired = (pin) => formDialog({
  title: 'Restore pin',
  body: [h('p', {}, `${pinName(pin)} has expired, so it needs a new expiry.`), expiryFields('30d')],
  submit: 'Restore',
  run: (values) => restoreOne(pin, expiryOf(values)),
});

/** @param {Removed} pin */
function control(pin) {
  if (pin.restored_as) return h('a', { href: pinAddress({ id: pin.restored_as }) }, 'Restored');
  const hasExpired = pin.cause === 'expired' || Date.parse(pin.expires ?? '') <= Date.now();
  return can('pins:write') && button('Restore', () => (hasExpired ? restoreExpired(pin) : restoreOne(pin)),
    { of: pinName(pin), class: 'small' });
}

/** @param {Removed[]} pins @param {import('./pin_visibility.js').Gateway} gateway */
const removedTable = (pins, gateway) => fileTable(pins, [
  ['Name', (pin) => fileName(pinIcon(pin), h('bdi', {}, pinName(pin)), h('code', { title: pin.cid }, abbreviated(pin.cid))), 'wide'],
  ['Reason', ({ cause }) => badge(CAUSES[cause] ?? cause)],
  Boolean(gateway.enabled) && ['If restored', (pin) => publicMark(pin, gateway) || 'Not public'],
  ['When', (pin) => when(pin.removed)],
  ['Size', ({ size }) => (size === undefined ? '–' : bytes(size)), 'optional'],
  ['Actions', control, 'row-actions'],
]);

/** @param {Record<string, string>} filter @param {AbortSignal} signal */
function results({ search, hours }, signal) {
  const { id, cid, name } = searchOf(search);
  const since = hours !== 'all' && new Date(Date.now() - Number(hours) * 3600000).toISOString();
  let isWhole = true;
  /** @type {import('./pin_visibility.js').Gateway} */
  let gateway;
  const view = pagedPanel(signal, async (cursor) => {
    const page = await get('/v1/removed', signal, { id, cid, name, match: name && 'ipartial', since, cursor, limit: PAGE_SIZE });
    gateway ??= await readGateway(undefined, signal);
    isWhole = !cursor && !page.next;
    return [page.pins, page.next];
  }, (pins) => {
    if (pins.length === 0) return empty(search || since ? 'No removed pins match' : 'No removed pins');
    if (isWhole) return removedTable(pins.toReversed(), gateway); // the server lists the oldest first
    return [h('small', {}, 'This long list starts with the oldest. Search, or choose a shorter period.'), removedTable(pins, gateway)];
  });
  addEventListener('pinchange', view.refresh, { signal });
  return view.element;
}

/** @param {Visit} visit */
export function removedPage({ signal }) {
  const list = h('div');
  const filters = h('form', { class: 'filters', role: 'search' },
    field('Search', 'search', { type: 'search', placeholder: 'Name, CID, link or id' }), choice('Period', 'hours', HOURS, 'all'));
  let search = new AbortController();

  function applyFilters() {
    search.abort();
    search = new AbortController();
    update(list);
    update(list, results(valuesOf(filters), AbortSignal.any([signal, search.signal])));
  }

  filters.onsubmit = (event) => event.preventDefault();
  filters.oninput = throttled(applyFilters, 300);
  applyFilters();
  return [pageHeader('Removed', `The removed pins of ${me().owner}. A restored pin gets its old settings and a new id.`),
    h('div', { class: 'card stack' }, filters, list)];
}
