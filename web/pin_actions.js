// Editing and retrying a pin.
import { callPin } from './api.js';
import { field, formDialog, toast } from './dialog.js';
import { h } from './dom.js';
import { commaList, replicaRange } from './format.js';
import { optsOut, readGateway, visibilityField } from './pin_visibility.js';
import { isTenant } from './session.js';

/** @param {string} [value] @param {boolean} [required] */
export const replicasField = (value, required) => field('Copies', 'replicas', {
  value, required, pattern: 'all|[0-9]+(-([0-9]+|all))?', hint: 'A number, a range such as 2-3, or all.',
});

/** @param {string} text As replicasField accepts it. */
export function parseReplicas(text) {
  if (!text) return undefined;
  const [min, max = min] = text.split('-').map((part) => (part === 'all' ? -1 : Number(part)));
  return { min, max };
}

/** @param {Pin} listed */
export async function edit(listed) {
  /** @type {Pin} */
  const pin = await callPin('GET', listed);
  const visibility = visibilityField(await readGateway(listed.owner), !optsOut(pin));
  const copies = replicasField(replicaRange(pin.replicas));
  const rank = field('Priority', 'priority',
    { type: 'number', min: -100, max: 100, value: pin.priority, hint: 'Higher is fetched first.' });
  return formDialog({
    title: 'Edit pin',
    body: [
      field('Name', 'name', { value: pin.name, maxlength: 255 }),
      visibility.element,
      field('Tags', 'tags', { value: pin.tags?.join(', '), hint: 'Separated by commas.' }),
      isTenant() ? copies : h('div', { class: 'pair' }, copies, rank),
      field('Zones', 'zones', { value: pin.zones?.join(', '), hint: 'Only nodes in these zones get a copy. Empty allows all.' }),
      isTenant() && h('details', {}, h('summary', {}, 'More details'), rank),
    ],
    submit: 'Save',
    async run({ name, tags, replicas, priority, zones }) {
      await callPin('PATCH', listed, '', {
        headers: { 'If-Match': `"${pin.revision}"` },
        body: {
          name, tags: commaList(tags), replicas: parseReplicas(replicas), priority: Number(priority), zones: commaList(zones),
          gateway: visibility.isChanged() ? visibility.setting() : undefined,
        },
      });
      toast('Pin saved.');
    },
  });
}

/** @param {Pin} pin */
export async function retry(pin) {
  await callPin('POST', pin, '/retry');
  toast('Failed copies are being retried.');
  return true;
}
