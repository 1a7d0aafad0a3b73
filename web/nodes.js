// The Kubo nodes, with their state, space and queue.
import { get, withQuery } from './api.js';
import { field, valuesOf } from './dialog.js';
import { h } from './dom.js';
import { abbreviated, bytes, capitalized, count, peerName, plural } from './format.js';
import { heatMap } from './heat_map.js';
import { pagedPanel, throttled } from './live.js';
import { addNode, copiesLeft, drainStart, nodeActions, removeUnreached } from './node_actions.js';
import { can } from './session.js';
import { badge, button, card, chips, empty, facts, notice, pageHeader, progress, when } from './widgets.js';

const PAGE_SIZE = 24;

/** @param {Peer} peer */
function state(peer) {
  const wish = peer.wish === 'draining' && peer.copies && copiesLeft(peer) === 0 ? 'drained' : peer.wish;
  return h('span', { class: 'chips' }, !peer.up && badge('down'),
    (peer.disk_full || peer.cannot_write) && badge(peer.disk_full ? 'full' : 'unwritable'),
    (peer.up || wish !== 'active') && badge(wish));
}

/** @param {Peer} peer */
function space(peer) {
  const { used_bytes: used = 0, free_bytes: free } = peer;
  return free !== undefined && h('div', { class: 'gauge' }, h('span', {}, 'Space'),
    h('small', {}, `${bytes(used)} used, ${bytes(free)} free`), progress(`Space used on ${peerName(peer)}`, used, used + free));
}

/** @param {Peer} peer */
function drain(peer) {
  if (peer.wish !== 'draining' || !peer.copies) return null;
  const [left, total] = [copiesLeft(peer), drainStart(peer)];
  return h('div', { class: 'gauge warn' }, h('span', {}, 'Drain'),
    h('small', {}, left ? `${plural(left, 'copy', 'copies')} left` : 'All copies have moved'),
    progress(`Drain of ${peerName(peer)}`, total ? total - left : 1, total));
}

/** @param {Peer} peer */
function verification({ verification: check }) {
  if (!check) return null;
  if (check.state !== 'done') return h('small', {}, `Verification: ${check.state}`);
  return h('small', {}, 'Verified ', when(check.finished),
    `: ${count(check.found)} found, ${count(check.lost)} lost, ${count(check.repaired)} repaired.`);
}

/** @param {Peer} peer @param {() => void} onChange */
const nodeCard = (peer, onChange) => card(peerName(peer), h('div', { class: 'stack' },
  h('small', {}, h('code', { title: peer.id }, abbreviated(peer.id)), peer.url && ` · ${peer.url}`),
  peer.down_reason && notice(capitalized(peer.down_reason), 'bad'),
  facts({
    Zone: peer.zone || '–', Copies: peer.copies && count(peer.copies.pinned), Queue: peer.copies && count(peer.copies.pending),
    'Last seen': !peer.up && when(peer.last_seen, 'Never'), Tags: chips(peer.tags),
  }),
  space(peer), drain(peer), verification(peer),
  can('cluster:write') && h('div', { class: 'card-footer' }, nodeActions(peer, onChange))), state(peer));

/** @param {string} search @param {AbortSignal} signal */
function nodeList(search, signal) {
  /** @type {Schemas['UnreachedNode'][]} */
  let unreached = [];
  /** @type {Panel} */
  const view = pagedPanel(signal, async (cursor) => {
    const page = await get('/v1/peers', signal, { copies: can('cluster:read'), search, cursor, limit: PAGE_SIZE });
    unreached = (page.unreached_nodes ?? []).filter(({ peer }) => !peer);
    return [page.peers, page.next];
  }, (peers) => [
    unreached.map(({ url, down_reason: reason }) => notice([`${url} has not been reached: ${reason} `, can('cluster:write') &&
      button('Remove', async () => await removeUnreached(url) && view.refresh(), { of: url, class: 'small' })], 'bad')),
    peers.length > 0 ? h('div', { class: 'nodes' }, peers.map((peer) => nodeCard(peer, () => view.refresh())))
      : h('div', { class: 'card' },
        search ? empty('No nodes match') : empty('No nodes yet', 'Pins stay queued until a Kubo node is added.')),
  ], { everyMs: 3000 });
  return view;
}

/** @param {Visit} visit */
export function nodesPage({ query, signal }) {
  const list = h('div');
  const filters = h('form', { class: 'filters', role: 'search' },
    field('Search', 'search', { type: 'search', placeholder: 'Name, zone or peer id', value: query.get('search') ?? '' }));
  let search = new AbortController();

  function applyFilter() {
    if (signal.aborted) return;
    search.abort();
    search = new AbortController();
    history.replaceState(null, '', withQuery('#/nodes', valuesOf(filters)));
    list.replaceChildren(nodeList(valuesOf(filters).search, AbortSignal.any([signal, search.signal])).element);
  }

  filters.onsubmit = (event) => event.preventDefault();
  filters.oninput = throttled(applyFilter, 250);
  applyFilter();
  return [
    pageHeader('Nodes', 'The Kubo nodes that hold the copies.',
      can('cluster:write') && button('Add node', async () => await addNode() && applyFilter(), { class: 'primary' })),
    filters, list,
    can('cluster:read') && heatMap(signal),
  ];
}
