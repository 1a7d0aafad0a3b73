// An owner's use of its quotas, and its debt.  The overview of a tenant and the usage page both show them.
import { ApiError, call, get } from './api.js';
import { messageOf } from './dialog.js';
import { h } from './dom.js';
import { bytes, count, pinTotal } from './format.js';
import { can } from './session.js';
import { notice, progress, stat } from './widgets.js';

const NEARLY_FULL = 0.9;
/** @type {Record<string, string>} */
const DEBT_EFFECTS = {
  restricted: 'New pins are refused until it is paid.',
  dry_run: 'New pins are refused until it is paid.',
  unpinning: 'Pins are being removed until it is paid.',
};

/** @param {AbortSignal} signal */
export async function debtNotice(signal) {
  const { debt_stage: stage, removal_date: date } = await call('GET', '/v1/account', { signal });
  if (stage === 'none') return null;
  const removal = date && stage !== 'unpinning' ? ` All pins will be removed on ${date}.` : '';
  return notice(`An invoice is past due. ${DEBT_EFFECTS[stage] ?? ''}${removal}`, stage === 'notice' ? 'warn' : 'bad');
}

/**
 * @param {string} label @param {number} used @param {number | undefined} limit
 * @param {(n: number) => string} show @param {string} [limitName]
 */
const limitTile = (label, used, limit, show, limitName = 'Quota') => stat(label, show(used), limit
  ? h('span', { class: used >= limit * NEARLY_FULL ? 'gauge warn' : 'gauge' },
    `${limitName}: ${show(limit)}`, progress(`${label}, of the ${limitName.toLowerCase()}`, used, limit))
  : `No ${limitName.toLowerCase()}`);

/** @typedef {{label: string, tile: (draft: Invoice) => Promise<[value: string, note: Child]>}} Cost */

/** @param {Cost} cost @param {AbortSignal} signal */
async function costTile({ label, tile }, signal) {
  if (!(await call('GET', '/v1/account', { signal })).price) return stat(label, '–', 'No price applies to this owner.');
  try {
    return stat(label, ...await tile(await call('GET', '/v1/invoices/preview', { signal })));
  } catch (error) {
    if (error instanceof ApiError && error.status === 400) return stat(label, '–', messageOf(error));
    throw error;
  }
}

/** @param {AbortSignal} signal @param {Cost} cost What to make of the draft of the next invoice. */
export async function usageTiles(signal, cost) {
  /** @type {[Schemas['Usage'], Traffic, Child]} */
  const [usage, traffic, money] = await Promise.all([
    get('/v1/usage', signal), call('GET', '/v1/usage/traffic', { signal }), can('billing:read') && costTile(cost, signal)]);
  return h('div', { class: 'tiles' },
    limitTile('Stored', usage.bytes, usage.max_bytes, bytes),
    limitTile('Pins', pinTotal(usage.pins), usage.max_pins, count),
    limitTile('Traffic this month', traffic.total, traffic.max_traffic, bytes, 'Cap'),
    money);
}
