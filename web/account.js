// A tenant's billing page: its price, its details and its invoices.
import { call } from './api.js';
import { field, formDialog, labelled, toast } from './dialog.js';
import { h } from './dom.js';
import { bytes, plural } from './format.js';
import { panel } from './live.js';
import { rates } from './prices.js';
import { can, me } from './session.js';
import { invoiceList } from './usage.js';
import { debtNotice } from './usage_tiles.js';
import { button, card, empty, facts, notice, pageHeader } from './widgets.js';

/** @typedef {{name?: string, address?: string, tax_id?: string, email?: string, unconfirmed_email?: string}} Details */

/** @param {AbortSignal} [signal] */
const readAccount = (signal) => call('GET', '/v1/account', { signal });

/** @param {Record<string, string>} body */
const change = (body) => call('PATCH', '/v1/account/contact', { body });

/** @param {Details & Record<string, string>} old */
const edit = (old) => formDialog({
  title: 'Change billing details',
  body: [field('Legal name', 'name', { value: old.name ?? '' }),
    labelled('Postal address', h('textarea', { name: 'address', rows: 3 }, old.address)),
    field('Tax ID', 'tax_id', { value: old.tax_id ?? '' }),
    field('E-mail for invoices', 'email', { value: old.email ?? '', hint: 'A new address is used once it is confirmed.' })],
  submit: 'Save',
  async run(values) {
    const body = Object.fromEntries(Object.entries(values).filter(([name, value]) => value !== (old[name] ?? '')));
    const { unconfirmed_email: waiting, sends_mail: sendsMail } = await change(body);
    if (!body.email || !waiting) toast('Saved. New invoices will have these details.');
    else toast(sendsMail ? `A code is on its way to ${waiting}.` : `Ask the operator of this service to confirm ${waiting}.`);
  },
});

const enterCode = () => formDialog({
  title: 'Confirm e-mail address',
  body: field('Code', 'email_code', { required: true }),
  submit: 'Confirm',
  async run(values) {
    await change(values);
    toast('The address is confirmed.');
  },
});

/** @param {AbortSignal} signal */
function detailsCard(signal) {
  const mayEdit = can('contact:write');
  /** @type {Panel} */
  const view = panel(signal, async () => {
    /** @type {Details} */
    const { name = '–', address = '–', tax_id: taxId = '–', email = '–', unconfirmed_email: waiting } = await readAccount(signal);
    const lines = address.split('\n').map((line) => h('span', { class: 'line' }, line));
    return [facts({ 'Legal name': name, Address: lines, 'Tax ID': taxId, 'E-mail': email }),
      waiting && notice([`${waiting} is not confirmed yet. `,
        mayEdit && button('Enter code', async () => await enterCode() && view.refresh(), { class: 'small' })])];
  });
  return card('Details', view.element, mayEdit && button('Change', async () => await edit(await readAccount()) && view.refresh()));
}

/** @param {AbortSignal} signal */
async function priceTerms(signal) {
  const { price_terms: price, exempt } = await readAccount(signal);
  if (!price || exempt) return empty('No price applies', 'This owner is not invoiced.');
  const hasTraffic = Number(price.traffic_rate) > 0;
  return facts({
    'Per GiB and 30 days': [rates(price), price.volume && h('small', { class: 'line' }, 'The tier that you reach applies to all storage.')],
    'Free storage': price.included > 0 && bytes(price.included),
    'Monthly minimum': Number(price.minimum) > 0 && `${price.minimum} ${price.currency}`,
    Surcharge: price.fill?.length > 0 && 'Storage costs more on days when the service is nearly full.',
    'Traffic per GiB': hasTraffic && `${price.traffic_rate} ${price.currency}`,
    'Free traffic': hasTraffic && price.traffic_included > 0 && `${bytes(price.traffic_included)} a month`,
    'Time to pay': plural(price.due_days ?? 14, 'day'),
    Tax: 'Not included',
  });
}

/** @param {Visit} visit */
export const accountPage = ({ signal }) => [
  pageHeader('Billing', ['The price, details and invoices of owner ', h('strong', {}, me().owner), '.']),
  panel(signal, () => debtNotice(signal)).element,
  h('div', { class: 'columns' }, card('Price', panel(signal, () => priceTerms(signal)).element), detailsCard(signal)),
  card('Invoices', panel(signal, () => invoiceList(signal)).element),
];
