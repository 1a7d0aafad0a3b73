// What the text in the search field means, and where the user last was in the list.
import { cidIn } from './format.js';

const PIN_ID = /^[0-7][0-9A-HJKMNP-TV-Z]{25}$/;
const SHORTENED = /^(\w{4,})(?:…|\.\.\.)(\w{3,})$/;
const POSITION = 'pinfold.pinList';

/** @param {string} text @returns {{id?: string, cid?: string, name?: string}} */
export function searchOf(text) {
  if (PIN_ID.test(text)) return { id: text };
  const cid = cidIn(text);
  return cid ? { cid } : { name: text || undefined };
}

/** @param {string} text */
export const isShortened = (text) => SHORTENED.test(text);

/** The whole CID, if `text` is the shortened one of one of these pins. @param {string} text @param {Pin[]} pins */
export function unshortened(text, pins) {
  const [, start, end] = SHORTENED.exec(text) ?? [];
  return start ? pins.find(({ cid }) => cid.startsWith(start) && cid.endsWith(end))?.cid : undefined;
}

/** @typedef {{owner: string, address: string, cursors: (string | undefined)[]}} Position */

/** Cursors are too long for the address, which has only the page number. @param {Position} position */
export const savePosition = (position) => sessionStorage.setItem(POSITION, JSON.stringify(position));

/** @param {string} owner @returns {Position | undefined} */
export function lastPosition(owner) {
  /** @type {Position | null} */
  const position = JSON.parse(sessionStorage.getItem(POSITION) ?? 'null');
  return position?.owner === owner ? { ...position, cursors: position.cursors.map((cursor) => cursor ?? undefined) } : undefined;
}
