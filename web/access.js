// The access page, with one tab for each list that the caller may read.
import { auditTab } from './access_audit.js';
import { denyTab } from './access_deny.js';
import { gatewayTab } from './access_gateway.js';
import { keysTab } from './access_keys.js';
import { membersTab } from './access_members.js';
import { sessionsTab } from './access_sessions.js';
import { totpTab } from './access_totp.js';
import { webhooksTab } from './access_webhooks.js';
import { h } from './dom.js';
import { can, me } from './session.js';
import { pageHeader, tabs } from './widgets.js';

const TABS = [
  { name: 'keys', label: 'Keys', needs: 'keys:read', tab: keysTab },
  { name: 'members', label: 'Members', needs: 'members:read', tab: membersTab },
  { name: 'sessions', label: 'Sessions', needs: 'self:read', tab: sessionsTab },
  { name: 'second-factor', label: 'Second factor', needs: 'totp:write', tab: totpTab },
  { name: 'gateway', label: 'Gateway', needs: 'gateway:write', tab: gatewayTab },
  { name: 'webhooks', label: 'Webhooks', needs: 'webhooks:read', tab: webhooksTab },
  { name: 'deny', label: 'Deny list', needs: 'cluster:read', tab: denyTab },
  { name: 'audit', label: 'Audit log', needs: 'audit:read', tab: auditTab },
];

/** @param {Visit} visit */
export const accessPage = (visit) => [
  pageHeader('Access', ['Who can act for owner ', h('strong', {}, me().owner), ', and what they did.']),
  tabs('Access', visit, TABS.filter(({ needs }) => can(needs))),
];
