// Stored bytes over time, spend and invoices.
import { ApiError, call, get } from './api.js';
import { chart } from './charts.js';
import { choice, messageOf } from './dialog.js';
import { h } from './dom.js';
import { bytes, count, decimalSum, pinTotal } from './format.js';
import { money } from './invoice.js';
import { panel } from './live.js';
import { can, me } from './session.js';
import { badge, card, empty, notice, pageHeader, stat, table } from './widgets.js';

const DAY_MS = 86400000;
const SPEND = 'Spend this month';
/** @type {Record<string, string>} */
const DEBT_EFFECTS = {
  restricted: 'New pins are refused until it is paid.',
  dry_run: 'New pins are refused until it is paid.',
  unpinning: 'Pins are being removed until it is paid.',
};

/** @param {AbortSignal} signal @returns {Promise<Invoice[]>} */
const invoices = async (signal) => (await call('GET', '/v1/invoices', { signal })).invoices;

/** @param {AbortSignal} signal */
async function spend(signal) {
  if (!(await call('GET', '/v1/account', { signal })).price) return stat(SPEND, '–', 'No price applies to this owner.');
  try {
    /** @type {Invoice} */
    const draft = await call('GET', '/v1/invoices/preview', { signal });
    const billed = (await invoices(signal)).filter(({ period, status }) => period === draft.period && status !== 'void');
    const total = decimalSum([draft, ...billed].map((invoice) => invoice.total));
    return stat(SPEND, money({ ...draft, total }), h('a', { href: '#/usage/preview' }, `${money(draft)} not yet invoiced`));
  } catch (error) {
    if (error instanceof ApiError && error.status === 400) return stat(SPEND, '–', messageOf(error));
    throw error;
  }
}

/** @param {AbortSignal} signal */
async function debt(signal) {
  const { debt_stage: stage, removal_date: date } = await call('GET', '/v1/account', { signal });
  if (stage === 'none') return null;
  const removal = date && stage !== 'unpinning' ? ` All pins will be removed on ${date}.` : '';
  return notice(`An invoice is past due. ${DEBT_EFFECTS[stage] ?? ''}${removal}`, stage === 'notice' ? 'warn' : 'bad');
}

/** @param {AbortSignal} signal */
async function totals(signal) {
  const usage = await get('/v1/usage', signal);
  const pins = pinTotal(usage.pins);
  return h('div', { class: 'tiles' },
    stat('Stored', bytes(usage.bytes), usage.max_bytes ? `Quota: ${bytes(usage.max_bytes)}` : 'No quota'),
    stat('Pins', count(pins), usage.max_pins ? `Quota: ${count(usage.max_pins)}` : 'No quota'),
    can('billing:read') && await spend(signal));
}

/** @param {AbortSignal} signal */
function history(signal) {
  const range = choice('Range', 'days', { 30: '30 days', 90: '90 days', 365: '1 year' });
  const line = chart('Stored bytes at the end of each day', signal, 'wide');
  const view = panel(signal, async () => {
    const length = Number(range.querySelector('select')?.value);
    const from = new Date(Date.now() - (length - 1) * DAY_MS).toISOString().slice(0, 10);
    /** @type {{days: {day: string, bytes: number}[]}} */
    const { days } = await call('GET', '/v1/usage/daily', { signal, query: { from } });
    const peak = Math.max(...days.map((day) => day.bytes));
    if (peak === 0) {
      line.element.hidden = true;
      return empty('Nothing was stored in this range');
    }
    await line.show({
      type: 'line',
      data: {
        labels: days.map(({ day }) => new Date(day).toLocaleDateString('en', { month: 'short', day: 'numeric', timeZone: 'UTC' })),
        datasets: [{
          data: days.map((day) => day.bytes), borderColor: '#5C7CFA', backgroundColor: '#5C7CFA26', fill: true,
          pointRadius: 0, borderWidth: 2,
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
    return h('small', {}, `At the end of each day in UTC. The peak in this range is ${bytes(peak)}.`);
  });
  range.onchange = view.refresh;
  return card('Stored bytes', h('div', { class: 'stack' }, line.element, view.element), range);
}

/** @param {AbortSignal} signal */
async function invoiceList(signal) {
  const list = (await invoices(signal)).reverse();
  if (list.length === 0) return empty('No invoices yet', 'Once a price applies, one is issued after each month.');
  return table(list, [
    ['Number', (invoice) => h('a', { href: `#/usage/${invoice.number}` }, invoice.number)],
    ['Status', (invoice) => badge(invoice.status)], ['Issued', (invoice) => invoice.date], ['Due', (invoice) => invoice.due],
    ['Total', money, 'number']]);
}

/** @param {Visit} visit */
export const usagePage = ({ signal }) => [
  pageHeader('Usage', ['What owner ', h('strong', {}, me().owner), can('billing:read') ? ' stores, and what it costs.' : ' stores.']),
  can('billing:read') && panel(signal, () => debt(signal)).element,
  panel(signal, () => totals(signal)).element,
  history(signal),
  can('billing:read') && card('Invoices', panel(signal, () => invoiceList(signal)).element),
];
