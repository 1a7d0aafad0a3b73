// Stored bytes and traffic over time, spend and invoices.
import { call } from './api.js';
import { chart } from './charts.js';
import { choice } from './dialog.js';
import { h } from './dom.js';
import { bytes, decimalSum } from './format.js';
import { invoiceTitle, money } from './invoice.js';
import { panel } from './live.js';
import { can, me } from './session.js';
import { debtNotice, usageTiles } from './usage_tiles.js';
import { badge, card, empty, facts, pageHeader, table } from './widgets.js';

const DAY_MS = 86400000;

/** @param {AbortSignal} signal @returns {Promise<Invoice[]>} */
const invoices = async (signal) => (await call('GET', '/v1/invoices', { signal })).invoices;

/** @param {AbortSignal} signal @returns {import('./usage_tiles.js').Cost} */
const spend = (signal) => ({
  label: 'Spend this month',
  async tile(draft) {
    const billed = (await invoices(signal)).filter(({ period, status }) => period === draft.period && status !== 'void');
    const total = decimalSum([draft, ...billed].map((invoice) => invoice.total));
    return [money({ ...draft, total }), h('a', { href: '#/usage/preview' }, `${money(draft)} not yet invoiced`)];
  },
});

/**
 * @typedef {object} Series
 * @property {string} title @property {'line' | 'bar'} type @property {string} nothing @property {string} caption
 * @property {(options: {signal: AbortSignal, query: Query}) => Promise<{days: {day: string, bytes: number}[], sums?: Child}>} load
 */

/** @type {Series} */
const STORED = {
  title: 'Stored bytes',
  type: 'line',
  nothing: 'Nothing was stored in this range',
  caption: 'At the end of each day in UTC.',
  load: (options) => call('GET', '/v1/usage/daily', options),
};

/** @type {Series} */
const TRAFFIC = {
  title: 'Traffic',
  type: 'bar',
  nothing: 'No traffic in this range',
  caption: 'Content sent on each day in UTC.',
  async load(options) {
    /** @type {Traffic} */
    const { days, gateway, downloads, links, proxy } = await call('GET', '/v1/usage/traffic', options);
    return {
      days: days.map(({ day, total }) => ({ day, bytes: total })),
      sums: facts({ Gateway: bytes(gateway), Downloads: bytes(downloads), Links: bytes(links), 'IPFS proxy': proxy > 0 && bytes(proxy) }),
    };
  },
};

/** @param {Series} series @param {AbortSignal} signal */
function history({ title, type, nothing, caption, load }, signal) {
  const range = choice('Range', 'days', { 30: '30 days', 90: '90 days', 365: '1 year' });
  const line = chart(`${title} by day`, signal, 'wide');
  const view = panel(signal, async () => {
    const length = Number(range.querySelector('select')?.value);
    const from = new Date(Date.now() - (length - 1) * DAY_MS).toISOString().slice(0, 10);
    const { days, sums } = await load({ signal, query: { from } });
    const peak = Math.max(...days.map((day) => day.bytes));
    if (peak === 0) {
      line.element.hidden = true;
      return empty(nothing);
    }
    await line.show({
      type,
      data: {
        labels: days.map(({ day }) => new Date(day).toLocaleDateString('en', { month: 'short', day: 'numeric', timeZone: 'UTC' })),
        datasets: [{
          data: days.map((day) => day.bytes), borderColor: '#5C7CFA', backgroundColor: type === 'bar' ? '#5C7CFA' : '#5C7CFA26',
          fill: true, pointRadius: 0, borderWidth: 2,
        }],
      },
      options: {
        interaction: { mode: 'index', intersect: false },
        plugins: { tooltip: { displayColors: false, callbacks: { label: (/** @type {{raw: number}} */ point) => bytes(point.raw) } } },
        scales: {
          x: { grid: { display: false }, ticks: { autoSkipPadding: 32, maxRotation: 0 } },
          // A power of two gives round labels in binary units.
          y: { beginAtZero: true, ticks: { stepSize: 2 ** Math.max(0, Math.ceil(Math.log2(peak / 5))), callback: bytes } },
        },
      },
    });
    return [sums, h('small', {}, `${caption} The peak in this range is ${bytes(peak)}.`)];
  });
  range.onchange = view.refresh;
  return card(title, h('div', { class: 'stack' }, line.element, view.element), range);
}

/** @param {AbortSignal} signal */
export async function invoiceList(signal) {
  const list = (await invoices(signal)).reverse();
  if (list.length === 0) return empty('No invoices yet', 'Once a price applies, one is issued after each month.');
  return table(list, [
    ['Number', (invoice) => h('a', { href: `#/usage/${invoice.number}` }, invoiceTitle(invoice))], ['Period', (invoice) => invoice.period],
    ['Status', (invoice) => badge(invoice.status)], ['Issued', (invoice) => invoice.date], ['Due', (invoice) => invoice.due],
    ['Total', money, 'number']]);
}

/** @param {Visit} visit */
export const usagePage = ({ signal }) => [
  pageHeader('Usage', ['What owner ', h('strong', {}, me().owner), can('billing:read') ? ' stores, and what it costs.' : ' stores.']),
  can('billing:read') && panel(signal, () => debtNotice(signal)).element,
  panel(signal, () => usageTiles(signal, spend(signal))).element,
  h('div', { class: 'columns' }, history(STORED, signal), history(TRAFFIC, signal)),
  can('billing:read') && card('Invoices', panel(signal, () => invoiceList(signal)).element),
];
