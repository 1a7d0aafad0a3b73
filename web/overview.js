// The overview: objectives, pins by status, capacity, drift and recent events.
import { get, withQuery } from './api.js';
import { chart } from './charts.js';
import { h } from './dom.js';
import { abbreviated, bytes, capitalized, count, holderName, peerName, plural, rounded } from './format.js';
import { panel, throttled, watchEvents } from './live.js';
import { can, me } from './session.js';
import { badge, card, empty, facts, notice, pageHeader, progress, stat, table, when } from './widgets.js';

const POLL_MS = 5000;
const EVENTS_SHOWN = 8;
const OBJECTIVES = {
  pin_latency: 'Request to pinned, p95', assign_latency: 'Assign to pinned, p95', drift: 'Drifted copies', hot_prefix: 'Hot bucket',
};
/** @type {Record<string, (value: number) => string>} */
const UNITS = {
  seconds: (value) => (value < 1 ? `${rounded(value * 1000)} ms` : `${rounded(value)} s`),
  ratio: (value) => `${rounded(value * 100)}%`,
  times_mean: (value) => (value ? `${rounded(value)}× mean` : 'None'),
};
const STATUS_COLOURS = { pinned: '#5C7CFA', pinning: '#6941C6', queued: '#667085', expiring: '#F79009', failed: '#D92D20' };

/** @param {AbortSignal} signal */
async function warnings(signal) {
  const status = await get('/v1/status', signal);
  const down = (status.down_peers?.length ?? 0) + (status.unreached_nodes?.length ?? 0);
  return [
    status.read_only && notice('The store is read-only, so changes are refused. Check the server’s disk.', 'bad'),
    down > 0 && notice([`${plural(down, 'node is', 'nodes are')} down. `, h('a', { href: '#/nodes' }, 'Show nodes')]),
  ];
}

/** @param {AbortSignal} signal */
async function objectives(signal) {
  const slo = await get('/v1/slo', signal);
  return h('section', { class: 'tiles', 'aria-label': 'Service level objectives' }, slo.objectives.map((objective) => {
    const show = UNITS[objective.unit];
    return stat(OBJECTIVES[objective.name], objective.value === undefined ? '–' : show(objective.value),
      `Target: at most ${show(objective.target)}`,
      badge(objective.status === 'no_data' && objective.count > 0 ? 'few_samples' : objective.status));
  }), slo.complete === false && stat('Servers included', String(slo.servers), 'A server did not answer, so these figures are incomplete.'));
}

/** @param {AbortSignal} signal */
function pinsByStatus(signal) {
  const ring = chart('Pins by status', signal, 'ring');
  const legend = panel(signal, async () => {
    const usage = await get('/v1/usage', signal);
    const statuses = Object.keys(STATUS_COLOURS).filter((status) => status in usage.pins);
    const counts = statuses.map((status) => usage.pins[status]);
    if (!counts.some(Boolean)) {
      ring.element.hidden = true;
      return empty('No pins yet', can('pins:write') && h('a', { href: '#/pins' }, 'Add the first one'));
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
      can('pins:read') ? h('a', { href: withQuery('#/pins', { status }) }, capitalized(status)) : capitalized(status),
      h('strong', {}, count(counts[i])))),
    h('li', { class: 'total' }, 'Stored', h('strong', {}, bytes(usage.bytes))));
  }, POLL_MS);
  return h('div', { class: 'beside' }, ring.element, legend.element);
}

/** @param {AbortSignal} signal */
async function capacity(signal) {
  const { peers } = await get('/v1/peers', signal);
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
  const view = panel(signal, async () => (events.length === 0
    ? empty('No recent events', 'Status changes of pins appear here as they happen.')
    : h('ul', { class: 'events' }, events.map(({ id, cid = '', status = '', time }) => h('li', {},
      status === 'removed' ? h('code', {}, abbreviated(cid)) : h('a', { href: `#/pins/${id}` }, h('code', {}, abbreviated(cid))),
      badge(status), h('small', {}, when(time)))))), 30000);
  const redraw = throttled(view.refresh, 200);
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
  return [
    pageHeader('Overview', ['The state of the service, and the pins of owner ', h('strong', {}, me().owner), '.']),
    polled(warnings),
    can('cluster:read') && polled(objectives),
    h('div', { class: 'columns' },
      card('Pins by status', pinsByStatus(signal)),
      card('Capacity', polled(capacity)),
      can('cluster:read') && card('Drift', polled(drift, 30000)),
      can('pins:read') && card('Recent events', recentEvents(signal))),
  ];
}
