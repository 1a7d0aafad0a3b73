// The audit log.
import { get } from './api.js';
import { choice, field, valuesOf } from './dialog.js';
import { h } from './dom.js';
import { absolute, count, shown } from './format.js';
import { pagedPanel } from './live.js';
import { me } from './session.js';
import { badge, card, empty, table } from './widgets.js';

/** @param {Schemas['AuditRecord']} record */
function absence(record) {
  if (record.erased) return 'erased';
  return record.unreadable ? 'unreadable' : '–';
}

/** @param {Schemas['AuditRecord'][]} records @param {boolean} withOwner */
const recordTable = (records, withOwner) => table(records, [
  ['Time', (record) => [h('time', { datetime: record.time }, absolute(record.time)),
    withOwner && h('small', { class: 'line' }, record.owner ? `Owner ${shown(record.owner, '', 24)}` : 'No owner')]],
  ['Subject', (record) => [h('code', {}, record.subject ?? absence(record)), h('small', { class: 'line' }, record.address)]],
  ['Action', (record) => [record.action, h('small', { class: 'line' }, record.operation)]],
  ['Target', (record) => [h('span', { class: 'clamp', title: record.target }, record.target || '–'),
    record.target_lines !== undefined &&
      h('small', { class: 'line' }, record.target_lines > 1 ? `Shortened from ${count(record.target_lines)} lines` : 'Shortened'),
    record.decision === 'denied' && h('small', { class: 'line' }, record.reason)], 'wide'],
  ['Result', (record) => badge(record.decision === 'granted' && record.outcome !== 'ok' ? record.outcome ?? '' : record.decision ?? '–')],
]);

/** @param {AbortSignal} signal */
export function auditTab(signal) {
  const list = h('div');
  const filters = h('form', { class: 'filters' },
    field('Subject', 'subject', { placeholder: 'Any' }),
    choice('Since', 'since', { '1h': 'Last hour', '24h': 'Last day', '7d': 'Last week', '30d': 'Last 30 days' }),
    choice('Show', 'show', { changes: 'Changes', denied: 'Denials', all: 'Everything' }),
    me().roles_for_all_owners.some((role) => ['admin', 'auditor'].includes(role)) &&
      choice('Owners', 'all', { '': 'This owner', true: 'All owners' }));

  function applyFilters() {
    const { subject, since, show, all } = valuesOf(filters);
    const query = { subject, since, all_owners: all, changes: show === 'changes', decision: show === 'denied' && show, limit: 50 };
    list.replaceChildren(pagedPanel(signal, async (cursor) => {
      const page = await get('/v1/audit', signal, { ...query, newest_first: true, brief: true, cursor });
      return [page.records, page.next];
    }, (records) => (records.length > 0 ? recordTable(records, Boolean(all)) : empty('No records match', 'Try a longer range.'))).element);
  }

  filters.onsubmit = (event) => event.preventDefault();
  filters.onchange = applyFilters;
  applyFilters();
  return card('Audit log', h('div', { class: 'stack' }, filters, list), h('small', {}, 'Newest first'));
}
