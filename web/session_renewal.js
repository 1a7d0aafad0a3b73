// Signs in again over the page when the session has ended, so that open forms and waiting requests survive.
import { call, client } from './api.js';
import { h } from './dom.js';
import { actFor, announceSession, beginSession, forgetSession, isSignedIn, me, watchOtherTabs } from './session.js';
import { signInForm } from './sign_in.js';
import { button } from './widgets.js';

/** All refused requests wait for one dialog. @type {PromiseWithResolvers<boolean> | undefined} */
let renewal;
/** The last answer also applies to earlier requests that are refused only afterwards. */
let settled = { at: 0, continues: false };

/** @param {boolean} continues */
function settle(continues) {
  settled = { at: performance.now(), continues };
  renewal?.resolve(continues);
  renewal = undefined;
  client.renewal = undefined;
}

/**
 * @typedef {object} Handlers
 * @property {() => void} onRolesChanged Other credentials of the same owner continue the work.
 * @property {() => void} onAbandoned The work of the old session must be dropped.
 */

/** @param {Handlers} handlers */
function ask({ onRolesChanged, onAbandoned }) {
  async function onProven() {
    const { subject, owner } = await call('GET', '/v1/auth/whoami', { signingIn: true });
    const isSameUser = subject === me().subject;
    if (!isSameUser && owner !== client.owner) {
      await beginSession('');
      settle(false);
      return onAbandoned();
    }
    announceSession(subject);
    await actFor(client.owner);
    settle(true);
    if (!isSameUser) onRolesChanged();
  }

  function giveUp() {
    forgetSession();
    settle(false);
    onAbandoned();
  }

  const dialog = h('dialog', { class: 'renewal', 'aria-label': 'Sign in again', closedby: 'none' }, h('h2', {}, 'Sign in again'),
    h('div', { class: 'stack' }, h('p', {}, 'Your session has ended. Sign in to continue where you were.'),
      signInForm(onProven, { keepsPage: true }), button('Discard my work and sign out', giveUp, { class: 'quiet' })));
  dialog.onclose = () => dialog.isConnected && dialog.showModal(); // not every browser knows closedby
  document.body.append(dialog);
  dialog.showModal();
  renewal = Promise.withResolvers();
  client.renewal = renewal.promise;
  renewal.promise.then(() => {
    dialog.close(); // returns the focus
    dialog.remove();
  });
  return renewal;
}

/** @param {Handlers} handlers */
export function initSessionRenewal(handlers) {
  client.onSessionEnded = async (sentAt) => {
    if (!isSignedIn()) {
      forgetSession();
      return false;
    }
    return sentAt < settled.at ? settled.continues : (renewal ?? ask(handlers)).promise;
  };
  watchOtherTabs((subject) => {
    if (isSignedIn() && subject === me().subject) settle(true);
    else if (subject !== undefined || !renewal) location.reload(); // a new tab first finds that the session has ended
  });
}
