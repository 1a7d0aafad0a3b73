// OpenID Connect's authorization code flow with PKCE (RFC 7636), as a public client.

const PENDING = 'pinfold.oidc';

/** @param {ArrayBuffer | Uint8Array} data */
const base64url = (data) =>
  btoa(String.fromCharCode(...new Uint8Array(data))).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');

const random = () => base64url(crypto.getRandomValues(new Uint8Array(32)));

/** @param {string} url @param {RequestInit} [init] */
async function askIssuer(url, init) {
  const response = await fetch(url, init).catch(() => {
    throw new Error(`The identity provider cannot be reached, or does not allow requests from ${location.origin}.`);
  });
  const reply = await response.json().catch(() => ({}));
  if (response.ok) return reply;
  throw new Error(`The identity provider refused: ${reply.error_description ?? reply.error ?? response.status}`);
}

/** Sends the browser to the issuer. @param {Reply<'/v1/auth/methods'>['issuers'][number]} issuer */
export async function startOidc({ issuer, client_id = '', scope, audience, step_up = [] }) {
  if (!isSecureContext) throw new Error('Single sign-on needs the console to be served over https.');
  const metadata = await askIssuer(`${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`);
  const url = new URL(metadata.authorization_endpoint);
  if (metadata.issuer !== issuer || !/^https?:$/.test(url.protocol)) {
    throw new Error('The discovery document does not match the configured issuer.');
  }
  const [state, verifier] = [random(), random()];
  const parameters = {
    response_type: 'code', client_id, scope, audience, state, redirect_uri: `${location.origin}/`,
    code_challenge: base64url(await crypto.subtle.digest('SHA-256', new TextEncoder().encode(verifier))),
    code_challenge_method: 'S256',
    // Sensitive actions need a recent auth_time.
    ...(step_up.length > 0 && { acr_values: step_up.join(' '), max_age: '0' }),
  };
  for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value);
  sessionStorage.setItem(PENDING, JSON.stringify({
    issuer, client_id, state, verifier, endpoint: metadata.token_endpoint, hash: location.hash,
  }));
  location.assign(url);
}

export const isOidcCallback = () => new URLSearchParams(location.search).has('state');

/** Exchanges the code in the address for an access token. @returns {Promise<string>} */
export async function finishOidc() {
  const reply = new URLSearchParams(location.search);
  const pending = JSON.parse(sessionStorage.getItem(PENDING) ?? '{}');
  sessionStorage.removeItem(PENDING);
  history.replaceState(null, '', `/${pending.hash ?? ''}`);
  if (reply.get('state') !== pending.state || (reply.get('iss') ?? pending.issuer) !== pending.issuer) {
    throw new Error('This sign-in was not started in this tab. Try again.');
  }
  const code = reply.get('code');
  if (!code) throw new Error(`The identity provider refused: ${reply.get('error_description') ?? reply.get('error')}`);
  const tokens = await askIssuer(pending.endpoint, {
    method: 'POST',
    body: new URLSearchParams({
      grant_type: 'authorization_code', code, client_id: pending.client_id, code_verifier: pending.verifier,
      redirect_uri: `${location.origin}/`,
    }),
  });
  return tokens.access_token;
}
