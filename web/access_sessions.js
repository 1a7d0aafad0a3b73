// Sessions.
import { call, path } from './api.js';
import { confirmDialog } from './dialog.js';
import { h } from './dom.js';
import { pagedPanel } from './live.js';
import { can, me } from './session.js';
import { badge, button, card, empty, table, when } from './widgets.js';

/** @param {AbortSignal} signal */
export function sessionsTab(signal) {
  // Without members:read, callers see only their own sessions, which belong to their default owner.
  const owner = can('members:read') ? undefined : '';
  /** @param {Schemas['Session']} session */
  const revoke = ({ id, subject }) => confirmDialog('Revoke session', `Sign out this session of ${subject}?`, 'Revoke',
    () => call('DELETE', path`/v1/sessions/${id}`, { owner }));
  /** @type {Panel} */
  const view = pagedPanel(signal, async (cursor) => {
    /** @type {Reply<'/v1/sessions'>} */
    const page = await call('GET', '/v1/sessions', { signal, owner, query: { cursor, limit: 50 } });
    return [page.sessions, page.next];
  }, (sessions) => (sessions.length === 0 ? empty('No sessions') : table(sessions, [
    ['Subject', (session) => h('code', {}, session.subject), 'wide'],
    ['Signed in with', (session) => `${session.method}${session.second_factor ? ' and a second factor' : ''}`],
    ['Started', (session) => when(session.created)], ['Expires', (session) => when(session.expires)],
    ['Actions', (session) => (session.id === me().session ? badge('current')
      : (can('members:write') || session.subject === me().subject) &&
        button('Revoke', async () => await revoke(session) && view.refresh(), { of: session.id, class: 'small quiet caution' })),
    'row-actions'],
  ])));
  return card('Sessions', view.element);
}
