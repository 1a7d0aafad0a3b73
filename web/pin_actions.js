// Editing, renewing, retrying and removing a pin.
import { call, path } from './api.js';
import { confirmDialog, field, formDialog, toast } from './dialog.js';
import { h } from './dom.js';
import { absolute, commaList, pinName, replicaRange } from './format.js';
import { can } from './session.js';
import { button } from './widgets.js';

/** @param {string} [value] */
export const replicasField = (value) => field('Copies', 'replicas', {
  value, pattern: 'all|[0-9]+(-([0-9]+|all))?', hint: 'A number, a range such as 2-3, or all.',
});

/** @param {string} text As replicasField accepts it. */
export function parseReplicas(text) {
  if (!text) return undefined;
  const [min, max = min] = text.split('-').map((part) => (part === 'all' ? -1 : Number(part)));
  return { min, max };
}

/** @param {string} id */
async function edit(id) {
  /** @type {Pin} */
  const pin = await call('GET', path`/v1/pins/${id}`);
  return formDialog({
    title: 'Edit pin',
    body: [
      field('Name', 'name', { value: pin.name, maxlength: 255 }),
      field('Tags', 'tags', { value: pin.tags?.join(', '), hint: 'Separated by commas.' }),
      h('div', { class: 'pair' }, replicasField(replicaRange(pin.replicas)),
        field('Priority', 'priority', { type: 'number', min: -100, max: 100, value: pin.priority, hint: 'Higher is fetched first.' })),
      field('Zones', 'zones', { value: pin.zones?.join(', '), hint: 'Only nodes in these zones get a copy. Empty allows all.' }),
    ],
    submit: 'Save',
    async run({ name, tags, replicas, priority, zones }) {
      await call('PATCH', path`/v1/pins/${id}`, {
        headers: { 'If-Match': `"${pin.revision}"` },
        body: { name, tags: commaList(tags), replicas: parseReplicas(replicas), priority: Number(priority), zones: commaList(zones) },
      });
      toast('Pin saved.');
    },
  });
}

/** The suggested time to live, which never shortens the pin's life. @param {Pin} pin */
const renewal = ({ expires }) =>
  expires ? `${Math.max(30, Math.ceil((Date.parse(expires) - Date.now()) / 86400000))}d` : '';

/** @param {Pin} pin */
const renew = (pin) => formDialog({
  title: 'Renew pin',
  body: [
    h('p', {}, `${pinName(pin)} ${pin.expires ? `expires on ${absolute(pin.expires)}` : 'does not expire'}.`),
    field('Keep for', 'ttl', { value: renewal(pin), hint: 'From now, such as 12h or 90d. Empty keeps it indefinitely.' }),
  ],
  submit: 'Renew',
  async run({ ttl }) {
    await call('PATCH', path`/v1/pins/${pin.id}`, { body: ttl ? { ttl } : { expires: null } });
    toast('Pin renewed.');
  },
});

/** @param {Pin} pin */
async function retry(pin) {
  await call('POST', path`/v1/pins/${pin.id}/retry`);
  toast('Failed copies are being retried.');
  return true;
}

/** A file is downloaded as it is, and anything else as a CAR. @param {Pin} pin */
export async function download(pin) {
  const { type } = await call('GET', path`/v1/pins/${pin.id}/stat`);
  const format = pin.mode === 'direct' ? 'raw' : type === 'file' ? undefined : 'car';
  const link = await call('POST', path`/v1/pins/${pin.id}/links`, { body: { format } });
  location.assign(link.path);
}

/** @param {Pin} pin */
const remove = (pin) => confirmDialog('Remove pin',
  `Remove ${pinName(pin)}? Its content is unpinned unless another pin needs it.`, 'Remove', async () => {
    await call('DELETE', path`/v1/pins/${pin.id}`);
    toast('Pin removed.');
  });

/**
 * The buttons that the caller may use.
 * @param {Pin} pin @param {() => void} onChange @param {() => void} onRemoved @param {string} [style]
 */
export function pinActions(pin, onChange, onRemoved, style = '') {
  const options = { of: pinName(pin), class: style };
  const stuck = pin.status !== 'pinned' || pin.copies?.some((copy) => copy.state === 'error');
  return [
    can('pins:write') && [
      stuck && button('Retry', async () => await retry(pin) && onChange(), options),
      button('Edit', async () => await edit(pin.id) && onChange(), options),
      button('Renew', async () => await renew(pin) && onChange(), options)],
    can('pins:delete') && button('Remove', async () => await remove(pin) && onRemoved(), { ...options, class: `${style} caution` }),
  ];
}
