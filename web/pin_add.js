// The dialog that adds pins from CIDs or from files.
import { request, upload } from './api.js';
import { field, formDialog, labelled, messageOf, toast } from './dialog.js';
import { h, update } from './dom.js';
import { bytes, commaList, count, plural } from './format.js';
import { parseReplicas, replicasField } from './pin_actions.js';
import { progress } from './widgets.js';

// A browser reads no reply while it sends, so the results of a batch must fit the server's buffer.
const BATCH_LINES = 100;
const ERRORS_SHOWN = 3;

/**
 * Pins each line, and leaves in the text area those that were refused or not sent.
 * @param {HTMLTextAreaElement} area @param {Record<string, string>} values
 * @param {(text: string, share: number) => void} report @param {AbortSignal} signal
 * @param {Map<string, string>} keys The idempotency key of each request, so that a retry adds nothing twice.
 */
async function pinLines(area, { replicas, ttl, tags }, report, signal, keys) {
  const lines = [...new Set(area.value.split('\n').map((line) => line.trim()).filter(Boolean))];
  const common = { replicas: parseReplicas(replicas), ttl: ttl || undefined, tags: commaList(tags) };
  /** @type {{line: string, why?: string}[]} */
  const refused = [];
  let sent = 0;
  try {
    for (; sent < lines.length; sent += BATCH_LINES) {
      report(`Pinning ${count(sent)} of ${count(lines.length)}`, sent / lines.length);
      const batch = lines.slice(sent, sent + BATCH_LINES);
      const body = batch.map((line) => {
        const [, cid, name] = /^(?:ipfs:\/\/|\/ipfs\/)?([^\s,]*)[\s,]*(.*)$/s.exec(line) ?? [];
        const asked = line + JSON.stringify(common);
        if (!keys.has(asked)) keys.set(asked, crypto.getRandomValues(new Uint32Array(4)).join('-'));
        return `${JSON.stringify({ cid, name: name || undefined, ...common, key: keys.get(asked) })}\n`;
      }).join('');
      const reply = await request('POST', '/v1/bulk/create', { body, signal, headers: { 'Content-Type': 'application/x-ndjson' } });
      for (const text of (await reply.text()).split('\n').filter(Boolean)) {
        /** @type {Schemas['BulkResult']} */
        const { line, error } = JSON.parse(text);
        if (error) refused.push({ line: batch[line - 1], why: error.detail ?? error.code });
      }
    }
  } finally {
    area.value = [...refused.map(({ line }) => line), ...lines.slice(sent)].join('\n');
  }
  if (refused.length > 0) {
    const reasons = [...new Set(refused.map(({ why }) => why))].slice(0, ERRORS_SHOWN).join('\n');
    const added = plural(lines.length - refused.length, 'pin');
    throw new Error(`${added} added. The ${plural(refused.length, 'line')} left above failed:\n${reasons}`);
  }
  return lines.length;
}

/** @param {File[]} [dropped] */
export function addPins(dropped = []) {
  let files = dropped;
  /** @type {Map<string, string>} */
  const keys = new Map();
  const area = h('textarea', { rows: 4, spellcheck: 'false', placeholder: 'bafybei… optional name' });
  const picker = h('input', { type: 'file', multiple: true, class: 'unseen' });
  const chosen = h('small');
  const zone = h('label', { class: 'drop-zone' }, picker, h('span', {}, 'Drop files here, or choose files'), chosen);
  const status = h('div', { class: 'gauge' });
  /** @param {string} text @param {number} share */
  const report = (text, share) => update(status, h('span', {}, text), progress('Progress', share));
  /** @param {Iterable<File>} list */
  const choose = (list) => {
    files = [...list];
    update(chosen, files.map((file) => `${file.name} (${bytes(file.size)})`).join(', '));
  };
  choose(files);
  picker.onchange = () => choose(picker.files ?? []);
  zone.ondrop = (event) => choose(event.dataTransfer?.files ?? []);

  return formDialog({
    title: 'Add pins',
    body: [
      labelled('CIDs', area, 'One per line, optionally followed by a name.'), zone,
      h('div', { class: 'pair' }, replicasField(), field('Keep for', 'ttl', { hint: 'Such as 12h or 30d.' })),
      field('Tags', 'tags', { hint: 'Separated by commas. Empty fields use the owner’s defaults.' }), status,
    ],
    submit: 'Add',
    async run(values, signal) {
      if (files.length === 0 && !area.value.trim()) throw new Error('Enter a CID or choose a file.');
      try {
        let added = await pinLines(area, values, report, signal, keys);
        for (const file of [...files]) {
          const query = { name: file.name, replicas: values.replicas, ttl: values.ttl, tag: commaList(values.tags) };
          await file.slice(0, 1).arrayBuffer().catch(() => {
            throw new Error(`${file.name} cannot be read. To upload a folder, use pinfold add.`);
          });
          await upload(file, query, (share) => report(`Uploading ${file.name}`, share), signal).catch((error) => {
            throw new Error(`Upload of ${file.name} failed. ${messageOf(error)}`);
          });
          choose(files.slice(1));
          added++;
        }
        toast(`${plural(added, 'pin')} added.`);
      } finally {
        update(status);
      }
    },
  });
}
