// Changes to a pin's content: replacing it, adding an origin, and checking its blocks.
import { callPin, idempotencyKey } from './api.js';
import { field, formDialog, toast } from './dialog.js';
import { h } from './dom.js';
import { filePicker } from './files.js';
import { cidIn, plural } from './format.js';
import { pinAddress } from './pin_view.js';
import { audience, optsOut, readGateway } from './pin_visibility.js';
import { enqueueUploads } from './uploads.js';

/** The page of a replaced pin moves to the new one. @param {Pin} old @param {string} id */
function showReplacement(old, id) {
  if (location.hash.startsWith(pinAddress({ id: old.id }))) location.replace(pinAddress({ id, owner: old.owner }));
}

/** @param {Pin} shown */
export async function replace(shown) {
  const picker = filePicker();
  const headers = { 'Idempotency-Key': idempotencyKey() };
  return formDialog({
    title: 'Replace content',
    body: [h('p', {}, 'The pin gets a new id and keeps its settings. The old content stays until the new one is pinned.'),
      field('New CID', 'cid', { hint: 'Or upload a file or a folder.' }), picker.element,
      h('small', {}, audience(await readGateway(shown.owner), !optsOut(shown)))],
    submit: 'Replace',
    async run({ cid }) {
      if (picker.chosen().length + Number(Boolean(cid)) !== 1) throw new Error('Enter a CID, or choose one file or folder.');
      /** @param {Pin} pin */
      const onDone = ({ id }) => {
        toast('Content replaced.');
        showReplacement(shown, id);
      };
      if (cid) onDone(await callPin('POST', shown, '/replace', { headers, body: { inherit: true, cid: cidIn(cid, true) ?? cid } }));
      else enqueueUploads(picker.chosen(), () => ({ replace: shown.id, inherit: 'true' }), { owner: shown.owner, onDone });
    },
  });
}

/** @param {Pin} shown */
export const addOrigin = (shown) => formDialog({
  title: 'Add origin',
  body: field('Address', 'origin', { required: true, placeholder: '/dns4/…/tcp/4001/p2p/12D3Koo…',
    hint: 'The multiaddr of a node that has the content, or the URL of a gateway.' }),
  submit: 'Add',
  async run({ origin }) {
    /** @type {Pin} */
    const { origins = [], origin_urls: urls, revision } = await callPin('GET', shown);
    const body = /^https?:/i.test(origin)
      ? { origins, origin_urls: [...new Set([origin, ...urls ?? []])] }
      : { origins: [...new Set([origin, ...origins])], origin_urls: urls };
    await callPin('PATCH', shown, '', { headers: { 'If-Match': `"${revision}"` }, body });
    toast('Origin added. Failed copies are tried again.');
  },
});

/** @param {Pin} pin */
export async function verify(pin) {
  /** @type {Schemas['PinChecks']} */
  const { checks } = await callPin('POST', pin, '/verify');
  const skipped = checks.filter(({ started }) => !started);
  const reasons = [...new Set(skipped.map(({ reason }) => reason))].join('; ');
  toast(`Checking ${plural(checks.length - skipped.length, 'copy', 'copies')}. ${skipped.length > 0
    ? `${plural(skipped.length, 'copy was', 'copies were')} skipped: ${reasons}.` : 'The result appears under Last scrub.'}`,
  skipped.length > 0 ? 'bad' : 'good');
}
