// An owner's webhooks, and their deliveries.
import { call, path, withQuery } from './api.js';
import { checkbox, confirmDialog, field, formDialog, toast } from './dialog.js';
import { h } from './dom.js';
import { absolute, shown } from './format.js';
import { pagedPanel, panel, slices } from './live.js';
import { can } from './session.js';
import { badge, button, card, chips, copyable, empty, table, when } from './widgets.js';

/**
 * @typedef {{id: string, url: string, events: string[], created: string, disabled?: boolean, secret?: string,
 *   previous_until?: string}} Webhook
 */
/** @typedef {{time: string, id: string, type: string, attempt: number, result: string, status?: number, error?: string}} Attempt */

const EVENTS = { pin: 'A pin is pinned, fails or is about to expire', invoice: 'An invoice changes', debt: 'An invoice is overdue' };

/** @param {Webhook} webhook */
const secret = (webhook) => [
  h('p', {}, 'Copy the signing secret now. It is not shown again.'), copyable(webhook.secret ?? '', 'secret'),
  webhook.previous_until && h('small', {}, `Messages are also signed with the old secret until ${absolute(webhook.previous_until)}.`),
];

const add = () => formDialog({
  title: 'Add webhook',
  body: [field('URL', 'url', { type: 'url', required: true }),
    h('fieldset', {}, h('legend', {}, 'Events'), Object.entries(EVENTS).map(([name, label]) => checkbox(label, name, true)))],
  submit: 'Add',
  async run({ url, ...checked }) {
    if (Object.keys(checked).length === 0) throw new Error('Choose at least one kind of event.');
    return secret(await call('POST', '/v1/webhooks', { body: { url, events: Object.keys(checked) } }));
  },
});

/** @param {Webhook} webhook */
const rotate = ({ id, url }) => formDialog({
  title: 'Rotate secret',
  body: h('p', {}, `Give ${shown(url, id)} a new signing secret? The old one is used as well for a day.`),
  submit: 'Rotate',
  run: async () => secret(await call('POST', path`/v1/webhooks/${id}/rotate`, { body: {} })),
});

/** @param {Webhook} webhook */
const remove = ({ id, url }) => confirmDialog('Remove webhook', `Remove ${shown(url, id)}, its log and its undelivered messages?`, 'Remove',
  () => call('DELETE', path`/v1/webhooks/${id}`));

/** @param {Webhook} webhook */
const logAddress = ({ id }) => withQuery('#/access/webhooks', { log: id });

/** @param {Webhook} webhook */
async function test(webhook) {
  await call('POST', path`/v1/webhooks/${webhook.id}/test`);
  toast('A test message is on its way.');
  location.assign(logAddress(webhook));
}

/** @param {Webhook} webhook @param {AbortSignal} signal */
function deliveries({ id, url }, signal) {
  /** @param {Attempt} attempt */
  async function resend(attempt) {
    await call('POST', path`/v1/webhooks/${id}/replay`, { query: { message: attempt.id } });
    toast('The message is sent again.');
  }
  return card('Deliveries', [h('small', {}, `To ${shown(url, id)} in the last 24 hours, oldest first.`),
    pagedPanel(signal, slices(async (cursor) => {
      const page = await call('GET', path`/v1/webhooks/${id}/log`, { signal, query: { cursor } });
      return [page.attempts, page.next];
    }), (/** @type {Attempt[]} */ attempts) => (attempts.length === 0 ? empty('No deliveries') : table(attempts, [
      ['Time', ({ time }) => h('time', { datetime: time }, absolute(time))], ['Event', ({ type }) => type],
      ['Attempt', ({ attempt }) => attempt, 'number'], ['Result', ({ result }) => badge(result)],
      ['Reply', ({ status, error }) => error || status || '–', 'wide'],
      can('webhooks:write') &&
        ['Actions', (attempt) => button('Resend', () => resend(attempt), { of: attempt.id, class: 'small quiet' }), 'row-actions'],
    ])), { everyMs: 3000 }).element]);
}

/** @param {AbortSignal} signal @param {URLSearchParams} query */
export function webhooksTab(signal, query) {
  const log = h('div');
  /** @type {Panel} */
  const view = panel(signal, async () => {
    /** @type {{webhooks: Webhook[]}} */
    const { webhooks } = await call('GET', '/v1/webhooks', { signal });
    const logged = webhooks.find(({ id }) => id === query.get('log'));
    if (logged && !log.hasChildNodes()) log.append(deliveries(logged, signal));
    return webhooks.length === 0 ? empty('No webhooks yet', 'A webhook posts signed events to your URL.') : table(webhooks, [
      ['URL', (webhook) => h('a', { href: logAddress(webhook) }, shown(webhook.url, webhook.id)), 'wide'],
      ['Events', ({ events }) => chips(events)], ['State', ({ disabled }) => badge(disabled ? 'disabled' : 'active')],
      ['Created', ({ created }) => when(created), 'optional'],
      can('webhooks:write') && ['Actions', (webhook) => [
        button('Test', () => test(webhook), { of: webhook.url, class: 'small quiet' }),
        button('Rotate', () => rotate(webhook), { of: webhook.url, class: 'small quiet' }),
        button('Remove', async () => await remove(webhook) && (query.has('log') ? location.replace('#/access/webhooks') : view.refresh()),
          { of: webhook.url, class: 'small quiet caution' })], 'row-actions'],
    ]);
  });
  return [card('Webhooks', view.element,
    can('webhooks:write') && button('Add webhook', async () => await add() && view.refresh(), { class: 'primary' })), log];
}
