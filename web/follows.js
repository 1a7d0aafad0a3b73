// Published sites, and IPNS and DNSLink names whose target is kept pinned.
import { call, get, path } from './api.js';
import { checkbox, field, formDialog, toast } from './dialog.js';
import { h } from './dom.js';
import { abbreviated, capitalized, commaList, shown } from './format.js';
import { pagedPanel } from './live.js';
import { parseReplicas, replicasField } from './pin_actions.js';
import { pinAddress } from './pin_view.js';
import { GATEWAY_KEY, readGateway, visibilityField } from './pin_visibility.js';
import { can } from './session.js';
import { exportKey, publish, rollBack, siteCell } from './sites.js';
import { badge, button, empty, pageHeader, table, when } from './widgets.js';

/** @typedef {Schemas['Follow']} Follow */

/** A name that has opted out turns the switch off. @param {ReturnType<typeof visibilityField>} visibility @param {Follow[]} listed */
function nameField(visibility, listed) {
  const element = field('Name', 'name',
    { required: true, placeholder: 'example.org or k51…', hint: 'Following a name again replaces its settings.' });
  element.oninput = ({ target }) => {
    const typed = /** @type {HTMLInputElement} */ (target).value.trim().replace('/ipns/', '');
    if (listed.find(({ name }) => name === typed)?.pin?.meta?.[GATEWAY_KEY] === 'off') visibility.startFrom(false);
  };
  return element;
}

/** @param {ReturnType<typeof visibilityField>} visibility @param {Follow[]} listed */
const follow = (visibility, listed) => formDialog({
  title: 'Follow a name',
  body: [
    nameField(visibility, listed),
    h('div', { class: 'pair' }, field('Check every', 'every', { placeholder: '10m' }),
      field('Versions to keep', 'keep', { type: 'number', min: 1, max: 100, value: 1, required: true })),
    h('div', { class: 'pair' }, replicasField(), field('Tags', 'tags', { hint: 'Separated by commas.' })),
    visibility.element,
  ],
  submit: 'Follow',
  async run({ name, every, keep, replicas, tags }) {
    const pin = { replicas: parseReplicas(replicas), tags: commaList(tags), gateway: visibility.setting() };
    const made = await call('POST', '/v1/follows', { body: { name, every: every || undefined, keep: Number(keep), pin } });
    toast(`The name is followed.${made.pin?.meta?.[GATEWAY_KEY] === 'off' ? ' The gateway does not serve it.' : ''}`);
  },
});

/** @param {Follow} entry */
const stop = ({ name, site }) => formDialog({
  title: site ? 'Stop publishing' : 'Stop following',
  body: [h('p', {}, site ? `Take ${site.label} offline? Its key stays.` : `Stop following ${name}?`),
    checkbox('Also remove the pins of its versions', 'unpin')],
  submit: 'Stop',
  danger: true,
  run: async ({ unpin }) => void await call('DELETE', path`/v1/follows/${name}`, { query: { unpin: Boolean(unpin) } }),
});

/** @param {Follow} entry @param {() => unknown} refresh */
function actions(entry, refresh) {
  const { name, site, versions } = entry;
  /** @param {string} text @param {() => Promise<unknown>} run */
  const action = (text, run, tone = '') =>
    button(text, async () => await run() && refresh(), { of: site?.label ?? name, class: `small quiet ${tone}` });
  return [
    site && action('Update', () => publish(entry)),
    site && versions.length > 1 && action('Roll back', () => rollBack(entry, site)),
    action('Check', () => call('POST', path`/v1/follows/${name}/check`)),
    site && can('keys:write') && action('Export key', () => exportKey(site)),
    can('pins:delete') && action('Stop', () => stop(entry), 'caution'),
  ];
}

/** @param {Visit} visit */
export function followsPage({ signal }) {
  /** @type {Follow[]} */
  let listed = [];
  /** @type {Panel} */
  const view = pagedPanel(signal, async (cursor) => {
    const page = await get('/v1/follows', signal, { cursor });
    listed = page.follows;
    return [page.follows, page.next];
  }, (follows) => (follows.length === 0 ? empty('No sites yet', 'Publish a site, or follow a name.') : table(follows, [
    ['Name', (entry) => [entry.site ? siteCell(entry, entry.site) : h('strong', {}, shown(entry.name, '–', 70)),
      entry.error && h('small', { class: 'line' }, capitalized(entry.error))], 'wide'],
    ['Status', (entry) => badge(entry.status)],
    ['Newest version', ({ versions: [newest] }) =>
      (newest ? h('a', { href: pinAddress(newest) }, newest.number ? `Version ${newest.number}` : h('code', {}, abbreviated(newest.cid)))
        : '–')],
    ['Versions', (entry) => `${entry.versions.length} of ${entry.keep}`, 'number'],
    ['Checked', (entry) => [when(entry.checked, 'Not yet'), h('small', { class: 'line' }, `every ${entry.every}`)]],
    can('pins:write') && ['Actions', (entry) => actions(entry, view.refresh), 'row-actions'],
  ])), { everyMs: 3000 });
  return [
    pageHeader('Sites', 'Your sites, and IPNS and DNSLink names whose target stays pinned.',
      can('pins:write') && [button('Follow a name',
        async () => await follow(visibilityField(await readGateway()), listed) && view.refresh()),
      button('Publish a site', async () => await publish(undefined, listed) && view.refresh(), { class: 'primary' })]),
    h('div', { class: 'card' }, view.element),
  ];
}
