// The seller's page: the invoices of all owners, and prices.
import { call, idempotencyKey, path, withQuery } from './api.js';
import { choice, confirmDialog, field, formDialog, toast, valuesOf } from './dialog.js';
import { h } from './dom.js';
import { money } from './invoice.js';
import { pagedPanel, slices } from './live.js';
import { pricesTab } from './prices.js';
import { badge, button, card, empty, pageHeader, table, tabs } from './widgets.js';

const STATUSES = { unpaid: 'Unpaid', past_due: 'Past due', draft: 'Draft', paid: 'Paid', void: 'Void', any: 'Any' };
const OPEN = ['issued', 'past_due', 'deferred'];

/** @param {Invoice} invoice */
const invoiceName = ({ number, owner }) => `${number} of ${owner}`;

/** @param {Invoice} invoice */
function markPaid(invoice) {
  const headers = { 'Idempotency-Key': idempotencyKey() };
  return formDialog({
    title: 'Record payment',
    body: [h('p', {}, `Invoice ${invoiceName(invoice)} has a balance of ${invoice.balance} ${invoice.currency}.`),
      h('div', { class: 'pair' }, field('Amount', 'amount', { hint: 'Empty for the balance.' }),
        field('Date', 'date', { type: 'date', hint: 'Empty for today.' })),
      field('Reference', 'reference', { maxlength: 200 })],
    submit: 'Mark paid',
    async run(values) {
      const body = Object.fromEntries(Object.entries(values).filter(([, value]) => value));
      await call('POST', path`/v1/invoices/${invoice.number}/mark-paid`, { owner: invoice.owner, headers, body });
      toast('Payment recorded.');
    },
  });
}

/** @param {Invoice} invoice */
const cancel = (invoice) =>
  confirmDialog('Void invoice', `Void invoice ${invoiceName(invoice)}, for ${money(invoice)}? This cannot be undone.`,
  'Void', () => call('POST', path`/v1/invoices/${invoice.number}/void`, { owner: invoice.owner }));

/** @param {Invoice[]} invoices @param {() => void} onChange */
const invoiceTable = (invoices, onChange) => table(invoices, [
  ['Owner', ({ owner }) => h('strong', {}, owner)],
  ['Number', ({ number, owner }) => h('a', { href: withQuery(path`#/usage/${number}`, { owner }) }, number)],
  ['Serial', ({ serial }) => serial, 'number'],
  ['Status', ({ status }) => badge(status)], ['Due', ({ due }) => due], ['Total', money, 'number'],
    ['Balance', ({ balance }) => balance, 'number'],
  ['Actions', (invoice) => OPEN.includes(invoice.status) && [
    button('Mark paid', async () => await markPaid(invoice) && onChange(), { of: invoiceName(invoice), class: 'small quiet' }),
    button('Void', async () => await cancel(invoice) && onChange(), { of: invoiceName(invoice), class: 'small quiet caution' })],
      'row-actions'],
]);

/** @param {AbortSignal} signal @param {URLSearchParams} initial */
function invoicesTab(signal, initial) {
  const list = h('div');
  const filters = h('form', { class: 'filters' },
    field('Owner', 'owner', { placeholder: 'All', pattern: '[!-~]*', value: initial.get('owner') ?? '' }),
    choice('Status', 'status', STATUSES, initial.get('status') ?? 'unpaid'));
  let applied = '';

  function applyFilters() {
    const { owner, status } = valuesOf(filters);
    const address = withQuery('#/billing/invoices', { owner, status });
    if (address === applied || !filters.reportValidity()) return;
    const query = { all_owners: !owner, status: status !== 'any' && status, limit: 50 };
    applied = address;
    history.replaceState(null, '', address);
    /** @param {string} [cursor] @returns {Promise<[Invoice[], string | undefined]>} */
    const fetchPage = async (cursor) => {
      const page = await call('GET', '/v1/invoices', { signal, owner, query: { ...query, cursor } });
      return [page.invoices, page.next];
    };
    /** @type {Panel} */
    const view = pagedPanel(signal, owner ? slices(fetchPage) : fetchPage, (invoices) =>
      (invoices.length > 0 ? invoiceTable(invoices, () => view.refresh()) : empty('No invoices match')));
    list.replaceChildren(view.element);
  }

  filters.onsubmit = (event) => event.preventDefault();
  filters.onchange = applyFilters;
  applyFilters();
  return card('Invoices', h('div', { class: 'stack' }, filters, list));
}

/** @param {Visit} visit */
export const billingPage = (visit) => [
  pageHeader('Billing', 'The invoices and prices of all owners.'),
  tabs('Billing', visit, [{ name: 'invoices', label: 'Invoices', tab: invoicesTab }, { name: 'prices', label: 'Prices', tab: pricesTab }]),
];
