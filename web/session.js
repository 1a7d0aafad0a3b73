// Who is signed in, and what they may do.
import { ApiError, call, client, get } from './api.js';
import { field, formDialog } from './dialog.js';

// Scripts cannot see the cookie.  This flag saves a request that would be refused.
const SIGNED_IN = 'pinfold.signedIn';
const OWNER = 'pinfold.owner';

/** @type {Reply<'/v1/auth/whoami'> | undefined} */
let current;
/** The owner that the caller acts for unless it names another. */
let home = '';

export const isSignedIn = () => current !== undefined;

/** Whether this browser had a session, which may have expired since. */
export const hadSession = () => localStorage.getItem(SIGNED_IN) !== null;

/**
 * All tabs share the cookie, so they follow a sign-in or sign-out in any of them.
 * @param {(subject?: string) => void} onChange Gets who has signed in, or nothing after a sign-out.
 */
export const watchOtherTabs = (onChange) =>
  addEventListener('storage', ({ key, newValue }) => key === SIGNED_IN && onChange(newValue?.replace(/^\S* ?/, '')));

export function me() {
  if (!current) throw new Error('You are not signed in.');
  return current;
}

/** Only hides controls; the server authorises every request. @param {string} action */
export const can = (action) => current?.actions.includes(action) ?? false;

/** Whether the caller only keeps content here, and does not run the service. */
export const isTenant = () => can('pins:read') && !can('cluster:read');

export const isAdmin = () => me().roles_for_all_owners.includes('admin');

/** @param {string[]} roles */
const hasForAllOwners = (...roles) => me().roles_for_all_owners.some((role) => roles.includes(role));

export const isSeller = () => hasForAllOwners('admin', 'billing');

export const seesAllPins = () => hasForAllOwners('admin', 'owner-admin', 'pinner', 'viewer');

export const hasOtherOwners = () =>
  me().roles_for_all_owners.length > 0 || me().memberships.some(({ owner }) => owner !== home);

/** Acts for an owner in this tab; an empty name selects the caller's own. @param {string} owner */
export async function actFor(owner) {
  current = await call('GET', '/v1/auth/whoami', { owner });
  home = (owner ? await call('GET', '/v1/auth/whoami', { owner: '' }) : current).owner;
  client.owner = current?.owner ?? owner; // always named, because another tab may replace the cookie
  sessionStorage.setItem(OWNER, owner);
}

export function forgetSession() {
  current = undefined;
  client.owner = '';
  localStorage.removeItem(SIGNED_IN);
  sessionStorage.removeItem(OWNER);
}

/** Continues the session of an earlier page load, if there is one. */
export async function resumeSession() {
  if (!localStorage.getItem(SIGNED_IN)) return;
  try {
    await actFor(sessionStorage.getItem(OWNER) ?? '');
  } catch (error) {
    if (!(error instanceof ApiError && error.status === 401)) throw error;
  }
}

/** To be called once the server has set the cookie. @param {string} owner */
export async function beginSession(owner) {
  const { subject } = await call('GET', '/v1/auth/whoami', { signingIn: true });
  announceSession(subject);
  await actFor(owner);
}

/** Tells the other tabs.  The time makes each sign-in a change. @param {string} subject */
export const announceSession = (subject) => localStorage.setItem(SIGNED_IN, `${Date.now()} ${subject}`);

export async function signOut() {
  await call('DELETE', '/v1/sessions/current', { signingIn: true }).catch((error) => {
    if (!(error instanceof ApiError && error.status === 401)) throw error; // otherwise it has ended already
  });
  forgetSession();
}

export const codeField = () => field('Authentication code', 'code', {
  required: true, autocomplete: 'one-time-code', hint: 'From your authenticator app, or a recovery code.',
});

/** Replaces the session with one that has a recent second factor. */
export async function stepUp() {
  const { totp } = await get('/v1/auth/whoami');
  if (!totp) throw new Error('This action needs a recent second factor. Sign out and sign in again.');
  return formDialog({
    title: 'Confirm your identity',
    body: codeField(),
    submit: 'Confirm',
    async run({ code }) {
      await call('POST', '/v1/sessions', { body: { code }, signingIn: true });
      await actFor(client.owner);
    },
  });
}
