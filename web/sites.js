// Sites: names whose versions their owner publishes.
import { call, get, idempotencyKey, path } from './api.js';
import { confirmDialog, field, formDialog, toast } from './dialog.js';
import { h } from './dom.js';
import { filePicker } from './files.js';
import { capitalized, cidIn, commaList } from './format.js';
import { enqueueUploads } from './uploads.js';

/** @typedef {Schemas['Follow']} Follow @typedef {Schemas['Site']} Site */

/** @param {Follow} entry */
const announce = ({ site, versions: [newest] }) => toast(!newest || site?.version === newest.number
  ? `${site?.label} serves version ${site?.version ?? 'none'}.`
  : `${site?.label} switches to version ${newest.number} once that is pinned.`);

/** Without an entry, it makes a new site beside the listed ones. @param {Follow} [entry] @param {Follow[]} [listed] */
export function publish(entry, listed = []) {
  const site = entry?.site;
  const picker = filePicker();
  return formDialog({
    title: site ? `Update ${site.label}` : 'Publish a site',
    body: [
      !site && field('Name', 'label', { required: true, placeholder: 'docs', hint: 'Anyone can read a published site.' }),
      picker.element,
      field('CID', 'cid', { hint: 'Instead of a folder, a file or a CAR.' }),
      h('div', { class: 'pair' },
        field('Domains', 'domains', { value: site?.domains.map(({ name }) => name).join(', '), hint: 'Separated by commas.' }),
        field('Versions to keep', 'keep', { type: 'number', min: 1, max: 100, value: entry?.keep ?? 3, required: true })),
    ],
    submit: 'Publish',
    async run({ label = site?.label ?? '', cid, domains, keep }) {
      const [chosen] = picker.chosen();
      const sources = picker.chosen().length + Number(Boolean(cid));
      if (sources > 1 || (sources === 0 && !site)) throw new Error('Choose one folder or file, or enter a CID.');
      if (listed.some((other) => other.site?.label === label.toLowerCase())) throw new Error(`${label} exists. Update it instead.`);
      const settings = { keep: Number(keep), base: site?.serial ?? 0 };
      if (!chosen) {
        const body = { ...settings, domains: commaList(domains), cid: cid ? cidIn(cid, true) ?? cid : undefined };
        announce(await call('POST', path`/v1/sites/${label}`, { body }));
        return;
      }
      const format = chosen.parts[0].file && /\.car$/i.test(chosen.name) ? 'car' : 'unixfs';
      const query = { ...settings, base: String(settings.base), publish: label, format, domain: domains ? commaList(domains) : 'none' };
      await get('/v1/add/settings', undefined, query); // refuses bad settings while the form is still open
      enqueueUploads([chosen], () => query, { onDone: () => call('GET', path`/v1/follows/${label}`).then(announce, () => {}) });
    },
  });
}

/** @param {Follow} entry @param {Site} site */
export function rollBack({ versions: [newest] }, { label, serial }) {
  const options = { body: { base: serial }, headers: { 'Idempotency-Key': idempotencyKey() } };
  return confirmDialog('Roll back', `Remove version ${newest.number} of ${label}, and serve the one before it?`, 'Roll back',
    async () => announce(await call('POST', path`/v1/sites/${label}/rollback`, options)));
}

/** @param {Site} site */
export const exportKey = ({ label }) => confirmDialog('Export the key',
  `Keep a copy, so that ${label} can keep its address elsewhere. Anyone who has the key can change the site, and it cannot be revoked.`,
  'Export', async () => {
    const { key } = await call('POST', path`/v1/sites/${label}/key/export`);
    const href = URL.createObjectURL(new Blob([Uint8Array.from(key.match(/../g), (pair) => parseInt(String(pair), 16))]));
    h('a', { href, download: `${label}.key` }).click();
    URL.revokeObjectURL(href);
  });

/** The label and the addresses, with the DNS records that are missing. @param {Follow} entry @param {Site} site */
export function siteCell({ name: key }, site) {
  /** @param {string} href @param {string} text */
  const link = (href, text) => h('a', { href, target: '_blank', rel: 'noopener noreferrer' }, text);
  /** @param {string} domain */
  const howToVerify = (domain) => (domain.endsWith('.eth') ? [`Set the content hash of ${domain} to `, h('code', {}, `ipns://${key}`)] : [
    `Point ${domain} at ${site.gateway_host ?? 'the gateway'}, and set the TXT record of `, h('code', {}, `_dnslink.${domain}`), ' to ',
    h('code', {}, `dnslink=/ipns/${key}`)]);
  return [
    h('strong', {}, site.label),
    h('small', { class: 'line' }, link(site.url, site.url)),
    site.hidden_by && h('small', { class: 'line' },
      site.hidden_by === 'ban' ? 'An operator keeps this owner off the gateway.' : 'This version has opted out of the gateway.'),
    site.domains.map(({ name, url, verified, error }) => h('small', { class: 'line' },
      verified ? link(url, name) : [howToVerify(name), error ? `. ${capitalized(error)}.` : '.'])),
  ];
}
