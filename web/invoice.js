// One invoice, or the preview of the next.
import { call, path } from './api.js';
import { h } from './dom.js';
import { capitalized } from './format.js';
import { panel } from './live.js';
import { badge, button, card, facts, pageHeader, table } from './widgets.js';

/** Amounts stay decimal strings, because a float cannot hold 18 decimals. @param {Invoice} invoice */
export const money = (invoice) => `${invoice.total} ${invoice.currency}`;

/** The address comes from a payment provider, so its scheme is checked. @param {Invoice} invoice */
function payLink({ status, payment }) {
  const url = payment?.url ?? '';
  return ['issued', 'past_due'].includes(status) && /^(https|ethereum):/.test(url) &&
    h('a', { href: url, rel: 'noreferrer', target: '_blank' }, 'Pay this invoice');
}

/** @param {Party} [party] */
const partyText = (party) => [party?.name, party?.address?.replaceAll('\n', ', '), party?.tax_id].filter(Boolean).join(', ');

/** Leaves out what the invoice does not have. @param {Invoice} invoice */
const details = (invoice) => Object.fromEntries(Object.entries({
  'Serial number': invoice.serial, From: partyText(invoice.seller), To: partyText(invoice.buyer), Owner: invoice.owner,
  Period: invoice.period, Date: invoice.date, Due: invoice.due, Net: invoice.tax_rate && invoice.net,
  Tax: invoice.tax_rate && `${invoice.tax} (${invoice.tax_rate} %)`, 'Tax note': invoice.tax_note,
  'Amount due': invoice.balance !== invoice.total && invoice.balance, 'How to pay': invoice.payment_instructions,
}).filter(([, value]) => value));

/** @param {Visit} visit */
export const invoicePage = ({ arg, query, signal }) => [
  query.has('owner') ? h('a', { class: 'back', href: '#/billing' }, '← Billing') : h('a', { class: 'back', href: '#/usage' }, '← Usage'),
  panel(signal, async () => {
    /** @type {Invoice} */
    const invoice = await call('GET', path`/v1/invoices/${arg}`, { signal, owner: query.get('owner') ?? undefined });
    return [
      pageHeader([`${capitalized(invoice.kind.replace('_', ' '))} ${invoice.number} `, badge(invoice.status)], undefined,
        [payLink(invoice), button('Print', () => print())]),
      card('Details', facts(details(invoice))),
      card('Charges', [
        table(invoice.lines, [
          ['Description', (line) => [capitalized(line.description), h('small', { class: 'line' }, line.arithmetic)], 'wide'],
          ['Days', (line) => (line.from ? `${line.from} to ${line.to}` : '–')],
          ['Amount', (line) => line.amount, 'number']]),
        h('p', { class: 'invoice-total' }, 'Total ', h('strong', {}, money(invoice)))]),
    ];
  }).element,
];
