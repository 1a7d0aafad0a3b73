// The deny list, which applies to all owners.
import { call, get, path } from './api.js';
import { confirmDialog, field, formDialog, toast } from './dialog.js';
import { h } from './dom.js';
import { abbreviated, plural } from './format.js';
import { pagedPanel } from './live.js';
import { can } from './session.js';
import { button, card, empty, table, when } from './widgets.js';

const add = () => formDialog({
  title: 'Deny content',
  body: [field('CID', 'cid', { required: true, hint: 'New pins of it are refused for every owner. Existing copies stay.' }),
    field('Reason', 'reason')],
  submit: 'Deny',
  danger: true,
  async run({ cid, reason }) {
    /** @type {Schemas['Deny']} */
    const { pin_count: live = 0, kept_count: kept = 0 } = await call('POST', '/v1/deny', { body: { cid, reason: reason || undefined } });
    const count = live + kept;
    if (count) toast(`This content still has ${plural(count, 'pin')}. Search for the CID under Pins to remove it.`);
  },
});

/** @param {Schemas['Deny']} entry */
const allow = (entry) => confirmDialog('Allow content', `Allow ${abbreviated(entry.cid ?? entry.digest)} to be pinned again?`,
  'Allow', () => call('DELETE', path`/v1/deny/${entry.digest}`));

/** @param {AbortSignal} signal */
export function denyTab(signal) {
  /** @type {Panel} */
  const view = pagedPanel(signal, async (cursor) => {
    const page = await get('/v1/deny', signal, { cursor, limit: 50 });
    return [page.entries, page.next];
  }, (entries) => (entries.length === 0 ? empty('No content is denied') : table(entries, [
    ['CID or digest', (entry) => h('code', {}, entry.cid ?? entry.digest), 'wide'],
    ['Reason', (entry) => entry.reason || '–', 'wide'], ['Added', (entry) => when(entry.added)],
    can('cluster:write') && ['Actions', (entry) => button('Allow', async () => await allow(entry) && view.refresh(),
      { of: entry.cid ?? entry.digest, class: 'small quiet' }), 'row-actions'],
  ])));
  return card('Deny list', [h('small', {}, 'This list applies to all owners.'), view.element],
    can('cluster:write') && button('Deny content', async () => await add() && view.refresh(), { class: 'primary' }));
}
