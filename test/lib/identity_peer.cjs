// An OpenID Connect issuer (oidc-provider) and wallets (ethers) for tests.  Usage: identity_peer.cjs PORT
//
// Besides the issuer's own routes, POST /test/NAME with a JSON body calls one of `controls` below.
const crypto = require('node:crypto');
const http = require('node:http');

const url = `http://127.0.0.1:${process.argv[2]}`;
const KINDS = {
  RS256: ['rsa', { modulusLength: 2048 }],
  PS256: ['rsa', { modulusLength: 2048 }],
  RS384: ['rsa', { modulusLength: 2048 }],
  RS512: ['rsa', { modulusLength: 2048 }],
  ES384: ['ec', { namedCurve: 'P-384' }],
  ES256: ['ec', { namedCurve: 'P-256' }],
  ES256K: ['ec', { namedCurve: 'secp256k1' }],
  EdDSA: ['ed25519', {}],
};
const ISSUER_ALGS = ['RS256', 'PS256', 'ES256', 'EdDSA'];
const keys = new Map();
const state = { published: [...ISSUER_ALGS, 'enc'], claims: {}, alg: 'RS256', fetches: 0, mode: 'up', documents: {} };
let Provider, provider, handler;

// Keys are made on first use.  A name is an algorithm, optionally followed by "-" and anything.
function key(name) {
  if (!keys.has(name)) {
    const alg = name === 'enc' ? 'RS256' : name.split('-')[0];
    keys.set(name, { alg, ...crypto.generateKeyPairSync(...KINDS[alg]) });
  }
  return keys.get(name);
}

function privateJwk(kid) {
  const { alg, privateKey } = key(kid);
  const use = kid === 'enc' ? { use: 'enc', alg: 'RSA-OAEP' } : { use: 'sig', alg };
  return { ...privateKey.export({ format: 'jwk' }), kid, ...use };
}

function restart() {
  provider = new Provider(url, {
    jwks: { keys: state.published.map(privateJwk) },
    clients: [
      { client_id: 'service', client_secret: 'secret', grant_types: ['client_credentials'], redirect_uris: [],
        response_types: [], id_token_signed_response_alg: 'EdDSA' },
      { client_id: 'cli', token_endpoint_auth_method: 'none', redirect_uris: [], response_types: [],
        grant_types: ['urn:ietf:params:oauth:grant-type:device_code'], id_token_signed_response_alg: 'EdDSA' },
      ...(state.console ? [{ client_id: 'console', token_endpoint_auth_method: 'none', redirect_uris: [state.console],
                             id_token_signed_response_alg: 'EdDSA' }] : []),
    ],
    clientBasedCORS: (_, origin) => `${origin}/` === state.console,
    cookies: { keys: ['test'] },
    extraTokenClaims: () => state.claims,
    features: {
      clientCredentials: { enabled: true },
      encryption: { enabled: true },
      deviceFlow: { enabled: true },
      resourceIndicators: {
        defaultResource: () => 'urn:pinfold',
        useGrantedResource: () => true,
        getResourceServerInfo: () => ({ scope: 'pins', audience: 'pinfold', accessTokenFormat: 'jwt',
                                        jwt: { sign: { alg: state.alg } } }),
      },
    },
  });
  handler = provider.callback();
}

const controls = {
  set(changes) {
    Object.assign(state, changes);
    if (changes.published || changes.console) restart();
    return state;
  },
  sign({ name, text, alg = key(name).alg, der = false }) {
    const options = { key: key(name).privateKey, dsaEncoding: der ? 'der' : 'ieee-p1363' };
    if (alg === 'PS256') Object.assign(options, { padding: crypto.constants.RSA_PKCS1_PSS_PADDING, saltLength: 32 });
    return crypto.sign(alg === 'EdDSA' ? null : `sha${alg.slice(2, 5)}`, Buffer.from(text), options).toString('base64url');
  },
  public({ name }) {
    const { encodeBase58 } = require('ethers/utils');
    const { alg, publicKey } = key(name);
    const jwk = publicKey.export({ format: 'jwk' });
    const [x, y] = [jwk.x, jwk.y].map((part) => Buffer.from(part ?? '', 'base64url'));
    const codec = { EdDSA: [0xed, 1], ES256K: [0xe7, 1], ES256: [0x80, 0x24] }[alg] ?? [];
    const sign = y.length ? [2 + (y.at(-1) & 1)] : [];
    return { jwk, pem: publicKey.export({ format: 'pem', type: 'spki' }), base58: encodeBase58(x),
             did: `did:key:z${encodeBase58(Buffer.from([...codec, ...sign, ...x]))}` };
  },
  async wallet({ name, message = '' }) {
    const { Wallet } = require('ethers');
    const wallet = new Wallet(`0x${crypto.createHash('sha256').update(name).digest('hex')}`);
    return { address: wallet.address, signature: await wallet.signMessage(message) };
  },
  // What a user does in the browser during the device flow.
  async approve({ code, account }) {
    const device = await provider.DeviceCode.findByUserCode(code.replace('-', ''));
    const grant = new provider.Grant({ accountId: account, clientId: 'cli' });
    grant.addOIDCScope('openid');
    grant.addResourceScope('urn:pinfold', 'pins');
    Object.assign(device, { accountId: account, grantId: await grant.save(), scope: 'openid pins',
                            resource: 'urn:pinfold', authTime: Math.floor(Date.now() / 1000) });
    await device.save();
    return true;
  },
};

async function serve(request, response) {
  const [, area, name] = request.url.split('/');
  if (area === 'test') {
    const chunks = [];
    for await (const chunk of request) chunks.push(chunk);
    return response.end(JSON.stringify(await controls[name](JSON.parse(Buffer.concat(chunks)))));
  }
  if (area === 'dids') {
    response.statusCode = name in state.documents ? 200 : 404;
    return response.end(JSON.stringify({ didDocument: state.documents[name] }));
  }
  if (state.mode === 'down') return request.socket.destroy();
  if (state.mode === 'hanging') return undefined;
  state.fetches += area === 'jwks';
  return handler(request, response);
}

import(require.resolve('oidc-provider')).then((module) => {
  Provider = module.default;
  restart();
  http.createServer(serve).listen(Number(process.argv[2]), '127.0.0.1');
});
