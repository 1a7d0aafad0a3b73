// Prices and their versions.
import { call, path } from './api.js';
import { confirmDialog, field, formDialog, toast } from './dialog.js';
import { h } from './dom.js';
import { bytes, GIB } from './format.js';
import { pagedPanel, slices } from './live.js';
import { badge, button, card, empty, table } from './widgets.js';

/**
 * @typedef {object} Price
 * @property {string} name @property {number} version @property {boolean} current @property {string} effective
 * @property {string} currency @property {{up_to?: number, rate: string}[]} tiers
 * @property {number} [included] @property {string} [minimum] @property {number} [due_days] @property {boolean} [per_replica]
 */

const AMOUNT = '[0-9]+(\\.[0-9]+)?';

/** @param {AbortSignal} [signal] @returns {Promise<Price[]>} */
const readPrices = async (signal) => (await call('GET', '/v1/prices', { signal })).prices;

/** The names of all prices, for a choice(). */
export const priceChoices = async () => Object.fromEntries((await readPrices()).map(({ name }) => [name, name]));

/** @param {Price} [price] @returns {Record<string, string>} */
const valuesOfPrice = (price) => ({
  rate: price?.tiers.length === 1 ? price.tiers[0].rate : '', minimum: price?.minimum ?? '',
  included: price?.included ? String(price.included / GIB) : '', due: String(price?.due_days ?? ''),
});

/** Only what was changed, so that a new version keeps the other terms. @param {Record<string, string>} values @param {Price} [price] */
function terms({ rate, minimum, included, due, effective }, price) {
  const old = valuesOfPrice(price);
  return {
    ...(rate && rate !== old.rate && { tiers: [{ rate }] }),
    ...(minimum !== old.minimum && { minimum: minimum || '0' }),
    ...(included !== old.included && { included: Math.round(Number(included) * GIB) }),
    ...(due && due !== old.due && { due_days: Number(due) }),
    effective: effective || undefined,
  };
}

/** @param {Price} [price] */
function termFields(price) {
  const { rate, minimum, included, due } = valuesOfPrice(price);
  const hasTiers = Boolean(price) && !rate;
  return [
    h('div', { class: 'pair' },
      field('Rate', 'rate', { value: rate, required: !hasTiers, pattern: AMOUNT,
        hint: hasTiers ? 'Empty keeps the tiers; a rate replaces them.' : 'Per GiB and 30 days.' }),
      field('Monthly minimum', 'minimum', { value: minimum, pattern: AMOUNT })),
    h('div', { class: 'pair' }, field('Free GiB', 'included', { value: included, type: 'number', min: 0, step: 'any' }),
      field('Days to pay', 'due', { value: due, type: 'number', min: 0, placeholder: 14 })),
    field('From', 'effective', { type: 'date', hint: 'Empty for today.' }),
  ];
}

const add = () => formDialog({
  title: 'Add price',
  body: [h('div', { class: 'pair' },
    field('Name', 'name', { required: true, hint: 'The price named default applies to owners without another.' }),
    field('Currency', 'currency', { required: true, placeholder: 'USD' })), termFields()],
  submit: 'Add',
  async run({ name, currency, ...values }) {
    if (Object.hasOwn(await priceChoices(), name)) throw new Error(`The price ${name} already exists. Choose Change to add a version.`);
    await call('POST', '/v1/prices', { body: { name, currency, ...terms(values) } });
    toast('Price added.');
  },
});

/** @param {Price} price */
const change = (price) => formDialog({
  title: `Change price ${price.name}`,
  body: termFields(price),
  submit: 'Save',
  async run(values) {
    const body = terms(values, price);
    if (Object.keys(body).length === 1) throw new Error('Nothing was changed.');
    const { version, effective } = await call('PATCH', path`/v1/prices/${price.name}`, { body });
    toast(`Version ${version} applies from ${effective}.`);
  },
});

/** @param {Price} price */
const remove = ({ name, version }) => confirmDialog('Remove version', `Remove version ${version} of the price ${name}?`, 'Remove',
  () => call('DELETE', path`/v1/prices/${name}`, { query: { version } }));

/** @param {Price} price */
export const rates = ({ tiers, currency, per_replica: perReplica }) => [tiers.map(({ up_to: limit, rate }) =>
  h('span', { class: 'line' }, `${rate} ${currency}${limit ? ` up to ${bytes(limit)}` : ''}`)),
    perReplica && h('small', {}, 'for each copy')];

/** @param {AbortSignal} signal */
export function pricesTab(signal) {
  /** @type {Panel} */
  const view = pagedPanel(signal, slices(async () => [await readPrices(signal), undefined]), (/** @type {Price[]} */ prices) =>
    (prices.length === 0 ? empty('No prices yet', 'Nothing is invoiced until a price applies.') : table(prices, [
      ['Name', (price) => [h('strong', {}, price.name), ' ', price.current && badge('current'),
        h('small', { class: 'line' }, `Version ${price.version}`)], 'wide'],
      ['From', (price) => price.effective], ['Per GiB and 30 days', rates],
      ['Free', (price) => (price.included ? bytes(price.included) : '–'), 'number'], ['Minimum', (price) => price.minimum ?? '–', 'number'],
      ['Actions', (price) => [
        price.current && button('Change', async () => await change(price) && view.refresh(), { of: price.name, class: 'small quiet' }),
        button('Remove', async () => await remove(price) && view.refresh(),
          { of: `version ${price.version} of ${price.name}`, class: 'small quiet caution' })], 'row-actions'],
    ])));
  return card('Prices', view.element, button('Add price', async () => await add() && view.refresh(), { class: 'primary' }));
}
