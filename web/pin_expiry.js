// Choosing how long pins are kept, and renewing them.
import { callPin } from './api.js';
import { choice, field, formDialog, toast } from './dialog.js';
import { h, update } from './dom.js';
import { absolute, count, pinName, plural, relative } from './format.js';
import { facts } from './widgets.js';

const DAY_MS = 86400000;
const PERIODS = { '1d': '1 day', '7d': '1 week', '30d': '30 days', '90d': '90 days', '180d': '6 months', '365d': '1 year' };

/** @typedef {{ttl?: string, expires?: string | null}} Expiry As the API takes it.  Without either, the owner's default applies. */

/** The expiry that the fields of expiryFields() give. @param {Record<string, string>} values @returns {Expiry} */
export function expiryOf({ keep, until }) {
  if (keep === 'forever') return { expires: null };
  if (keep === 'date') return { expires: new Date(`${until}T23:59:59`).toISOString() };
  return { ttl: keep || undefined };
}

/** In milliseconds, and infinite for none. @param {Expiry} expiry */
function endOf({ ttl, expires }) {
  if (ttl) return Date.now() + parseInt(ttl, 10) * DAY_MS;
  return expires ? Date.parse(expires) : Infinity;
}

/** @param {number} end */
function describe(end) {
  if (end === Infinity) return 'Never';
  const time = new Date(end).toISOString();
  return [absolute(time), h('small', { class: 'line' }, relative(time))];
}

/**
 * A choice of periods or a date.  A new pin starts with '', which is its owner's default.
 * @param {string} initial @param {(expiry?: Expiry) => void} [onChange] Gets nothing while the date is incomplete.
 * @param {string} [defaultTtl]
 */
export function expiryFields(initial, onChange, defaultTtl) {
  const byDefault = Object.entries(PERIODS).find(([ttl]) => ttl === defaultTtl)?.[1] ?? defaultTtl ?? 'Forever';
  const choices = { ...(initial ? {} : { '': `${byDefault} (default)` }), ...PERIODS, date: 'Until a date' };
  const period = choice('Keep for', 'keep', initial ? { ...choices, forever: 'Forever' } : choices, initial);
  const today = new Date(Date.now() - new Date().getTimezoneOffset() * 60000).toISOString().slice(0, 10);
  const date = field('Last day', 'until', { type: 'date', min: today, max: '9999-12-30', required: true });
  const [select, input] = /** @type {[HTMLSelectElement, HTMLInputElement]} */ ([period.lastChild, date.lastChild]);
  const element = h('div', { class: 'stack' }, period, date);

  function changed() {
    input.disabled = select.value !== 'date';
    date.hidden = input.disabled;
    onChange?.(input.disabled || input.validity.valid ? expiryOf({ keep: select.value, until: input.value }) : undefined);
  }

  element.oninput = changed;
  changed();
  return element;
}

/**
 * The fields of a renewal, with the expiry before and after.  They suggest a period that shortens no pin that expires.
 * @param {Pin[]} pins
 */
export function renewalFields(pins) {
  const ends = pins.map(endOf).sort((a, b) => a - b);
  const [first, last] = [ends[0], ends[ends.length - 1]];
  const latest = ends.findLast(Number.isFinite) ?? Infinity;
  const suggested = Object.keys(PERIODS).find((ttl) => parseInt(ttl, 10) >= 30 && endOf({ ttl }) >= latest) ?? 'forever';
  const outcome = h('div', { class: 'stack', 'aria-live': 'polite' });
  const before = first === last ? { 'Current expiry': describe(first) }
    : { 'Earliest expiry': describe(first), 'Latest expiry': describe(last) };
  return [expiryFields(suggested, (expiry) => {
    const end = expiry ? endOf(expiry) : Infinity;
    const sooner = ends.filter((old) => end < old).length;
    const which = pins.length === 1 ? 'this pin' : `${count(sooner)} of ${plural(pins.length, 'pin')}`;
    update(outcome); // a confirmation does not carry over to another date
    update(outcome, facts({ ...before, 'New expiry': expiry ? describe(end) : '–' }),
      sooner > 0 && h('label', { class: 'check notice warn' },
        h('input', { type: 'checkbox', name: 'sooner', required: true }), `Yes, remove ${which} sooner than planned.`));
  }), outcome];
}

/**
 * Applies the fields of renewalFields().  It reads the pin again, because its expiry may have changed since it was shown.
 * @param {Pin} shown @param {Record<string, string>} values @returns {Promise<Pin>}
 */
export async function applyRenewal(shown, values) {
  const expiry = expiryOf(values);
  /** @type {Pin} */
  const pin = await callPin('GET', shown);
  const isConfirmed = values.sooner && pin.expires === shown.expires;
  if (endOf(expiry) < endOf(pin) && !isConfirmed) throw new Error('Its expiry has changed, and this would end it sooner. Review it again.');
  return callPin('PATCH', shown, '', { headers: { 'If-Match': `"${pin.revision}"` }, body: expiry });
}

/** @param {Pin} listed */
export async function renew(listed) {
  /** @type {Pin} */
  const pin = { ...await callPin('GET', listed), owner: listed.owner };
  return formDialog({
    title: 'Renew pin',
    body: [h('p', {}, h('bdi', {}, pinName(pin))), renewalFields([pin])],
    submit: 'Renew',
    async run(values) {
      const { expires } = await applyRenewal(pin, values);
      toast(`${pinName(pin)} ${expires ? `now expires on ${absolute(expires)}` : 'does not expire'}.`);
    },
  });
}
