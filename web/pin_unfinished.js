// How much of an unfinished or damaged pin is there, and which blocks are missing.
import { callPin } from './api.js';
import { h } from './dom.js';
import { bytes } from './format.js';
import { isPartlyReadable } from './pin_view.js';
import { card, facts, notice, table } from './widgets.js';

/** @typedef {Schemas['MissingBlocks']} Report */

/** @param {Pin} pin */
export const unfinishedNotices = ({ unfinished }) => unfinished?.notes.map((note) => notice(note));

/** A complete search is exact. @param {Pin} pin @param {Report} [report] */
function amounts({ unfinished }, report) {
  if (!unfinished) return false;
  const { arrived_bytes: reported, min_size: least = 0, limit } = unfinished;
  const arrived = report?.complete ? report.found_bytes : Math.max(reported, report?.found_bytes ?? 0);
  return facts({
    Arrived: arrived > 0 && `${bytes(arrived)}, which is not charged`,
    'Whole content': (least > arrived || Boolean(limit)) && `At least ${bytes(least)}`,
  });
}

/** @param {Report} report */
const missingBlocks = ({ missing, complete, found_blocks: found }) => [
  missing.length > 0 && table(missing, [
    ['Path', ({ path }) => h('bdi', {}, path), 'wide'], ['Missing block', ({ cid }) => h('code', {}, cid), 'wide']]),
  !complete && h('p', { class: 'muted' }, 'The search for missing blocks has covered only a part of the content.'),
  found > 0 && h('p', { class: 'muted' }, 'A download of a folder has its whole files, and names the others.'),
];

/**
 * Makes the card of one page.  A search asks the nodes, so the page does not wait for it, and repeats it only after a
 * further attempt.
 * @param {AbortSignal} signal @param {() => void} onFound
 */
export function incompleteCard(signal, onFound) {
  /** @type {Report | undefined} */
  let report;
  let searchedAfter = '';
  let searchState = 'Searching for missing blocks…';
  /** @param {Pin} pin */
  return (pin) => {
    const attempts = `${pin.unfinished?.blocks} ${pin.copies?.map((copy) => copy.attempts)}`;
    if (!isPartlyReadable(pin)) return Boolean(pin.unfinished?.min_size) && card('Incomplete content', amounts(pin));
    if (attempts !== searchedAfter) {
      searchedAfter = attempts;
      callPin('GET', pin, '/missing', { signal }).then((found) => {
        report = found;
        onFound();
      }, (error) => {
        searchState = `The search for missing blocks has failed. ${error.message}`;
      });
    }
    return card('Incomplete content', [amounts(pin, report), report ? missingBlocks(report) : h('p', {}, searchState)]);
  };
}
