// The server's list of what needs attention, the most severe first.
import { get, withQuery } from './api.js';
import { h } from './dom.js';
import { count, plural } from './format.js';
import { pinLink } from './pin_view.js';
import { isSeller, seesAllPins } from './session.js';
import { notice } from './widgets.js';

/** @typedef {Schemas['AttentionItem']} Item */

const SHOWN = 5;
/** @type {Record<Item['severity'], 'bad' | 'warn' | 'info'>} */
const TONES = { critical: 'bad', warning: 'warn', info: 'info' };
const OVERDUE_PAGE = '#/billing/invoices?status=past_due';
/** The pages that stand for an owner's commands. The first match counts. */
const OWN_PAGES = [
  { command: 'pinfold usage', href: '#/usage', text: 'Show usage' },
  { command: 'pinfold invoice', href: '#/usage', text: 'Show invoices' },
  { command: 'pinfold follow', href: '#/sites', text: 'Show sites' },
  { command: 'pinfold webhook', href: '#/access/webhooks', text: 'Show webhooks' },
  { command: 'pinfold pin ls --removed', href: '#/removed', text: 'Show removed pins' },
  { command: 'pinfold pin ls --status failed', href: '#/pins?status=failed', text: 'Show failed pins' },
  { command: 'pinfold pin', href: '#/pins', text: 'Show pins' },
  { command: 'pinfold get', href: '#/pins', text: 'Show pins' },
];

/** @param {string} text A sentence with commands in backticks. */
export const withCode = (text) => text.split('`').map((part, i) => (i % 2 ? h('code', {}, part) : part));

/** @param {Item['affected'][number]} subject */
function subjectName({ type, id, owner, cid = '', name }) {
  if (type === 'pin') return pinLink({ id, owner, cid, name });
  if (type === 'node') return h('a', { href: withQuery('#/nodes', { search: id }) }, h('bdi', {}, name ?? id));
  return h('bdi', {}, id);
}

/** @param {Item['affected'][number]} subject @param {boolean} ofService */
const subjectLine = (subject, ofService) => h('li', {}, subjectName(subject),
  ofService && subject.owner && subject.type !== 'owner' && ` (${subject.owner})`,
  subject.detail && [': ', withCode(subject.detail)], subject.remedy && [' ', withCode(subject.remedy)]);

/** A page of the console that does the work of the item's command. @param {Item} item @param {boolean} ofService */
function pageLink({ code, command }, ofService) {
  const own = !ofService && OWN_PAGES.find((page) => command.startsWith(page.command));
  if (code === 'invoices_overdue' && isSeller()) return h('a', { href: OVERDUE_PAGE }, 'Show overdue invoices');
  if (own) return h('a', { href: own.href }, own.text);
  if (code !== 'pins_failed' || !seesAllPins()) return false;
  return h('a', { href: withQuery('#/pins', { status: 'failed', all: true }) }, 'Show failed pins');
}

/** @param {Item} item @param {boolean} ofService */
function itemNotice(item, ofService) {
  const shown = item.affected.filter(({ type, detail }) => ofService || type !== 'owner' || detail).slice(0, SHOWN);
  const more = item.count - shown.length;
  return notice([
    h('strong', {}, withCode(item.message)), ' ',
    pageLink(item, ofService) || [item.needs_admin ? 'Ask an admin to run ' : 'Run ', h('code', {}, item.command), '.'],
    shown.length > 0 && h('ul', {}, shown.map((subject) => subjectLine(subject, ofService)),
      more > 0 && h('li', {}, `and ${count(more)} more`)),
  ], TONES[item.severity]);
}

/** The list of a seller who is no operator has only its own owner's invoices. @param {AbortSignal} signal */
async function overdueOfAll(signal) {
  const { invoices } = await get('/v1/billing/overdue', signal);
  return invoices > 0 && notice([h('strong', {}, `${plural(invoices, 'invoice is', 'invoices are')} overdue. `),
    h('a', { href: OVERDUE_PAGE }, 'Show overdue invoices')]);
}

/** @param {AbortSignal} signal */
export async function attention(signal) {
  const { whole_service: ofService, items, complete } = await get('/v1/attention', signal);
  const notices = [
    ...items.map((item) => itemNotice(item, ofService)),
    !ofService && isSeller() && await overdueOfAll(signal),
    !complete && notice('Some checks have not finished, so more may need attention.', 'info'),
  ].filter(Boolean);
  return notices.length > 0 ? h('div', { class: 'notices' }, notices) : h('p', { class: 'muted' }, 'Nothing needs attention.');
}
