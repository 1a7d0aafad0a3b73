// The controls of a pin, in a row and on its page: one main action, and a menu with all that the caller may do.
import { pinName } from './format.js';
import { menuButton } from './menu.js';
import { edit, retry } from './pin_actions.js';
import { addOrigin, replace, verify } from './pin_change.js';
import { renew } from './pin_expiry.js';
import { remove } from './pin_removal.js';
import { copyLink, download } from './pin_share.js';
import { isPartlyReadable } from './pin_view.js';
import { can } from './session.js';
import { button, copyText, iconButton } from './widgets.js';

/** @typedef {import('./menu.js').Action} Action */

/** @param {Pin} pin @param {{onChange: () => void, onRemoved?: () => void, inRow?: boolean}} options */
export function pinControls(pin, { onChange, onRemoved = onChange, inRow }) {
  const hasContent = pin.pinned_copies > 0;
  const writes = can('pins:write');
  const deletes = can('pins:delete');
  const hasErrors = pin.status === 'failed' || Boolean(pin.copies?.some((copy) => copy.state === 'error'));
  /** @param {(pin: Pin) => Promise<boolean>} change */
  const changing = (change) => async () => await change(pin) && onChange();
  /** @type {Action | false} */
  const downloading = (hasContent || isPartlyReadable(pin)) && { label: 'Download', icon: 'download', run: () => download(pin) };
  /** @type {Action | false} */
  const retrying = writes && (hasErrors || pin.status !== 'pinned') && { label: 'Retry', icon: 'retry', run: changing(retry) };
  /** @type {(Action | false)[]} */
  const actions = [
    downloading,
    hasContent && { label: 'Copy link', icon: 'link', run: () => copyLink(pin) },
    { label: 'Copy CID', icon: 'copy', run: () => copyText(pin.cid) },
    writes && { label: 'Edit', icon: 'edit', run: changing(edit) },
    writes && { label: 'Renew', icon: 'clock', run: changing(renew) },
    writes && deletes && { label: 'Replace', icon: 'swap', run: changing(replace) },
    retrying,
    writes && hasContent && !inRow && { label: 'Verify', icon: 'check', run: () => verify(pin) },
    writes && !inRow && { label: 'Add origin', icon: 'plus', run: changing(addOrigin) },
    deletes && { label: 'Remove', icon: 'trash', danger: true, run: async () => await remove(pin) && onRemoved() },
  ];
  const main = (!hasContent && hasErrors && retrying) || downloading;
  return [
    main && (inRow ? iconButton(main.icon, `${main.label} ${pinName(pin)}`, main.run)
      : button(main.label, main.run, { icon: main.icon, class: 'primary' })),
    menuButton(`Actions for ${pinName(pin)}`, actions.filter((action) => action !== false)),
  ];
}
