// The overview: of the whole service for an operator, and of one owner for a tenant.
import { get, withQuery } from './api.js';
import { attention } from './attention.js';
import { chart } from './charts.js';
import { h } from './dom.js';
import { bytes, capitalized, count, holderName, peerName, pinName } from './format.js';
import { firstSteps } from './getting_started.js';
import { money } from './invoice.js';
import { cached, panel, throttled, watchEvents } from './live.js';
import { pinLink } from './pin_view.js';
import { can, me, seesAllPins } from './session.js';
import { debtNotice, usageTiles } from './usage_tiles.js';
import { badge, card, empty, facts, notice, pageHeader, progress, stat, table, when } from './widgets.js';

const POLL_MS = 5000;
const SUMMARY_MS = 10000;
const USAGE_MS = 60000; // the draft of an invoice is costly
const EVENTS_SHOWN = 8;
const STATUS_COLOURS = { pinned: '#17B26A', pinning: '#6941C6', queued: '#667085', expiring: '#F79009', failed: '#D92D20' };

/** @type {import('./usage_tiles.js').Cost} */
const NEXT_INVOICE = {
  label: 'Next invoice',
  tile: async (draft) => [money(draft), h('a', { href: '#/usage/preview' }, 'Charges so far')],
};

/** For those who do not get the list of what needs attention. @param {AbortSignal} signal */
const warnings = async (signal) => (await get('/v1/status', signal)).read_only &&
  notice('The store is read-only, so changes are refused. Check the server’s disk.', 'bad');

/** @param {Schemas['Summary']} summary */
function safety({ nodes, pins, copies, backup, bytes: stored }) {
  return h('section', { class: 'tiles', 'aria-label': 'Summary' },
    nodes && [stat('Nodes', `${nodes.up} of ${nodes.total} up`),
      stat('Free space', bytes(nodes.free_bytes), `${bytes(nodes.used_bytes)} used`)],
    stat('Pins', count(Object.values(pins).reduce((sum, n) => sum + n, 0)), bytes(stored)),
    copies ? stat('Copies', `${copies.estimated ? '~' : ''}${count(copies.pinned)}`, `${count(copies.missing)} missing`)
      : stat('Copies', '–', 'Being counted'),
    backup && stat('Last backup', backup.last ? when(backup.last) : 'None'));
}

/**
 * @param {AbortSignal} signal @param {() => Promise<{pins: Record<string, number>, bytes: number}>} totals
 * @param {() => Promise<Peer[]>} peers @param {boolean} all Whether the totals are of all owners.
 */
function pinsByStatus(signal, totals, peers, all) {
  const ring = chart('Pins by status', signal, 'ring');
  const legend = panel(signal, async () => {
    const usage = await totals();
    const statuses = Object.keys(STATUS_COLOURS).filter((status) => status in usage.pins);
    const counts = statuses.map((status) => usage.pins[status]);
    if (!counts.some(Boolean)) {
      ring.element.hidden = true;
      return firstSteps(can('cluster:write') && (await peers()).length === 0);
    }
    await ring.show({
      type: 'doughnut',
      data: {
        labels: statuses.map(capitalized),
        datasets: [{ data: counts, borderWidth: 0, backgroundColor: Object.entries(STATUS_COLOURS)
          .filter(([status]) => statuses.includes(status)).map(([, colour]) => colour) }],
      },
      options: { cutout: '70%' },
    });
    return h('ul', { class: 'legend' }, statuses.map((status, i) => h('li', { class: status },
      (all ? seesAllPins() : can('pins:read'))
        ? h('a', { href: withQuery('#/pins', { status, all }) }, capitalized(status)) : capitalized(status),
      h('strong', {}, count(counts[i])))),
    h('li', { class: 'total' }, 'Stored', h('strong', {}, bytes(usage.bytes))));
  }, POLL_MS);
  return h('div', { class: 'beside' }, ring.element, legend.element);
}

/** @param {Peer[]} peers */
function capacity(peers) {
  const up = peers.filter((peer) => peer.up);
  if (peers.length === 0) return empty('No nodes yet', h('a', { href: '#/nodes' }, 'Show nodes'));
  const nodes = up.flatMap((peer) => (peer.free_bytes === undefined ? []
    : [{ name: peerName(peer), used: peer.used_bytes ?? 0, total: (peer.used_bytes ?? 0) + peer.free_bytes }]));
  nodes.sort((a, b) => b.used / b.total - a.used / a.total);
  return [
    facts({
      'Nodes up': `${up.length} of ${peers.length}`,
      Used: nodes.length > 0 && bytes(nodes.reduce((sum, node) => sum + node.used, 0)),
      Free: nodes.length > 0 && bytes(nodes.reduce((sum, node) => sum + node.total - node.used, 0)),
    }),
    nodes.slice(0, 3).map(({ name, used, total }) => h('div', { class: 'gauge' },
      h('span', {}, name), h('small', {}, `${bytes(used)} of ${bytes(total)}`), progress(`Space used on ${name}`, used, total))),
  ];
}

/** @param {AbortSignal} signal */
async function drift(signal) {
  const found = await get('/v1/drift', signal, { limit: 1 });
  const peers = found.peers.filter((peer) => peer.missing || peer.surplus).slice(0, 5);
  return [
    facts({
      Missing: count(found.missing), Surplus: count(found.surplus),
      'Without a node': count(found.unplaced ?? 0), 'Held back': count(found.held_back ?? 0),
    }),
    !found.complete && h('small', {}, 'The check stopped early, so the real numbers may be higher.'),
    Boolean(found.unplaced) && notice(['Some copies have no node that can take them. ', h('a', { href: '#/nodes' }, 'Show nodes')]),
    peers.length > 0 && table(peers, [['Node', holderName], ['Missing', (peer) => count(peer.missing), 'number'],
      ['Surplus', (peer) => count(peer.surplus), 'number']]),
    found.missing + found.surplus === 0 && empty('No drift', 'Every node holds the copies that are assigned to it.'),
  ];
}

/** @param {AbortSignal} signal */
function recentEvents(signal) {
  /** @type {Schemas['Event'][]} */
  let events = [];
  /** Events carry no names.  A pin that is removed keeps the one that was seen. @type {Map<string, string | undefined>} */
  let names = new Map();
  const view = panel(signal, async () => {
    const listed = events.map(({ id = '', cid = '', status = '', time }) => ({ id, cid, status, time }));
    if (listed.length === 0) return empty('No recent events', 'Status changes of pins appear here as they happen.');
    const cid = [...new Set(listed.filter(({ id }) => !names.has(id)).map((event) => event.cid))].join(',');
    const { pins } = cid ? await get('/v1/pins', signal, { cid, limit: 100 }) : { pins: [] };
    names = new Map(listed.map(({ id }) => [id, names.get(id) ?? pins.find((pin) => pin.id === id)?.name]));
    const removed = new Set(listed.filter(({ status }) => status === 'removed').map(({ id }) => id));
    return h('ul', { class: 'events' }, listed.map((event) => {
      const pin = { ...event, name: names.get(event.id) };
      return h('li', {}, removed.has(pin.id) ? h('bdi', {}, pinName(pin)) : pinLink(pin), badge(pin.status),
        h('small', {}, when(pin.time)));
    }));
  }, 30000);
  const redraw = throttled(view.refresh, 500);
  watchEvents(signal, (event) => {
    if (event.type === 'ready') events = [];
    if (event.type === 'status') events = [event, ...events.slice(0, EVENTS_SHOWN - 1)];
    redraw();
  }, { recent: true });
  return view.element;
}

/** @param {Visit} visit */
export function overviewPage({ signal }) {
  /** @param {(signal: AbortSignal) => Promise<Child>} load */
  const polled = (load, everyMs = POLL_MS) => panel(signal, () => load(signal), everyMs).element;
  const all = can('cluster:read');
  const summary = cached(() => get('/v1/summary', signal), SUMMARY_MS);
  const peers = cached(async () => (await get('/v1/peers', signal)).peers, POLL_MS / 2);
  const owner = h('strong', {}, me().owner);
  return [
    pageHeader('Overview', all ? 'The state of the whole service.' : ['The pins and quotas of owner ', owner, '.']),
    card('Needs attention', polled(attention)),
    !all && polled(warnings),
    !all && can('billing:read') && polled(debtNotice, USAGE_MS),
    all ? polled(async () => safety(await summary())) : polled(() => usageTiles(signal, NEXT_INVOICE), USAGE_MS),
    h('div', { class: 'columns' },
      card('Pins by status', pinsByStatus(signal, all ? summary : () => get('/v1/usage', signal), peers, all),
        all && h('small', {}, 'All owners')),
      all && card('Capacity', polled(async () => capacity(await peers()))),
      all && card('Drift', polled(drift, 30000)),
      can('pins:read') && card('Recent events', recentEvents(signal), all && h('small', {}, 'Owner ', owner))),
  ];
}
