// Removing pins, and undoing that.
import { ApiError, call, callPin, client, pinPages, withinRateLimit } from './api.js';
import { confirmDialog, toast } from './dialog.js';
import { count, pinName, plural } from './format.js';
import { announcePinChange } from './live.js';
import { button, someOf } from './widgets.js';

/** @typedef {Schemas['RemovedPin']} Removed */

const RESTORE_BATCH = 200;
const RECENT_MS = 3600000;

/** With owner.keep_removed at 0s, the server records no removals and refuses to list them. */
export const isUndoable = () => call('GET', '/v1/removed', { query: { limit: 1 } }).then(() => true, (error) => {
  if (error instanceof ApiError && error.status === 409) return false;
  throw error;
});

/** @param {boolean} undoable */
export const removalOutlook = (undoable) =>
  (undoable ? 'You can undo this, but after a garbage collection the content must come from elsewhere.' : 'This cannot be undone.');

/**
 * @param {Removed[]} records @param {string} owner @param {import('./pin_expiry.js').Expiry} [expiry]
 * @returns {Promise<string[]>} The refusals.
 */
export async function restore(records, owner, expiry) {
  const failures = [];
  for (let done = 0; done < records.length; done += RESTORE_BATCH) {
    const batch = records.slice(done, done + RESTORE_BATCH);
    const body = { refs: batch.map(({ ref }) => ref), ...expiry };
    const { results } = await withinRateLimit(() => call('POST', '/v1/removed/restore', { owner, body }));
    failures.push(...batch.flatMap((pin, i) => (results[i].result === 'refused' ? [`${pinName(pin)}: ${results[i].detail}`] : [])));
  }
  announcePinChange();
  return failures;
}

/** Recent records are searched first, and all of them only if this browser's clock is off. @param {Pin[]} pins @param {string} owner */
async function recordsOf(pins, owner) {
  const ids = new Set(pins.map(({ id }) => id));
  /** @type {Removed[]} */
  const records = [];
  for (const since of [new Date(Date.now() - RECENT_MS).toISOString(), undefined]) {
    for await (const page of pinPages('/v1/removed', { owner, query: { since } })) {
      records.push(...page.filter(({ id }) => ids.delete(id)));
      if (ids.size === 0) return records;
    }
  }
  return records;
}

/** @param {Pin[]} pins @param {string} listOwner The owner of those that name none. */
async function undo(pins, listOwner) {
  /** @type {string[][]} */
  const refusals = [];
  toast(`Restoring ${plural(pins.length, 'pin')}…`);
  for (const [owner, owned] of Map.groupBy(pins, (pin) => pin.owner ?? listOwner)) {
    const records = await recordsOf(owned, owner);
    const found = new Set(records.map(({ id }) => id));
    refusals.push(owned.filter(({ id }) => !found.has(id)).map((pin) => `${pinName(pin)}: Its removal is not recorded.`));
    refusals.push(await restore(records.sort((a, b) => (a.id < b.id ? -1 : 1)), owner)); // keeps their order in the list
  }
  const failures = refusals.flat();
  const summary = `${plural(pins.length - failures.length, 'pin')} restored`;
  if (failures.length > 0) throw new Error(`${summary}, and ${count(failures.length)} failed:\n${someOf(failures, '\n')}`);
  toast(`${summary}.`);
}

/** @param {Pin[]} pins */
export function undoButton(pins) {
  const { owner } = client;
  return button('Undo', () => undo(pins, owner));
}

/** @param {Pin} pin */
export async function remove(pin) {
  const undoable = await isUndoable();
  const text = `Remove ${pinName(pin)}? Its content is unpinned unless another pin needs it. ${removalOutlook(undoable)}`;
  return confirmDialog('Remove pin', text, 'Remove', async () => {
    await callPin('DELETE', pin);
    toast(`Pin removed: ${pinName(pin)}.`, 'good', undoable ? undoButton([pin]) : undefined);
  });
}
