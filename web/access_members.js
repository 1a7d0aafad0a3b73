// Members and their roles, for one owner or for all.
import { call, get, path } from './api.js';
import { confirmDialog, field, formDialog } from './dialog.js';
import { h } from './dom.js';
import { pagedPanel } from './live.js';
import { can, isAdmin, me } from './session.js';
import { button, card, chips, empty, table } from './widgets.js';

/** @typedef {Schemas['Membership']} Member */

const OWNER_ROLES = {
  viewer: 'reads pins', pinner: 'changes pins', 'owner-admin': 'manages pins, keys and members',
  billing: 'reads invoices', auditor: 'reads the audit log',
};
const GLOBAL_ROLES = { ...OWNER_ROLES, billing: 'manages prices and invoices', operator: 'manages nodes', admin: 'does everything' };

/** @param {boolean} all @param {Member} [member] */
function edit(all, member) {
  const roles = Object.entries(all ? GLOBAL_ROLES : OWNER_ROLES);
  /** @type {string[]} */
  const held = member?.roles ?? [];
  return formDialog({
    title: member ? 'Change roles' : 'Add member',
    body: [
      field('Subject', 'subject', {
        required: true, value: member?.subject, readonly: Boolean(member), hint: 'key:ID, oidc:ISSUER:IDENTITY or a DID.',
      }),
      h('fieldset', {}, h('legend', {}, 'Roles'), roles.map(([role, what]) => h('label', { class: 'check' },
        h('input', { type: 'checkbox', name: role, checked: held.includes(role) }), role, h('small', {}, what)))),
    ],
    submit: 'Save',
    async run({ subject, ...checked }) {
      const add = Object.keys(checked);
      if (add.length === 0) throw new Error('Choose at least one role.');
      await call('PATCH', path`/v1/members/${subject}`,
        { query: { all_owners: all }, body: { add, remove: held.filter((role) => !add.includes(role)) } });
    },
  });
}

/** @param {boolean} all @param {Member} member */
const remove = (all, { subject }) => confirmDialog('Remove member', `Remove all roles of ${subject}?`, 'Remove',
  () => call('DELETE', path`/v1/members/${subject}`, { query: { all_owners: all } }));

/** @param {AbortSignal} signal @param {boolean} all */
function members(signal, all) {
  const writable = all ? isAdmin() : can('members:write');
  /** @type {Panel} */
  const view = pagedPanel(signal, async (cursor) => {
    const page = await get('/v1/members', signal, { cursor, limit: 50, all_owners: all });
    return [page.members, page.next];
  }, (list) => (list.length === 0 ? empty('No members yet', 'A member is a key, user or wallet with roles.') : table(list, [
    ['Subject', (member) => h('code', {}, member.subject), 'wide'], ['Roles', (member) => chips(member.roles)],
    writable && ['Actions', (member) => [
      button('Edit', async () => await edit(all, member) && view.refresh(), { of: member.subject, class: 'small quiet' }),
      button('Remove', async () => await remove(all, member) && view.refresh(), { of: member.subject, class: 'small quiet caution' }),
    ], 'row-actions'],
  ])));
  return card(all ? 'Members for all owners' : `Members of ${me().owner}`, view.element,
    writable && button('Add member', async () => await edit(all) && view.refresh(), { class: all ? '' : 'primary' }));
}

/** @param {AbortSignal} signal */
export const membersTab = (signal) => [
  members(signal, false),
  me().roles_for_all_owners.some((role) => ['admin', 'auditor', 'owner-admin'].includes(role)) && members(signal, true),
];
