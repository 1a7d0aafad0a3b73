// The list of pins.  It holds one page at a time, so its cost does not depend on the number of pins.
import { ApiError, call, get, path, pinPages, withQuery } from './api.js';
import { withCode } from './attention.js';
import { choice, field, messageOf, toast, valuesOf } from './dialog.js';
import { h, update } from './dom.js';
import { pinIcon } from './file_icon.js';
import { droppedUploads } from './files.js';
import { abbreviated, bytes, pinName, pinTotal, plural } from './format.js';
import { ownerWithoutPins } from './getting_started.js';
import { cached, pagedPanel, panel, throttled, watchEvents } from './live.js';
import { addPins } from './pin_add.js';
import { keptContent } from './pin_kept.js';
import { pinControls } from './pin_menu.js';
import { pinOrder } from './pin_order.js';
import { isShortened, lastPosition, savePosition, searchOf, unshortened } from './pin_search.js';
import { pinSelection } from './pin_selection.js';
import { copyCount, pinLink, pinStatus } from './pin_view.js';
import { publicMark, readGateway } from './pin_visibility.js';
import { can, isTenant, me, seesAllPins } from './session.js';
import { debtNotice } from './usage_tiles.js';
import { button, chips, disclosure, empty, fileName, fileTable, notice, pageHeader, perform, when } from './widgets.js';

const PAGE_SIZE = 50;
const POLL_MS = 10000; // no event tells that a node has gone down
const STATUSES = { '': 'Any', queued: 'Queued', pinning: 'Pinning', pinned: 'Pinned', expiring: 'Expiring', failed: 'Failed' };

/** @param {Pin} pin @param {Child} checkbox */
const nameCell = (pin, checkbox) => fileName([checkbox, pinIcon(pin)], pinLink(pin),
  [pinName(pin) !== abbreviated(pin.cid) && h('code', { title: pin.cid }, abbreviated(pin.cid)), chips(pin.tags)]);

/**
 * @param {Pin[]} pins @param {Schemas['GatewaySettings']} gateway
 * @param {ReturnType<typeof pinSelection> | false} selection @param {() => void} onChange
 */
const pinTable = (pins, gateway, selection, onChange) => fileTable(pins, [
  ['Name', (pin) => nameCell(pin, selection && selection.checkbox(pin)), 'wide'],
  pins.some((pin) => pin.owner) && ['Owner', (pin) => h('span', { class: 'owner', title: pin.owner }, pin.owner)],
  ['Status', (pin) => [pinStatus(pin), publicMark(pin, gateway)]],
  ['Copies', copyCount, 'optional'],
  ['Size', (pin) => (pin.size === undefined ? '–' : bytes(pin.size)), 'number'],
  !pins.some((pin) => pin.owner) && ['Created', (pin) => when(pin.created), 'optional'],
  ['Expires', (pin) => when(pin.expires, 'Never'), 'optional'],
  ['Actions', (pin) => pinControls(pin, { onChange, inRow: true }), 'row-actions'],
], selection && selection.pageCheckbox());

/** @param {string} id @param {AbortSignal} signal @param {Query} [query] @returns {Promise<Pin[]>} */
const pinUnlessGone = (id, signal, query) => call('GET', path`/v1/pins/${id}`, { signal, query }).then((pin) => [pin], (error) => {
  if (error instanceof ApiError && error.status === 404) return [];
  throw error;
});

/** @param {Record<string, string>} filter @param {boolean} isFirstPage @param {AbortSignal} signal */
function noPins({ search, status, tag, all }, isFirstPage, signal) {
  if (isShortened(search)) return empty('No pins match', 'A shortened CID is found only on the page that shows it.');
  if (search || status || tag) return empty('No pins match', 'Change the search or the filters.');
  if (!isFirstPage) return empty('No more pins');
  return all ? empty('No owner has a pin') : ownerWithoutPins(signal);
}

/**
 * The pins that match a filter, kept current by events.
 * @param {Record<string, string>} filter @param {AbortSignal} signal
 * @param {{cursors: (string | undefined)[], onTurn: () => void, onPage: (pins: Pin[]) => void}} paging
 */
function results(filter, signal, { cursors, onTurn, onPage }) {
  const { search, status, tag, all } = filter;
  const { id: wanted, cid, name } = searchOf(search);
  const query = { status, tag, cid, name, match: name && 'ipartial', all_owners: all, copies: true, limit: PAGE_SIZE };
  const scans = Boolean(wanted ? all : !cid && (search || status || tag));
  const gateway = cached(() => readGateway(undefined, signal), POLL_MS);
  const selection = pinSelection(() => view.refresh(), Boolean(status), () => pinPages('/v1/pins', { signal, query }));
  const order = pinOrder(() => view.refresh());
  /** @type {{cursor?: string, pins: Pin[], kept?: Schemas['KeptContent'][]}} */
  let shown = { pins: [] };
  /** @type {string | undefined} */
  let next;
  /** The page's first cursor, which comes before `shown.cursor` if empty pages were skipped. */
  let start = cursors.at(-1);
  /** The ids on this page that events have named. @type {Map<string, string | undefined>} */
  const changed = new Map();
  let onlyEvents = false;
  let connections = 0;
  let reconnected = false; // events may have been missed

  /** @param {string} [cursor] @returns {Promise<[unknown[], string | undefined]>} */
  async function fetchPage(cursor) {
    const events = new Map(changed);
    const isSamePage = cursors.at(-1) === start;
    start = cursors.at(-1);
    changed.clear();
    // A filter may read every pin, so events update its rows without repeating it.
    if (scans && onlyEvents && isSamePage) {
      shown.pins = (await Promise.all(shown.pins.map((pin) => {
        if (events.get(pin.id) === 'removed') return [];
        return events.has(pin.id) ? pinUnlessGone(pin.id, signal) : [pin];
      }))).flat();
    } else if (wanted) {
      shown = { pins: events.get(wanted) === 'removed' ? [] : await pinUnlessGone(wanted, signal, { all_owners: all }) };
    } else {
      const page = await get('/v1/pins', signal, { ...query, cursor, with_kept: Boolean(cid) && !status });
      [shown, next] = [{ cursor, pins: page.pins, kept: page.kept }, page.next];
    }
    onlyEvents = false;
    return [[...shown.pins, ...shown.kept ?? []], next];
  }

  const view = pagedPanel(signal, fetchPage, async () => {
    const isWhole = !next && cursors.length === 1;
    const pins = isWhole ? order.sorted(shown.pins) : shown.pins;
    const kept = keptContent(shown.kept ?? [], () => view.refresh());
    onPage(pins);
    selection.setPage(pins, !isWhole);
    if (pins.length === 0) return kept || noPins(filter, cursors.length === 1, signal);
    const table = pinTable(pins, await gateway(), can('pins:write') && selection, () => view.refresh());
    if (isWhole && pins.length > 1) order.offerIn(table);
    return [table, kept];
  }, {
    cursors,
    everyMs: scans ? undefined : POLL_MS,
    onTurn,
  });
  const refresh = throttled(() => {
    onlyEvents = !reconnected && shown.pins.length > 0;
    if (onlyEvents || reconnected || !scans) view.refresh();
    reconnected = false;
  }, 700);
  addEventListener('pinchange', throttled(view.refresh, 700), { signal });
  if (!all) { // events are of one owner
    watchEvents(signal, ({ type, id = '', status: now }) => {
      const isShown = shown.pins.some((pin) => pin.id === id);
      if (type === 'ready' && connections++ > 0) reconnected = true;
      if (isShown) changed.set(id, now);
      if (isShown || type !== 'status' || (!scans && !shown.cursor)) refresh();
    });
  }
  return [can('pins:write') && selection.bar, view.element];
}

/** A tenant starts on this page, and must not miss what the overview warns of. @param {AbortSignal} signal */
async function tenantNotices(signal) {
  const { items } = await get('/v1/attention', signal);
  const [first, ...others] = items.filter((item) => item.severity !== 'info');
  return [can('billing:read') && await debtNotice(signal), first && notice([withCode(first.message), ' ',
    h('a', { href: '#/overview' }, others.length > 0 ? `Show details and ${others.length} more` : 'Show details')])];
}

/** @param {Visit} visit */
export function pinsPage({ query, signal }) {
  const list = h('div', { class: 'stack' });
  const filters = h('form', { class: 'filters folding', role: 'search' },
    field('Search', 'search', { type: 'search', placeholder: 'Name, CID, link or id', value: query.get('search') ?? '' }),
    choice('Status', 'status', STATUSES, query.get('status') ?? ''),
    field('Tag', 'tag', { value: query.get('tag') ?? '' }),
    seesAllPins() && choice('Owners', 'all', { '': 'This owner', true: 'All owners' }, query.get('all') ?? ''));
  filters.firstElementChild?.after(disclosure('filter', 'Filters', filters));
  const totals = panel(signal, async () => {
    if (valuesOf(filters).all) return h('p', { class: 'muted' }, 'The pins of all owners.');
    const usage = await get('/v1/usage', signal);
    return h('p', { class: 'muted' }, 'Owner ', h('strong', {}, me().owner),
      ` has ${plural(pinTotal(usage.pins), 'pin')} with ${bytes(usage.bytes)} stored.`);
  }, 5000);
  let search = new AbortController();
  let timer = 0;
  /** The last page that had any pins. @type {Pin[]} */
  let seen = [];

  /** @param {(string | undefined)[]} [cursors] */
  function applyFilters(cursors = [undefined]) {
    if (signal.aborted) return;
    search.abort();
    search = new AbortController();
    const input = filters.querySelector('input');
    if (input) input.value = unshortened(input.value.trim(), seen) ?? input.value;
    const filter = valuesOf(filters);
    const onTurn = () => {
      const address = withQuery('#/pins', { ...filter, page: cursors.length > 1 && cursors.length });
      history.replaceState(null, '', address);
      savePosition({ owner: me().owner, address, cursors });
    };
    /** @param {Pin[]} pins */
    const onPage = (pins) => {
      seen = pins.length > 0 ? pins : seen;
    };
    onTurn();
    update(list);
    update(list, results(filter, AbortSignal.any([signal, search.signal]), { cursors, onTurn, onPage }));
  }

  if (['status', 'tag', 'all'].some((name) => query.get(name))) filters.querySelector('button')?.click();
  filters.onsubmit = (event) => event.preventDefault();
  filters.onchange = totals.refresh;
  filters.oninput = () => {
    clearTimeout(timer);
    timer = setTimeout(() => applyFilters(), 250);
  };
  if (can('pins:write')) {
    addEventListener('dragover', (event) => event.preventDefault(), { signal });
    addEventListener('drop', (event) => {
      if (!event.dataTransfer?.types.includes('Files')) return;
      event.preventDefault();
      if (document.querySelector('dialog')) return;
      droppedUploads(event.dataTransfer).then((files) => perform(() => addPins(files)),
        (error) => toast(`The dropped files cannot be read. ${messageOf(error)}`, 'bad'));
    }, { signal });
  }
  addEventListener('pinchange', throttled(totals.refresh, 700), { signal });
  const last = lastPosition(me().owner);
  applyFilters(last?.address === location.hash ? last.cursors : undefined);
  const header = pageHeader('Pins', undefined, can('pins:write') && button('Add pins', addPins, { icon: 'plus', class: 'primary' }));
  header.firstChild?.appendChild(totals.element);
  const notices = isTenant() && panel(signal, () => tenantNotices(signal), 60000).element;
  return [header, h('div', { class: 'card stack' }, notices, filters, list)];
}
