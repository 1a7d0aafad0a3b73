// Sorts a list of pins by a column.  The API lists only by age, so this applies when all pins fit on one page.
import { pinName } from './format.js';
import { button } from './widgets.js';

/** @param {Pin} pin */
const end = (pin) => (pin.expires ? Date.parse(pin.expires) : Number.MAX_SAFE_INTEGER);

/** @type {Record<string, (a: Pin, b: Pin) => number>} */
const ORDERS = {
  Name: (a, b) => pinName(a).localeCompare(pinName(b), undefined, { numeric: true }),
  Status: (a, b) => a.status.localeCompare(b.status),
  Size: (a, b) => (a.size ?? 0) - (b.size ?? 0),
  Created: (a, b) => Date.parse(a.created) - Date.parse(b.created),
  Expires: (a, b) => end(a) - end(b),
};

let [column, direction] = ['', 1]; // the server's order, until a heading is chosen

/** @param {() => void} onChange */
export function pinOrder(onChange) {
  return {
    /** @param {Pin[]} pins */
    sorted: (pins) => (column ? [...pins].sort((a, b) => direction * ORDERS[column](a, b)) : pins),

    /** Turns the headings of a table into buttons. @param {HTMLElement} table */
    offerIn(table) {
      for (const heading of table.querySelectorAll('th > span')) {
        const name = heading.textContent ?? '';
        if (!(name in ORDERS)) continue;
        if (name === column) heading.parentElement?.setAttribute('aria-sort', direction > 0 ? 'ascending' : 'descending');
        heading.replaceChildren(button(name, () => {
          [column, direction] = [name, name === column ? -direction : 1];
          onChange();
        }, { class: 'sort' }));
      }
    },
  };
}
