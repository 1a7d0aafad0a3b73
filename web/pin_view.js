// How a pin is shown and linked to on every page.
import { withQuery } from './api.js';
import { h } from './dom.js';
import { count, pinName, replicaRange } from './format.js';
import { badge } from './widgets.js';

/** @param {{id: string, owner?: string}} pin @param {string} [path] A path inside its content. */
export const pinAddress = ({ id, owner }, path) => withQuery(`#/pins/${id}`, { owner, path });

/** @param {{id: string, cid: string, name?: string, owner?: string}} pin */
export const pinLink = (pin) => h('a', { href: pinAddress(pin) }, h('bdi', {}, pinName(pin)));

/** The server counts a copy until its node's grace has passed, although nobody can read it. @param {Pin} pin */
function reach({ copies = [], pinned_copies: counted }) {
  const pinned = copies.filter((copy) => copy.state === 'pinned' && !copy.lost);
  const down = pinned.filter((copy) => copy.peer_up === false).length;
  return { down, up: down > 0 ? Math.min(counted, pinned.length - down) : counted };
}

/** No copy is whole, but a node that is up may have some of the content. @param {Pin} pin */
export function isPartlyReadable({ copies = [], unfinished, lost }) {
  const reachable = copies.filter((copy) => copy.peer_up !== false && !copy.lost);
  if (lost && reachable.some((copy) => copy.scrub?.result === 'damaged')) return true;
  if (!unfinished?.attempt_failed || unfinished.not_found || reachable.length === 0) return false;
  return unfinished.arrived_bytes > 0 || !['none', 'collected'].includes(unfinished.blocks ?? '');
}

/** @param {Pin} pin */
export const isReadable = (pin) => reach(pin).up > 0 || isPartlyReadable(pin);

/** @param {Pin} pin */
export function copyCount(pin) {
  const { up, down } = reach(pin);
  return [`${up} of ${replicaRange(pin.replicas)}`, down > 0 && h('small', { class: 'line' }, `${count(down)} offline`)];
}

/** @param {Pin} pin */
export function pinStatus(pin) {
  const { up, down } = reach(pin);
  return [badge(pin.status), pin.lost ? badge('lost') : up === 0 && down > 0 && badge('unavailable'),
    pin.copies?.some((copy) => copy.scrub?.result === 'damaged') && badge('damaged'),
    pin.entry?.denied && badge('denied'), pin.entry?.removed && badge('was_removed'), pin.entry?.redundant && badge('redundant')];
}
