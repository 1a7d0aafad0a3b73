// The client of /v1.  The session is an HttpOnly cookie, which counts only with the Pinfold-Console header.

const RATE_LIMIT_RETRIES = 5;

export class ApiError extends Error {
  /** @param {number} status @param {string} body */
  constructor(status, body) {
    /** @type {Partial<Schemas['Problem']>} */
    let problem = {};
    try {
      problem = JSON.parse(body);
    } catch {
      // A proxy's error page is not JSON.
    }
    super(problem.detail || problem.title ||
      (status ? `The server answered with status ${status}.` : 'The server cannot be reached.'));
    this.status = status;
    this.code = problem.code;
    this.subcode = problem.subcode;
  }
}

/** Set by the application. */
export const client = {
  /** The owner to act for; empty for the caller's own. */
  owner: '',
  /** Resolves to true once a request can be repeated in a new session. @type {(sentAt: number) => Promise<boolean>} */
  onSessionEnded: async () => false,
  /** While the user signs in again, resolves to whether the page continues. @type {Promise<boolean> | undefined} */
  renewal: undefined,
  /** Resolves to true after the user has shown a second factor. */
  onStepUp: async () => false,
};

/** Leaves out empty values outside a list, and repeats the name for a list. @param {string} path @param {Query} [query] */
export function withQuery(path, query = {}) {
  const text = Object.entries(query).flatMap(([name, values]) =>
    (Array.isArray(values) ? values : [values].filter(Boolean)).map((value) => `${name}=${encodeURIComponent(String(value))}`)).join('&');
  return text ? `${path}?${text}` : path;
}

/** @param {string} owner @returns {Record<string, string>} */
const baseHeaders = (owner) => ({ 'Pinfold-Console': '1', ...(owner && { 'Pinfold-Owner': owner }) });

/**
 * @typedef {object} Options
 * @property {Query} [query]
 * @property {unknown} [body] Sent as JSON, or unchanged if it is a string.
 * @property {Record<string, string>} [headers]
 * @property {AbortSignal} [signal]
 * @property {string} [owner] Overrides `client.owner`.
 * @property {boolean} [signingIn] A 401 is for the caller to handle.
 */

/** Lets the user resolve a 401, and returns whether to repeat the request. @param {ApiError} error @param {number} sentAt */
async function reauthenticated({ status, code }, sentAt) {
  if (status !== 401) return false;
  return code === 'step_up_required' ? client.onStepUp() : client.onSessionEnded(sentAt);
}

/** @param {string} method @param {string} path @param {Options} options @returns {Promise<Response>} */
export async function request(method, path, options) {
  const { body, signal, signingIn, query } = options;
  const owner = signingIn || query?.all_owners ? '' : options.owner ?? client.owner;
  const waits = client.renewal && !signingIn && !path.startsWith('/v1/auth/'); // the next session may be another user's
  if (waits && !await client.renewal) throw new ApiError(401, '{}');
  const sentAt = performance.now();
  const response = await fetch(withQuery(path, query), {
    method,
    signal,
    cache: 'no-store',
    body: typeof body === 'object' ? JSON.stringify(body) : /** @type {string | undefined} */ (body),
    headers: { ...baseHeaders(owner), ...(body ? { 'Content-Type': 'application/json' } : {}), ...options.headers },
  }).catch(() => {
    throw new ApiError(0, '{}');
  });
  if (response.ok) return response;
  const error = new ApiError(response.status, await response.text());
  if (!signingIn && await reauthenticated(error, sentAt)) return request(method, path, options);
  throw error;
}

/** @param {string} method @param {string} path @param {Options} [options] @returns {Promise<any>} */
export async function call(method, path, options = {}) {
  const text = await (await request(method, path, options)).text();
  return text ? JSON.parse(text) : undefined;
}

/**
 * The first element of an HTML fragment that the server renders.  Only XMLHttpRequest parses one without a Trusted Types policy.
 * @param {string} path @param {string} [owner] @returns {Promise<Element>}
 */
export const fragment = (path, owner = client.owner) => new Promise((resolve, reject) => {
  const xhr = new XMLHttpRequest();
  xhr.open('GET', path);
  xhr.responseType = 'document';
  for (const [name, value] of Object.entries(baseHeaders(owner))) xhr.setRequestHeader(name, value);
  xhr.onloadend = () => {
    const element = xhr.status === 200 && xhr.responseXML?.body.firstElementChild;
    if (element) resolve(document.importNode(element, true));
    else reject(new ApiError(xhr.status, '{}'));
  };
  xhr.send();
});

/**
 * @template {keyof import('./openapi.d.ts').paths} P
 * @param {P} path @param {AbortSignal} [signal] @param {Query} [query] @returns {Promise<Reply<P>>}
 */
export const get = (path, signal, query) => call('GET', path, { signal, query });

/** A template tag that escapes the values in a path. @param {TemplateStringsArray} parts @param {string[]} values */
export const path = (parts, ...values) => String.raw(parts, ...values.map(encodeURIComponent));

/**
 * Calls a route of one pin, for its owner if the pin names one.
 * @param {string} method @param {{id: string, owner?: string}} pin @param {string} [route] @param {Options} [options]
 */
export const callPin = (method, { id, owner }, route = '', options = {}) =>
  call(method, path`/v1/pins/${id}` + route, { ...options, owner });

/** A refusal by the rate limit has changed nothing, so the call is repeated. @template T @param {() => Promise<T>} action */
export async function withinRateLimit(action) {
  for (let retries = 0; ; retries++) {
    try {
      return await action();
    } catch (error) {
      if (!(error instanceof ApiError && error.status === 429) || retries === RATE_LIMIT_RETRIES) throw error;
      await new Promise((resolve) => setTimeout(resolve, 1000));
    }
  }
}

/** The pages of a list of pins, to its end. @param {string} route @param {Options} options @returns {AsyncGenerator<any[]>} */
export async function* pinPages(route, options) {
  /** @type {string | undefined} */
  let cursor;
  do {
    const query = { ...options.query, limit: 1000, cursor };
    const page = await withinRateLimit(() => call('GET', route, { ...options, query }));
    cursor = page.next;
    yield page.pins;
  } while (cursor);
}

/** crypto.randomUUID() would need https. */
export const idempotencyKey = () => crypto.getRandomValues(new Uint32Array(4)).join('-');

/** The objects of a reply with one per line, as they arrive.  Leaving the loop ends the request. @param {Response} response */
export async function* jsonLines({ body }) {
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  try {
    for (let piece = await reader?.read(); piece?.value; piece = await reader?.read()) {
      const lines = (rest + piece.value).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines.filter(Boolean)) yield JSON.parse(line);
    }
  } finally {
    reader?.cancel().catch(() => {});
  }
}

/** A bulk call, which has one result for each line. @param {string} route @param {object[]} lines @param {AbortSignal} signal */
export async function postLines(route, lines, signal) {
  const body = lines.map((line) => `${JSON.stringify(line)}\n`).join('');
  /** @type {Schemas['BulkResult'][]} */
  const results = [];
  const response = await request('POST', route, { body, signal, headers: { 'Content-Type': 'application/x-ndjson' } });
  for await (const result of jsonLines(response)) results.push(result);
  return results;
}

/**
 * Uploads a file or a folder and pins it.  Unlike fetch, XMLHttpRequest reports upload progress.
 * @param {FormData} form @param {{query: Query, signal: AbortSignal, owner: string}} options @param {(share: number) => void} onProgress
 * @returns {Promise<Pin>}
 */
export async function upload(form, options, onProgress) {
  const { query, signal, owner } = options;
  const sentAt = performance.now();
  const xhr = new XMLHttpRequest();
  signal.throwIfAborted();
  signal.addEventListener('abort', () => xhr.abort());
  xhr.open('POST', withQuery('/v1/add', query));
  for (const [name, value] of Object.entries(baseHeaders(owner))) xhr.setRequestHeader(name, value);
  xhr.upload.onprogress = (event) => onProgress(event.loaded / event.total);
  await new Promise((resolve) => {
    xhr.onloadend = resolve;
    xhr.send(form);
  });
  if (xhr.status >= 200 && xhr.status < 300) return JSON.parse(xhr.responseText);
  const error = new ApiError(xhr.status, xhr.responseText);
  if (await reauthenticated(error, sentAt)) return upload(form, options, onProgress);
  throw error;
}
