// The content of replaced pins that is still kept, as a search by CID finds it.
import { call, path } from './api.js';
import { confirmDialog, toast } from './dialog.js';
import { h } from './dom.js';
import { bytes, pinName } from './format.js';
import { isUndoable, removalOutlook } from './pin_removal.js';
import { pinAddress } from './pin_view.js';
import { can } from './session.js';
import { button, notice, table } from './widgets.js';

/** @typedef {Schemas['KeptContent']} Kept */

/** @param {Kept} kept */
async function remove(kept) {
  const text = `Remove the replaced content ${pinName(kept)}? The pin that keeps it stays. ${removalOutlook(await isUndoable())}`;
  return confirmDialog('Remove kept content', text, 'Remove', async () => {
    await call('DELETE', path`/v1/kept/${kept.id}`, { owner: kept.owner });
    toast(`Kept content removed: ${pinName(kept)}.`);
  });
}

/** @param {Kept} kept */
const keeper = ({ kept_by: id, owner }) => (id ? h('a', { href: pinAddress({ id, owner }) }, id) : 'A pin that has just ended');

/** @param {Kept[]} rows @param {() => void} onChange */
export const keptContent = (rows, onChange) => rows.length > 0 && [
  notice('This content was replaced. It is kept and charged until its replacement is pinned.'),
  table(rows, [
    ['Kept content', (kept) => h('bdi', {}, pinName(kept)), 'wide'],
    ['Owner', (kept) => kept.owner],
    ['Kept by pin', keeper],
    ['Size', ({ size }) => (size === undefined ? '–' : bytes(size)), 'number'],
    can('pins:delete') && ['Actions', (kept) => button('Remove', async () => await remove(kept) && onChange(),
      { of: pinName(kept), class: 'small' }), 'row-actions'],
  ])];
