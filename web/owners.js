// The owners of the service, and the quota and price of one.
import { call, get, path } from './api.js';
import { choice, confirmDialog, field, formDialog, messageOf, toast } from './dialog.js';
import { h } from './dom.js';
import { bytes, count, GIB, pinTotal, replicaRange } from './format.js';
import { pagedPanel, panel } from './live.js';
import { priceChoices } from './prices.js';
import { actFor, can, isSeller } from './session.js';
import { badge, button, card, empty, facts, pageHeader, table } from './widgets.js';

/** @typedef {Schemas['Owner']} Owner */

/** @param {string} name */
const ownerAddress = (name) => path`#/owners/${name}`;

/** @param {string} name @param {AbortSignal} [signal] @returns {Promise<Owner>} */
const readOwner = (name, signal) => call('GET', path`/v1/owners/${name}`, { signal });

/** @param {number} used @param {number | undefined} limit @param {(n: number) => string} show */
const ofLimit = (used, limit, show) => (limit ? `${show(used)} of ${show(limit)}` : show(used));

/** @param {Owner} [owner] */
const quotaValues = (owner) =>
  ({ pins: owner ? String(owner.max_pins ?? 0) : '', size: owner ? String((owner.max_bytes ?? 0) / GIB) : '' });

/** @param {Owner} [owner] */
const quotaFields = (owner) => [h('div', { class: 'pair' },
  field('Pin limit', 'pins', { type: 'number', min: 0, value: quotaValues(owner).pins }),
  field('Size limit in GiB', 'size', { type: 'number', min: 0, step: 'any', value: quotaValues(owner).size })),
h('small', {}, '0 means unlimited, and an empty field the server’s default.')];

/**
 * An unchanged limit is left out, so that it keeps following the server's default.
 * @param {Record<string, string>} values @param {Owner} [owner]
 */
const quotaChange = ({ pins, size }, owner) => ({
  ...(pins !== quotaValues(owner).pins && { max_pins: pins ? Number(pins) : null }),
  ...(size !== quotaValues(owner).size && { max_bytes: size ? Math.ceil(Number(size) * GIB) : null }),
});

/** @param {string} text */
const paragraph = (text) => h('p', {}, text);

/** @param {string} owner @param {string} price @param {string} [effective] */
async function assignPrice(owner, price, effective) {
  const reply = await call('POST', path`/v1/prices/${price}/assign`, { owner, query: { effective } });
  const { warnings = [] } = reply;
  if (warnings.length > 0) await formDialog({ title: 'Price assigned', body: warnings.map(paragraph), submit: 'OK', run: async () => {} });
  return reply;
}

async function create() {
  const prices = await priceChoices();
  let made = '';
  await formDialog({
    title: 'Create owner',
    body: [field('Name', 'name',
      { required: true, pattern: '(?!\\.\\.?$)[!-~]+', maxlength: 128, hint: 'Printable ASCII without spaces.' }),
      quotaFields(), Object.keys(prices).length > 0 && choice('Price', 'price', { '': 'The default', ...prices })],
    submit: 'Create',
    async run({ name, price, ...quota }) {
      if (name !== made && !(await readOwner(name)).unused) throw new Error(`Owner ${name} already exists.`);
      await call('PATCH', path`/v1/owners/${name}`, { body: quotaChange(quota) });
      made = name;
      if (!price) return;
      await assignPrice(name, price).catch((error) => {
        throw new Error(`The owner was created, but did not get the price. ${messageOf(error)}`);
      });
    },
  });
  if (made) location.assign(ownerAddress(made));
}

/** @param {string} name */
async function editQuota(name) {
  const owner = await readOwner(name);
  return formDialog({
    title: 'Change quota',
    body: quotaFields(owner),
    submit: 'Save',
    async run(values) {
      await call('PATCH', path`/v1/owners/${name}`, { body: quotaChange(values, owner) });
      toast('Quota saved.');
    },
  });
}

/** @param {string} name @param {string} [current] */
async function editPrice(name, current) {
  const prices = await priceChoices();
  if (Object.keys(prices).length === 0) throw new Error('There is no price yet. Add one under Billing.');
  return formDialog({
    title: 'Change price',
    body: [choice('Price', 'price', prices, current), field('From', 'effective', { type: 'date', hint: 'Empty for today.' })],
    submit: 'Save',
    async run({ price, effective }) {
      toast(`The price applies from ${(await assignPrice(name, price, effective)).effective}.`);
    },
  });
}

/** @param {string} name */
const close = (name) => confirmDialog('Close owner',
  `Close ${name}? Its keys, members, policy, followed names and webhooks are removed, and its charges end today. ` +
  'It must have no pins and no open invoices.',
  'Close owner', async () => {
    const { result } = await call('DELETE', path`/v1/owners/${name}`);
    toast(result === 'closed' ? 'Owner closed. It stays listed for its invoices and usage.' : 'Owner removed.');
  });

/** @param {Visit} visit */
export function ownerPage({ arg, signal }) {
  const name = decodeURIComponent(arg);
  /** @type {Panel} */
  const view = panel(signal, async () => {
    const owner = await readOwner(name, signal);
    if (owner.unused) return [pageHeader(name), empty('There is no owner of this name.')];
    /** @type {[Schemas['Usage'], false | {price?: string, status: string, balances: {owed: string, currency: string}[]}]} */
    const [usage, account] = await Promise.all([call('GET', '/v1/usage', { signal, owner: name }),
      isSeller() && call('GET', '/v1/account', { signal, owner: name })]);
    return [
      pageHeader([name, owner.disabled && [' ', badge('disabled')]], undefined, [
        button('Switch to this owner', async () => {
          await actFor(name);
          location.assign(can('pins:read') ? '#/pins' : '#/usage');
        }),
        can('owners:write') && button('Close owner', async () => await close(name) && location.assign('#/owners'), { class: 'caution' })]),
      card('Quota', facts({
        Pins: count(pinTotal(usage.pins)), 'Pin limit': owner.max_pins ? count(owner.max_pins) : 'Unlimited',
        Stored: bytes(usage.bytes), 'Size limit': owner.max_bytes ? bytes(owner.max_bytes) : 'Unlimited',
        'Default copies': owner.replicas && replicaRange(owner.replicas), 'Default lifetime': owner.ttl,
      }), can('owners:write') && button('Change quota', async () => await editQuota(name) && view.refresh())),
      account && card('Billing', facts({
        Price: account.price ?? 'None', Account: badge(account.status),
        Owed: account.balances.map(({ owed, currency }) => `${owed} ${currency}`).join(', '),
      }), button('Change price', async () => await editPrice(name, account.price) && view.refresh())),
    ];
  });
  return [h('a', { class: 'back', href: '#/owners' }, '← All owners'), view.element];
}

/** @param {Visit} visit */
export function ownersPage({ signal }) {
  const find = h('form', { class: 'filters', role: 'search' },
    field('Go to owner', 'owner', { type: 'search', required: true, pattern: '[!-~]+', placeholder: 'The exact name, then Enter' }));
  find.onsubmit = (event) => {
    event.preventDefault();
    location.assign(ownerAddress(String(new FormData(find).get('owner'))));
  };
  const view = pagedPanel(signal, async (cursor) => {
    const page = await get('/v1/owners', signal, { cursor, limit: 50, usage: true });
    return [page.owners, page.next];
  }, (owners) => (owners.length === 0 ? empty('No more owners') : table(owners, [
    ['Name', ({ owner }) => h('a', { href: ownerAddress(owner) }, owner), 'wide'],
    ['State', ({ disabled }) => badge(disabled ? 'disabled' : 'active')],
    ['Pins', (owner) => ofLimit(pinTotal(owner.pins), owner.max_pins, count), 'number'],
    ['Failed', (owner) => count(owner.pins?.failed ?? 0), 'number'],
    ['Stored', (owner) => ofLimit(owner.bytes ?? 0, owner.max_bytes, bytes), 'number'],
  ])));
  return [
    pageHeader('Owners', 'The tenants of the service.', can('owners:write') && button('Create owner', create, { class: 'primary' })),
    h('div', { class: 'card stack' }, find, view.element),
  ];
}
