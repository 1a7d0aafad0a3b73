// The sign-in page: a one-time link, an API key, OIDC or a wallet, and then a second factor.
import { ApiError, call, get } from './api.js';
import { confirmDialog, errorBox, field, messageOf, valuesOf } from './dialog.js';
import { h, update } from './dom.js';
import { finishOidc, isOidcCallback, startOidc } from './oidc.js';
import { beginSession, codeField, hadSession } from './session.js';
import { button, notice } from './widgets.js';

/** @typedef {{path: string, refusal: string, body?: object, bearer?: string}} Proof */

/** @returns {Promise<Proof>} */
async function walletProof() {
  if (!globalThis.ethereum) throw new Error('No Ethereum wallet was found in this browser.');
  const [address] = await globalThis.ethereum.request({ method: 'eth_requestAccounts' });
  const chain = Number(await globalThis.ethereum.request({ method: 'eth_chainId' }));
  const { message } = await call('POST', '/v1/auth/challenge', { body: { did: `did:pkh:eip155:${chain}:${address}` } });
  const hex = [...new TextEncoder().encode(message)].map((byte) => byte.toString(16).padStart(2, '0')).join('');
  const signature = await globalThis.ethereum.request({ method: 'personal_sign', params: [`0x${hex}`, address] });
  return { path: '/v1/auth/login', body: { message, signature }, refusal: 'This wallet has no access on this chain.' };
}

/** @param {string} key @returns {Proof} */
function keyProof(key) {
  const refusal = 'This key is not valid. It may have expired or been revoked.';
  if (!/^[!-~]+$/.test(key)) throw new Error(refusal);
  return { path: '/v1/sessions', bearer: key, refusal };
}

/** @param {Child} fields @param {string} label @param {(values: Record<string, string>) => unknown} onSubmit */
function form(fields, label, onSubmit) {
  const element = h('form', { class: 'stack' }, fields, h('button', { class: 'primary' }, label));
  element.onsubmit = (event) => {
    event.preventDefault();
    onSubmit(valuesOf(element));
  };
  return element;
}

/**
 * The ways to sign in.
 * @param {() => Promise<void>} onProven Called once the server has set the cookie.
 * @param {{token?: string | null, keepsPage?: boolean}} options A one-time link's token, and whether this tab must not navigate.
 */
export function signInForm(onProven, { token, keepsPage }) {
  const problem = h('div');
  const body = h('div', { class: 'stack' }, h('p', { class: 'loading' }, 'Loading…'));

  /** @param {() => Promise<unknown>} action */
  async function attempt(action) {
    try {
      await action();
    } catch (error) {
      update(problem, errorBox(error));
    }
  }

  /** @param {Child} content */
  function show(content) {
    update(body, content);
    body.querySelector('input')?.focus();
  }

  /** @param {Proof} proof @param {string} [code] @returns {Promise<void>} */
  async function present(proof, code) {
    try {
      await call('POST', proof.path, {
        signingIn: true, body: { ...proof.body, code }, headers: proof.bearer ? { Authorization: `Bearer ${proof.bearer}` } : {},
      });
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 401) throw error;
      if (error.code !== 'step_up_required') throw new Error(proof.refusal);
      if (code) throw error;
      update(problem, notice(messageOf(error), 'info'));
      return show([form(codeField(), 'Verify', (values) => attempt(() => present(proof, values.code))),
        button('Back', () => attempt(offerMethods))]);
    }
    await onProven();
  }

  async function offerMethods() {
    const methods = await get('/v1/auth/methods');
    const others = [
      ...methods.issuers.filter((issuer) => issuer.client_id).map((issuer) =>
        (keepsPage ? button(`Sign in with ${issuer.name} in a new tab`, () => open('/', '_blank', 'noopener'))
          : button(`Sign in with ${issuer.name}`, () => attempt(() => startOidc(issuer))))),
      ...(methods.wallet ? [button('Sign in with a wallet', () => attempt(async () => present(await walletProof())))] : []),
    ];
    show([
      form(field('API key', 'key', { type: 'password', required: true }), 'Sign in',
        ({ key }) => attempt(async () => present(keyProof(key)))),
      others.length > 0 && [h('p', { class: 'divider' }, 'or'), others],
      h('small', {}, 'Run ', h('code', {}, 'pinfold console'), ' for a one-time link.'),
    ]);
  }

  attempt(async () => {
    await offerMethods();
    if (token) {
      // Any site can open such a link, and would then receive what the user uploads.
      const text = 'This link replaces your current sign-in. Continue only if you created it with pinfold console.';
      if (hadSession() && !await confirmDialog('Sign in with this link', text, 'Continue', async () => {})) {
        location.replace('/');
        return;
      }
      await present({ path: '/v1/auth/redeem', body: { token },
        refusal: 'This link has expired or was already used. Run pinfold console for a new one.' });
    } else if (isOidcCallback()) {
      await present({ path: '/v1/sessions', bearer: await finishOidc(),
        refusal: 'Pinfold did not accept the token from the identity provider. The audit log has the reason.' });
    }
  });
  return [problem, body];
}

/** @param {URLSearchParams} link The token and owner of a one-time link, if any. @param {() => void} onSignedIn */
export const signInPage = (link, onSignedIn) => h('main', { class: 'centered' }, h('div', { class: 'card stack sign-in' },
  h('img', { src: '/console/icon.svg', alt: '', width: 44, height: 44 }), h('h1', {}, 'Sign in to Pinfold'),
  signInForm(() => beginSession(link.get('owner') ?? '').then(onSignedIn), { token: link.get('token') })));
