// One invoice, or the preview of the next.
import { call, fragment, path } from './api.js';
import { h } from './dom.js';
import { capitalized } from './format.js';
import { panel } from './live.js';
import { badge, button, pageHeader } from './widgets.js';

/** Amounts stay decimal strings, because a float cannot hold 18 decimals. @param {Invoice} invoice */
export const money = (invoice) => `${invoice.total} ${invoice.currency}`;

/** As letters name it. @param {Invoice} invoice */
export const invoiceTitle = ({ kind, serial, number }) => `${capitalized(kind.replace('_', ' '))} ${serial ?? number}`;

/** The address comes from a payment provider, so its scheme is checked. @param {Invoice} invoice */
function payLink({ status, payment }) {
  const url = payment?.url ?? '';
  return ['issued', 'past_due'].includes(status) && /^(https|ethereum):/.test(url) &&
    h('a', { href: url, rel: 'noreferrer', target: '_blank' }, 'Pay this invoice');
}

/** @param {Visit} visit */
export const invoicePage = ({ arg, query, signal }) => [
  query.has('owner') ? h('a', { class: 'back', href: '#/billing' }, '← Billing') : h('a', { class: 'back', href: '#/usage' }, '← Usage'),
  panel(signal, async () => {
    const owner = query.get('owner') ?? undefined;
    /** @type {Invoice} */
    const invoice = await call('GET', path`/v1/invoices/${arg}`, { signal, owner });
    const article = await fragment(path`/v1/invoices/${arg}?format=article`, owner);
    article.querySelector('h1')?.remove();
    return [
      pageHeader([`${invoiceTitle(invoice)} `, badge(invoice.status)], undefined,
        [payLink(invoice), button('Print', () => print())]),
      h('div', { class: 'card invoice' }, article),
    ];
  }).element,
];
