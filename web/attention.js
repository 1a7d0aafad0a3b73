// What an operator should look at, for the whole service and the most urgent first.
import { call, get, path, withQuery } from './api.js';
import { messageOf } from './dialog.js';
import { h } from './dom.js';
import { count, holderName, peerName, plural } from './format.js';
import { cached } from './live.js';
import { pinLink } from './pin_view.js';
import { can, isSeller, seesAllPins } from './session.js';
import { notice } from './widgets.js';

const SHOWN = 5;
const FULL_SHARE = 0.9;
const INVOICES_EVERY_MS = 15000;

/** @param {Child[]} items @param {number} [total] */
const some = (items, total = items.length) => [items.slice(0, SHOWN).map((item, i) => [i > 0 && ', ', item]),
  total > SHOWN && ` and ${count(total - SHOWN)} more`];

/** @param {Peer} peer */
const nodeLink = (peer) => h('a', { href: withQuery('#/nodes', { search: peer.id }) }, peerName(peer));

/** @param {Schemas['Summary']} summary */
function pins(summary) {
  /** @param {Schemas['EndangeredPins']} found @param {string} what @param {'bad' | 'warn'} tone */
  const item = ({ count: n, examples }, what, tone) => n > 0 && notice([
    h('strong', {}, `${summary.complete ? '' : 'At least '}${plural(n, 'pin has', 'pins have')} ${what}: `),
    some(examples.map((pin) => [seesAllPins() ? pinLink(pin) : h('code', {}, pin.id), ` (${pin.owner})`]), n)], tone);
  const { failed } = summary.pins;
  return [
    item(summary.lost, 'lost every copy', 'bad'),
    item(summary.unavailable, 'no copy on a node that is up', 'bad'),
    item(summary.damaged, 'a damaged copy', 'warn'),
    failed > 0 && notice([h('strong', {}, `${plural(failed, 'pin has', 'pins have')} failed. `),
      seesAllPins() && h('a', { href: '#/pins?status=failed&all=true' }, 'Show failed pins')]),
    !summary.complete && notice('Too many copies are offline or in progress to check them all, so more pins may be affected.', 'info'),
  ];
}

/** @param {Schemas['Status']} status */
function service(status) {
  const { read_only: readOnly, restored, waiting = [], held_back: listed = 0, outstanding = [], lost_found: entries = 0 } = status;
  const heldBack = restored ? listed - entries : listed;
  /** @param {string} reason */
  const held = (reason) => waiting.filter((hold) => hold.reason === reason).map(({ work }) => work).join(', ');
  const unknown = (status.unreached_nodes ?? []).filter(({ peer }) => !peer).length;
  return [
    readOnly && notice('The store is read-only, so changes are refused. Check the server’s disk.', 'bad'),
    (restored || held('restore')) &&
      notice([h('strong', {}, 'The service is in restore mode. '), held('restore') && `Waiting: ${held('restore')}. `,
      restored && outstanding.length > 0 && ['Nodes to check: ', some(outstanding.map((node) =>
        holderName({ peer: node.peer ?? String(node.peer_number), peer_name: node.peer_name }))), '. '],
      'Run ', h('code', {}, 'pinfold resume'), ' to see what ending it will do.']),
    held('clock') && notice([h('strong', {}, 'The server’s clock is in doubt. '), `Waiting: ${held('clock')}. Correct it, or run `,
      h('code', {}, 'pinfold clock confirm'), '.']),
    entries > 0 && notice([`${plural(entries, 'CID was', 'CIDs were')} found on the nodes without a record, and kept. List them with `,
      h('code', {}, 'pinfold pin ls --owner lost+found'), '.']),
    heldBack > 0 && notice([`${plural(heldBack, 'surplus copy is', 'surplus copies are')} held back. List them with `,
      h('code', {}, 'pinfold drift --held-back'), '.']),
    unknown > 0 && notice([`${plural(unknown, 'node has', 'nodes have')} never answered. `, h('a', { href: '#/nodes' }, 'Show nodes')]),
  ];
}

/** @param {Peer[]} peers */
function nodes(peers) {
  const down = peers.filter((peer) => !peer.up);
  const full = peers.filter(({ disk_full: isFull, used_bytes: used = 0, capacity_bytes: capacity }) =>
    isFull || (capacity && used >= FULL_SHARE * capacity));
  return [
    down.length > 0 && notice([h('strong', {}, `${plural(down.length, 'node is', 'nodes are')} down: `), some(down.map(nodeLink))], 'bad'),
    full.length > 0 &&
      notice([h('strong', {}, `${plural(full.length, 'node is', 'nodes are')} full or nearly full: `), some(full.map(nodeLink))]),
  ];
}

/** @param {Peer[]} peers @param {AbortSignal} signal */
async function drains(peers, signal) {
  const draining = peers.filter(({ wish }) => wish === 'draining');
  const items = await Promise.all(draining.slice(0, SHOWN).map(async (peer) => {
    /** @type {Schemas['DependentList']} */
    const { pins: dependents } = await call('GET', path`/v1/peers/${peer.id}/dependents`, { signal, query: { limit: 200 } });
    const blocker = dependents.find(({ cause }) => cause !== 'waiting');
    const pin = blocker ?? dependents[0];
    return pin && notice([h('strong', {}, 'The drain of ', nodeLink(peer), blocker ? ' is stalled' : ' is waiting'),
      ` on a pin of ${pin.owner}: ${pin.reason}.`], blocker ? 'warn' : 'info');
  }));
  return [...items, draining.length > SHOWN &&
    notice([`${plural(draining.length - SHOWN, 'more node is', 'more nodes are')} draining: `, some(draining.slice(SHOWN).map(nodeLink))],
      'info')];
}

/** @param {{invoices: number}} overdue */
const invoices = ({ invoices: n }) => [n > 0 && notice([h('strong', {}, `${plural(n, 'invoice is', 'invoices are')} overdue. `),
  h('a', { href: '#/billing/invoices?status=past_due' }, 'Show overdue invoices')])];

/**
 * Returns the function that loads the list.  A check that fails is reported, and hides no other.
 * @param {AbortSignal} signal @param {() => Promise<Schemas['Summary']>} summary @param {() => Promise<Peer[]>} peers
 */
export function attention(signal, summary, peers) {
  const overdue = cached(() => get('/v1/billing/overdue', signal), INVOICES_EVERY_MS);
  /** @type {[string, false | (() => Promise<Child[]>)][]} */
  const checks = [
    ['Pins', can('cluster:read') && (async () => pins(await summary()))],
    ['Nodes', can('cluster:read') && (async () => nodes(await peers()))],
    ['Drains', can('cluster:read') && (async () => drains(await peers(), signal))],
    ['The server', async () => service(await get('/v1/status', signal))],
    ['Invoices', isSeller() && (async () => invoices(await overdue()))],
  ];
  return async () => {
    const found = await Promise.all(checks.map(([what, check]) =>
      (check ? check().catch((error) => [notice(`${what} could not be checked. ${messageOf(error)}`, 'bad')]) : [])));
    const items = found.flat().filter(Boolean);
    return items.length > 0 ? h('div', { class: 'notices' }, items) : h('p', { class: 'muted' }, 'Nothing needs attention.');
  };
}
