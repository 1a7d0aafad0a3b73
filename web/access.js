// The access page, with one tab for each list that the caller may read.
import { auditTab } from './access_audit.js';
import { denyTab } from './access_deny.js';
import { keysTab } from './access_keys.js';
import { membersTab } from './access_members.js';
import { sessionsTab } from './access_sessions.js';
import { h } from './dom.js';
import { can, me } from './session.js';
import { empty, pageHeader } from './widgets.js';

const TABS = [
  { name: 'keys', label: 'Keys', needs: 'keys:read', tab: keysTab },
  { name: 'members', label: 'Members', needs: 'members:read', tab: membersTab },
  { name: 'sessions', label: 'Sessions', needs: 'self:read', tab: sessionsTab },
  { name: 'deny', label: 'Deny list', needs: 'cluster:read', tab: denyTab },
  { name: 'audit', label: 'Audit log', needs: 'audit:read', tab: auditTab },
];

/** @param {Visit} visit */
export function accessPage({ arg, signal }) {
  const tabs = TABS.filter(({ needs }) => can(needs));
  const current = arg ? tabs.find(({ name }) => name === arg) : tabs[0];
  return [
    pageHeader('Access', ['Who can act for owner ', h('strong', {}, me().owner), ', and what they did.']),
    h('nav', { class: 'tabs', 'aria-label': 'Access' }, tabs.map(({ name, label }) =>
      h('a', { href: `#/access/${name}`, 'aria-current': name === current?.name && 'page' }, label))),
    current ? current.tab(signal) : empty('This list does not exist, or your role cannot read it.'),
  ];
}
