// The list of pins.  It holds one page at a time, so its cost does not depend on the number of pins.
import { ApiError, call, get, path, withQuery } from './api.js';
import { choice, field, valuesOf } from './dialog.js';
import { h, update } from './dom.js';
import { abbreviated, bytes, pinName, plural, replicaRange } from './format.js';
import { pagedPanel, panel, throttled, watchEvents } from './live.js';
import { pinActions } from './pin_actions.js';
import { addPins } from './pin_add.js';
import { can, me } from './session.js';
import { badge, button, chips, empty, pageHeader, table, when } from './widgets.js';

const PAGE_SIZE = 50;
const STATUSES = { '': 'Any', queued: 'Queued', pinning: 'Pinning', pinned: 'Pinned', expiring: 'Expiring', failed: 'Failed' };
const CID = /^(Qm[1-9A-HJ-NP-Za-km-z]{44}|ba[a-z2-7]{50,})$/;

/** @param {Pin[]} pins @param {() => void} onChange */
const pinTable = (pins, onChange) => table(pins, [
  ['Name', (pin) => [h('a', { href: `#/pins/${pin.id}` }, pinName(pin)), chips(pin.tags),
    pin.name && h('small', { class: 'line' }, h('code', { title: pin.cid }, abbreviated(pin.cid)))], 'wide'],
  ['Status', (pin) => badge(pin.status)],
  ['Copies', (pin) => `${pin.pinned_copies} of ${replicaRange(pin.replicas)}`, 'number'],
  ['Size', (pin) => (pin.size === undefined ? '–' : bytes(pin.size)), 'number'],
  ['Created', (pin) => when(pin.created), 'optional'],
  ['Expires', (pin) => when(pin.expires, 'Never')],
  can('pins:write') && ['Actions', (pin) => pinActions(pin, onChange, onChange, 'small quiet'), 'row-actions'],
]);

/** @param {string} id @param {AbortSignal} signal @returns {Promise<Pin[]>} */
const pinUnlessGone = (id, signal) => call('GET', path`/v1/pins/${id}`, { signal }).then((pin) => [pin], (error) => {
  if (error instanceof ApiError && error.status === 404) return [];
  throw error;
});

/**
 * The pins that match a filter, kept current by events.
 * @param {Record<string, string>} filter @param {AbortSignal} signal
 */
function results({ search, status, tag }, signal) {
  const query = { status, tag, limit: PAGE_SIZE, ...(CID.test(search) ? { cid: search } : { name: search, match: search && 'ipartial' }) };
  const scans = !CID.test(search) && Boolean(search || status || tag);
  /** @type {{cursor?: string, pins: Pin[], next?: string}} */
  let shown = { pins: [] };
  /** The ids on this page that events have named. @type {Map<string, string | undefined>} */
  const changed = new Map();
  let onlyEvents = false;
  let connections = 0;
  let reconnected = false; // events may have been missed

  /** @param {string} [cursor] */
  async function fetchPage(cursor) {
    const events = new Map(changed);
    changed.clear();
    // A filter may read every pin, so events update its rows without repeating it.
    if (scans && onlyEvents && cursor === shown.cursor) {
      shown.pins = (await Promise.all(shown.pins.map((pin) => {
        if (events.get(pin.id) === 'removed') return [];
        return events.has(pin.id) ? pinUnlessGone(pin.id, signal) : [pin];
      }))).flat();
    } else {
      shown = { cursor, pins: [], next: cursor };
      do {
        const page = await get('/v1/pins', signal, { ...query, cursor: shown.next });
        shown = { cursor, pins: page.pins, next: page.next };
      } while (shown.pins.length === 0 && shown.next);
    }
    onlyEvents = false;
    return /** @type {[Pin[], string | undefined]} */ ([shown.pins, shown.next]);
  }

  const view = pagedPanel(signal, fetchPage, (pins) => {
    if (pins.length > 0) return pinTable(pins, () => view.refresh());
    if (search || status || tag) return empty('No pins match', 'Change the search or the filters.');
    return empty('No pins yet', can('pins:write') && 'Choose Add pins, or drop a file on this page.');
  });
  const refresh = throttled(() => {
    onlyEvents = !reconnected;
    reconnected = false;
    view.refresh();
  }, 700);
  watchEvents(signal, ({ type, id = '', status: now }) => {
    const isShown = shown.pins.some((pin) => pin.id === id);
    if (type === 'ready' && connections++ > 0) reconnected = true;
    if (isShown) changed.set(id, now);
    if (isShown || type !== 'status' || (!scans && !shown.cursor)) refresh();
  });
  return view;
}

/** @param {Visit} visit */
export function pinsPage({ query, signal }) {
  const list = h('div');
  const filters = h('form', { class: 'filters', role: 'search' },
    field('Search', 'search', { type: 'search', placeholder: 'Name or CID', value: query.get('search') ?? '' }),
    choice('Status', 'status', STATUSES, query.get('status') ?? ''),
    field('Tag', 'tag', { value: query.get('tag') ?? '' }));
  const totals = panel(signal, async () => {
    const usage = await get('/v1/usage', signal);
    const pins = Object.values(usage.pins).reduce((sum, n) => sum + n, 0);
    return h('p', { class: 'muted' }, 'Owner ', h('strong', {}, me().owner),
      ` has ${plural(pins, 'pin')} with ${bytes(usage.bytes)} stored.`);
  }, 5000);
  let search = new AbortController();
  let timer = 0;

  function applyFilters() {
    if (signal.aborted) return;
    search.abort();
    search = new AbortController();
    history.replaceState(null, '', withQuery('#/pins', valuesOf(filters)));
    update(list);
    update(list, results(valuesOf(filters), AbortSignal.any([signal, search.signal])).element);
  }

  /** @param {File[]} [files] */
  async function add(files) {
    await addPins(files);
    applyFilters();
    totals.refresh();
  }

  filters.onsubmit = (event) => event.preventDefault();
  filters.oninput = () => {
    clearTimeout(timer);
    timer = setTimeout(applyFilters, 250);
  };
  if (can('pins:write')) {
    addEventListener('dragover', (event) => event.preventDefault(), { signal });
    addEventListener('drop', (event) => {
      const files = [...event.dataTransfer?.files ?? []];
      if (files.length === 0) return;
      event.preventDefault();
      if (!document.querySelector('dialog')) add(files);
    }, { signal });
  }
  applyFilters();
  const header = pageHeader('Pins', undefined, can('pins:write') && button('Add pins', add, { class: 'primary' }));
  header.firstChild?.appendChild(totals.element);
  return [header, h('div', { class: 'card stack' }, filters, list)];
}
