// The dialog that adds pins from a list, from files or from folders.
import { ApiError, call, idempotencyKey, postLines } from './api.js';
import { field, formDialog, labelled, toast } from './dialog.js';
import { h, update } from './dom.js';
import { filePicker } from './files.js';
import { abbreviated, commaList, count, plural, shown, replicaRange } from './format.js';
import { announcePinChange } from './live.js';
import { parseReplicas, replicasField } from './pin_actions.js';
import { expiryFields, expiryOf } from './pin_expiry.js';
import { GATEWAY_KEY, readGateway, visibilityField } from './pin_visibility.js';
import { enqueueUploads } from './uploads.js';
import { notice, progress, someOf, table } from './widgets.js';

/** @typedef {Schemas['ParsedList']} List */

// A browser reads no reply while it sends, so the results of a batch must fit the server's buffer.
const BATCH_LINES = 100;
const ENTRIES_SHOWN = 5;

/** Has the server read the list, and drops exact repeats. @param {string} text @param {AbortSignal} signal */
async function readList(text, signal) {
  /** @type {List} */
  const list = await call('POST', '/v1/bulk/parse', { body: text, signal, headers: { 'Content-Type': 'text/plain' } }).catch((error) => {
    if (!(error instanceof ApiError && error.status === 413)) throw error;
    throw new Error('The list is too long for the console. Split it, or use pinfold pin add -.');
  });
  /** @type {Set<string>} */
  const seen = new Set();
  const entries = list.entries.filter(({ pin }) => !seen.has(JSON.stringify(pin)) && seen.add(JSON.stringify(pin)));
  return { ...list, entries, repeats: list.entries.length - entries.length };
}

/** @param {List & {repeats: number}} list */
const understood = ({ entries, refused, notes, repeats }) => h('section', { class: 'stack', 'aria-label': 'Review' },
  h('strong', { role: 'status' }, `${plural(entries.length, 'pin')} found`),
  entries.length > 0 && table(entries.slice(0, ENTRIES_SHOWN), [
    ['CID', ({ pin }) => h('code', {}, abbreviated(String(pin.cid)))],
    ['Name', ({ pin }) => shown(String(pin.name ?? ''), '–')],
    ['Also sets', ({ pin }) => Object.keys(pin).filter((key) => !['cid', 'name'].includes(key)).join(', ') || '–']]),
  entries.length > ENTRIES_SHOWN && h('small', {}, `And ${count(entries.length - ENTRIES_SHOWN)} more.`),
  refused.length > 0 && notice(`${plural(refused.length, 'line')} cannot be read and will be skipped:\n${
    someOf(refused.map(({ line, detail }) => `Line ${line}: ${detail}`), '\n')}`),
  repeats > 0 && h('small', {}, `${plural(repeats, 'repeated entry is', 'repeated entries are')} left out.`),
  notes.map((note) => h('small', {}, `Note: ${note.detail} (${plural(note.count, 'entry', 'entries')}, from line ${note.line}).`)));

/** An entry is public only if both it and the form allow that. @param {Record<string, unknown>} pin @param {string} setting */
function withGateway(pin, setting) {
  const { [GATEWAY_KEY]: own = pin.gateway, ...meta } = /** @type {Record<string, string>} */ (pin.meta ?? {});
  return !setting || own === 'off' ? pin : { ...pin, meta, gateway: setting };
}

/** Pins lists.  It remembers what it has sent, so that a retry or a corrected list adds nothing twice. */
function listPinner() {
  /** @type {Map<string, string>} */
  const keys = new Map();
  /** @type {Set<string>} */
  const done = new Set();

  /** @param {List['entries'][number]['pin']} pin @param {Record<string, string>} values */
  function requestOf(pin, values) {
    const expiry = 'expires' in pin || 'ttl' in pin ? {} : expiryOf(values);
    const entry = withGateway(pin, values.gateway);
    const request = { replicas: parseReplicas(values.replicas), tags: commaList(values.tags), ...expiry, ...entry };
    const text = JSON.stringify(request);
    if (!keys.has(text)) keys.set(text, idempotencyKey());
    return { key: keys.get(text), ...request };
  }

  /**
   * @param {List} list @param {Record<string, string>} values
   * @param {(text: string, share: number) => void} report @param {AbortSignal} signal
   */
  return async (list, values, report, signal) => {
    const entries = list.entries.filter(({ pin }) => !done.has(JSON.stringify(pin)));
    /** @type {string[]} */
    const failures = [];
    for (let sent = 0; sent < entries.length; sent += BATCH_LINES) {
      report(`Pinning ${count(sent)} of ${count(entries.length)}`, sent / entries.length);
      const batch = entries.slice(sent, sent + BATCH_LINES);
      const results = await postLines('/v1/bulk/create?reuse=true', batch.map(({ pin }) => requestOf(pin, values)), signal);
      batch.forEach(({ line, pin }, i) => {
        const error = results[i] ? results[i].error : { code: 'The server did not answer.', detail: undefined };
        if (error) failures.push(`Line ${line}, ${abbreviated(String(pin.cid))}: ${error.detail ?? error.code}`);
        else done.add(JSON.stringify(pin));
      });
    }
    if (failures.length > 0) {
      throw new Error(`${plural(done.size, 'pin')} added, and ${count(failures.length)} failed:\n${someOf(failures, '\n')}`);
    }
    return done.size;
  };
}

/** @param {import('./files.js').Upload[]} [dropped] */
export async function addPins(dropped) {
  const [gateway, { defaults }] = await Promise.all([readGateway(), call('GET', '/v1/usage')]);
  const visibility = visibilityField(gateway);
  const copies = replicasField();
  if (defaults) copies.querySelector('input')?.setAttribute('placeholder', `${replicaRange(defaults.replicas)} (default)`);
  const area = h('textarea', { rows: 2, spellcheck: 'false', placeholder: 'bafybei… optional name' });
  const picker = filePicker(dropped);
  const review = h('div');
  const status = h('div', { class: 'gauge' });
  /** @param {string} text @param {number} share */
  const report = (text, share) => update(status, h('span', {}, text), progress('Progress', share));
  const submit = h('span', {}, 'Add');
  const pinList = listPinner();
  /** The list that the user has seen. @type {List | undefined} */
  let reviewed;

  area.oninput = () => {
    reviewed = undefined;
    update(review);
    update(submit, area.value.trim() ? 'Review' : 'Add');
  };
  return formDialog({
    title: 'Add pins',
    body: [
      picker.element,
      labelled('CIDs', area, 'CIDs or links, or one on each line with a name after it; or CSV, JSON or the output of ipfs pin ls.'),
      visibility.element,
      h('div', { class: 'pair' }, copies, expiryFields('', undefined, defaults?.ttl)),
      field('Tags', 'tags', { hint: 'Separated by commas.' }), review, status,
    ],
    submit,
    async run(fields, signal) {
      /** @type {Record<string, string>} */
      const values = { ...fields, gateway: visibility.setting() ?? '' };
      const text = area.value;
      if (text.trim() && !reviewed) {
        const list = await readList(text, signal);
        if (text !== area.value) return false;
        reviewed = list;
        update(review, understood(list));
        update(submit, 'Add');
        review.scrollIntoView();
        return false;
      }
      if (picker.chosen().length === 0 && !reviewed?.entries.length) throw new Error('Enter a CID or choose a file.');
      try {
        if (reviewed) toast(`${plural(await pinList(reviewed, values, report, signal), 'pin')} added.`);
      } catch (error) {
        if (signal.aborted) toast('Cancelled. Pins that were already added stay.');
        throw error;
      } finally {
        update(status);
        if (reviewed) announcePinChange();
      }
      enqueueUploads(picker.chosen(), (name) =>
        ({ name, replicas: values.replicas, ...expiryOf(values), tag: commaList(values.tags), gateway: values.gateway }));
    },
  });
}
