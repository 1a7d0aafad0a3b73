// The queue of uploads.  It outlives pages, and sends one upload at a time.
import { ApiError, client, upload } from './api.js';
import { messageOf } from './dialog.js';
import { formOf, sizeOf } from './files.js';
import { announcePinChange } from './live.js';

/**
 * @typedef {object} Job
 * @property {number} id @property {import('./files.js').Upload} item @property {Query} query @property {string} owner
 * @property {(pin: Pin) => void} [onDone]
 * @property {'waiting' | 'running' | 'done' | 'failed'} state
 * @property {number} size @property {number} sent @property {number} startedAt
 * @property {AbortController} cancelled @property {string} [error]
 */

/** @type {Job[]} */
let jobs = [];
let nextId = 0;

/** Fires `change` when a job is added, dropped or enters another state. */
export const uploadEvents = new EventTarget();

export const uploadJobs = () => jobs;

export const unfinishedUploads = () => jobs.filter(({ state }) => state !== 'done');

/** @param {string} id */
export const isBeingReplaced = (id) => jobs.some(({ state, query }) => state === 'running' && query.replace === id);

/** The server may pin such an upload even if the request is aborted. @param {Job} job */
export const isSent = ({ state, sent, size }) => state === 'running' && sent === size;

/** A browser reports a file that has changed since it was chosen as a network failure. @param {Job} job @param {unknown} error */
async function failureOf(job, error) {
  if (!(error instanceof ApiError) || error.status !== 0) return messageOf(error);
  for (const { file, path } of job.item.parts) {
    const isReadable = await (file ?? new Blob()).slice(0, 1).arrayBuffer().then(() => true, () => false);
    if (!isReadable) return `${path.join('/')} has changed or moved. Choose it again.`;
  }
  return isSent(job) ? 'The reply was lost, so it may be pinned already. Look for it before you retry.' : messageOf(error);
}

/** @param {Job} job */
async function run(job) {
  const { item, query, owner, cancelled: { signal } } = job;
  Object.assign(job, { state: 'running', sent: 0, startedAt: performance.now() });
  try {
    const pin = await upload(formOf(item.parts), { query, owner, signal }, (share) => {
      job.sent = Math.round(share * job.size);
    });
    job.state = 'done';
    job.onDone?.(pin);
    announcePinChange();
  } catch (error) {
    job.error = await failureOf(job, error);
    job.state = 'failed';
  }
  advance();
}

function advance() {
  const next = !jobs.some(({ state }) => state === 'running') && jobs.find(({ state }) => state === 'waiting');
  if (next) run(next);
  uploadEvents.dispatchEvent(new Event('change'));
}

/**
 * The owner is fixed now, because the user may switch to another before an upload starts.
 * @param {import('./files.js').Upload[]} items @param {(name: string) => Query} queryOf
 * @param {{owner?: string, onDone?: (pin: Pin) => void}} [options]
 */
export function enqueueUploads(items, queryOf, { owner = client.owner, onDone } = {}) {
  if (unfinishedUploads().length === 0) jobs = [];
  for (const item of items) {
    jobs.push({
      item, owner, onDone, query: queryOf(item.name), state: 'waiting', size: sizeOf(item.parts), sent: 0, startedAt: 0,
      id: nextId++, cancelled: new AbortController(),
    });
  }
  advance();
}

/** @param {Job[]} failed */
export function retryUploads(failed) {
  for (const job of failed) job.state = 'waiting';
  advance();
}

/** Cancels uploads and forgets them. @param {Job[]} [dropped] */
export function dropUploads(dropped = jobs) {
  for (const job of dropped) job.cancelled.abort();
  jobs = jobs.filter(({ cancelled }) => !cancelled.signal.aborted);
  advance();
}
