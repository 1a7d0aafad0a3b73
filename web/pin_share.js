// Downloading a pin's content, and copying its link.
import { callPin } from './api.js';
import { copyText } from './widgets.js';

/** A folder is a tar, and what is neither that nor a file is a CAR. @param {Pin} pin @param {string} [path] @param {string} [ttl] */
async function downloadLink(pin, path, ttl) {
  const { type } = await callPin('GET', pin, '/stat', { query: { path } });
  const format = pin.mode === 'direct' ? 'raw' : type === 'file' ? undefined : type === 'directory' ? 'tar' : 'car';
  return location.origin + (await callPin('POST', pin, '/links', { body: { path, format, ttl } })).path;
}

/** @param {Pin} pin @param {string} [path] */
export const download = async (pin, path) => location.assign(await downloadLink(pin, path));

/** @param {Pin} pin */
export const copyLink = async (pin) => (pin.url ? copyText(pin.url, 'Gateway link copied.')
  : copyText(await downloadLink(pin, undefined, '1h'), 'Download link copied. It works for up to an hour, without a key.'));
