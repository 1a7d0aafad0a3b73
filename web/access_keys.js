// API keys.
import { call, get, path } from './api.js';
import { choice, confirmDialog, field, formDialog } from './dialog.js';
import { h } from './dom.js';
import { absolute, shown } from './format.js';
import { clientSetup } from './getting_started.js';
import { pagedPanel } from './live.js';
import { can, isAdmin } from './session.js';
import { badge, button, card, copyable, empty, table, when } from './widgets.js';

/** @typedef {Schemas['Key']} Key */

const SCOPES = { write: 'write: read and change pins', read: 'read: read pins', none: 'none: only the roles that it is given' };
const ADMIN_SCOPES = { admin: 'admin: everything, for every owner', metrics: 'metrics: only /metrics', worker: 'worker: a remote worker' };

/** @param {Key} key */
const keyName = (key) => shown(key.name, key.id);

/** @param {Key} key */
const secret = (key) => [
  h('p', {}, 'Copy the key now. It is not shown again.'), copyable(key.key ?? '', 'key'),
  ['read', 'write'].includes(key.scope) && clientSetup(key.key ?? '', key.scope === 'write'),
  key.previous_until && h('small', {}, `The old secret works until ${absolute(key.previous_until)}.`),
];

const create = () => formDialog({
  title: 'Create key',
  body: [field('Name', 'name'), choice('Scope', 'scope', { ...SCOPES, ...(isAdmin() && ADMIN_SCOPES) }),
    field('Expires after', 'ttl', { hint: 'Such as 90d. Empty for never.' })],
  submit: 'Create',
  run: async ({ name, scope, ttl }) =>
    secret(await call('POST', '/v1/keys', { body: { name: name || undefined, scope, ttl: ttl || undefined } })),
});

/** @param {Key} key */
const rotate = (key) => formDialog({
  title: 'Rotate key',
  body: h('p', {}, `Give ${keyName(key)} a new secret? The old one keeps working for a while.`),
  submit: 'Rotate',
  run: async () => secret(await call('POST', path`/v1/keys/${key.id}/rotate`, { body: {} })),
});

/** @param {Key} key */
const revoke = (key) => confirmDialog('Revoke key',
  `Revoke ${keyName(key)}? It stops working at once, and so do the sessions that were made from it.`, 'Revoke',
  () => call('DELETE', path`/v1/keys/${key.id}`));

/** @param {Key} key */
function state(key) {
  if (key.revoked) return 'revoked';
  return key.expires && Date.parse(key.expires) < Date.now() ? 'expired' : 'active';
}

/** @param {AbortSignal} signal */
export function keysTab(signal) {
  /** @type {Panel} */
  const view = pagedPanel(signal, async (cursor) => {
    const page = await get('/v1/keys', signal, { cursor, limit: 50 });
    return [page.keys, page.next];
  }, (keys) => (keys.length === 0 ? empty('No keys yet', 'Scripts and pinning clients authenticate with a key.') : table(keys, [
    ['Name', (key) => [h('strong', {}, shown(key.name, 'Unnamed')), h('small', { class: 'line' }, h('code', {}, key.id))], 'wide'],
    ['Scope', (key) => key.scope], ['State', (key) => badge(state(key))],
    ['Created', (key) => when(key.created)], ['Expires', (key) => when(key.expires, 'Never')],
    can('keys:write') && ['Actions', (key) => state(key) === 'active' && [
      button('Rotate', async () => await rotate(key) && view.refresh(), { of: keyName(key), class: 'small quiet' }),
      button('Revoke', async () => await revoke(key) && view.refresh(), { of: keyName(key), class: 'small quiet caution' }),
    ], 'row-actions'],
  ])));
  return card('Keys', view.element,
    can('keys:write') && button('Create key', async () => await create() && view.refresh(), { class: 'primary' }));
}
