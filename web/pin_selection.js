// Selecting many pins, and changing them together.
import { callPin, withinRateLimit } from './api.js';
import { checkbox, field, formDialog, messageOf, toast } from './dialog.js';
import { h, update } from './dom.js';
import { commaList, count, pinName, plural } from './format.js';
import { parseReplicas, replicasField } from './pin_actions.js';
import { applyRenewal, renewalFields } from './pin_expiry.js';
import { isUndoable, removalOutlook, undoButton } from './pin_removal.js';
import { can } from './session.js';
import { button, iconButton, progress, someOf } from './widgets.js';

/**
 * @typedef {object} Change
 * @property {string} label @property {string} done @property {boolean} [removes]
 * @property {(pins: Pin[], spared: number) => Child} body
 * @property {(pin: Pin, values: Record<string, string>) => Promise<unknown>} apply
 */

/** @type {Change[]} */
const CHANGES = [{
  label: 'Renew',
  done: 'renewed',
  body: renewalFields,
  apply: applyRenewal,
}, {
  label: 'Tag',
  done: 'tagged',
  body: () => [field('Add tags', 'add', { hint: 'Separated by commas.' }), field('Remove tags', 'remove')],
  async apply(pin, { add, remove }) {
    /** @type {Pin} */
    const { tags = [], revision } = await callPin('GET', pin);
    const kept = [...new Set([...tags, ...commaList(add)])].filter((tag) => !commaList(remove).includes(tag));
    return callPin('PATCH', pin, '', { headers: { 'If-Match': `"${revision}"` }, body: { tags: kept } });
  },
}, {
  label: 'Set copies',
  done: 'changed',
  body: () => replicasField(undefined, true),
  apply: (pin, { replicas }) => callPin('PATCH', pin, '', { body: { replicas: parseReplicas(replicas) } }),
}, {
  label: 'Remove',
  done: 'removed',
  removes: true,
  body: (_pins, spared) => [h('p', {}, 'Their content is unpinned unless another pin needs it.'),
    spared > 0 && h('p', {}, `${plural(spared, 'pin')} once had content, which may come back with its node, and will be skipped.`),
    spared > 0 && checkbox('Remove those too', 'include_lost')],
  apply: (pin) => callPin('DELETE', pin),
}];

/**
 * Pins that were changed leave the selection, so a retry covers only the others.
 * @param {Change} change @param {Map<string, Pin>} pins @param {boolean} byStatus
 */
async function applyDialog({ label, done, removes, body, apply }, pins, byStatus) {
  const spared = new Set([...pins.values()].filter((pin) => removes && byStatus && pin.had_content).map(({ id }) => id));
  const reviewed = [...pins.values()]; // a refresh of the list updates `pins`
  const status = h('div', { class: 'gauge' });
  const undoable = Boolean(removes) && await isUndoable();
  /** @type {Pin[]} */
  const changed = [];
  let summary = '';
  let running = Promise.resolve();

  /** @param {Record<string, string>} values @param {AbortSignal} signal */
  async function applyToAll(values, signal) {
    const all = reviewed.filter(({ id }) => pins.has(id) && (values.include_lost || !spared.has(id)));
    const skipped = pins.size - all.length;
    /** @type {string[]} */
    const failures = [];
    for (const [i, pin] of all.entries()) {
      if (signal.aborted) break;
      update(status, h('span', {}, `${count(i)} of ${count(all.length)}`), progress('Progress', i, all.length));
      try {
        await withinRateLimit(() => apply(pin, values));
        pins.delete(pin.id);
        changed.push(pin);
      } catch (error) {
        failures.push(`${pinName(pin)}: ${messageOf(error)}`);
      }
    }
    update(status);
    summary = `${plural(changed.length, 'pin')} ${done}${skipped > 0 ? `, ${count(skipped)} skipped` : ''}`;
    if (failures.length > 0) throw new Error(`${summary}, and ${count(failures.length)} failed:\n${someOf(failures, '\n')}`);
  }

  const isComplete = await formDialog({
    title: `${label}: ${plural(pins.size, 'pin')}`,
    body: [h('small', {}, someOf(reviewed.map(pinName))), body(reviewed, spared.size),
      removes && h('p', {}, removalOutlook(undoable)), status],
    submit: label,
    danger: removes,
    run: (values, signal) => (running = applyToAll(values, signal)),
  });
  await Promise.allSettled([running]); // after Cancel, one call is still under way
  if (isComplete || changed.length > 0) toast(`${summary}.`, 'good', undoable && changed.length > 0 ? undoButton(changed) : undefined);
}

/**
 * A selection that lasts across the pages of one list.
 * @param {() => void} onChange @param {boolean} byStatus @param {() => AsyncIterable<Pin[]>} allMatches
 */
export function pinSelection(onChange, byStatus, allMatches) {
  /** @type {Map<string, Pin>} */
  const pins = new Map();
  /** @type {Pin[]} */
  let page = [];
  let hasOtherPages = false;
  /** How far the selection of all matches has come. @type {'none' | 'running' | 'done'} */
  let search = 'none';
  const bar = h('div', { class: 'selection' });
  const isPageSelected = () => page.every(({ id }) => pins.has(id));

  function draw() {
    for (const box of document.querySelectorAll('input[data-pin]')) {
      if (box instanceof HTMLInputElement) box.checked = box.dataset.pin ? pins.has(box.dataset.pin) : isPageSelected();
    }
    update(bar, pins.size > 0 && [
      iconButton('close', 'Clear selection', () => select([...pins.values()], false)),
      h('strong', { role: 'status' }, `${count(pins.size)} selected${search === 'running' ? ' so far…' : ''}`),
      hasOtherPages && search === 'none' && button('Select all matches', selectAll, { class: 'small quiet' }),
      search !== 'running' && CHANGES.filter(({ removes }) => can(removes ? 'pins:delete' : 'pins:write')).map(changeButton)]);
  }

  /** @param {Change} change */
  function changeButton(change) {
    return button(change.label, async () => {
      await applyDialog(change, pins, byStatus);
      search = 'none';
      draw();
      onChange();
    }, { of: 'selected', class: change.removes ? 'small caution' : 'small' });
  }

  /** Reads the matches now, so that the count is exact and pins that are added later are not affected. */
  async function selectAll() {
    search = 'running';
    draw();
    try {
      for await (const found of allMatches()) {
        if (search !== 'running') return;
        select(found.map((pin) => ({ ...pin, copies: undefined })), true);
      }
      search = 'done';
    } finally {
      if (search === 'running') search = 'none';
      draw();
    }
  }

  /** @param {Pin[]} some @param {boolean} selected */
  function select(some, selected) {
    if (!selected) search = 'none';
    for (const pin of some) {
      if (selected) pins.set(pin.id, pin);
      else pins.delete(pin.id);
    }
    draw();
  }

  return {
    bar,
    /** @param {Pin[]} shown @param {boolean} isPartial */
    setPage(shown, isPartial) {
      hasOtherPages = isPartial;
      page = shown;
      for (const pin of shown.filter(({ id }) => pins.has(id))) pins.set(pin.id, pin);
      draw();
    },
    pageCheckbox() {
      const box = h('input', { type: 'checkbox', 'data-pin': '', 'aria-label': 'Select page' });
      box.checked = isPageSelected();
      box.onchange = () => select(page, box.checked);
      return box;
    },
    /** @param {Pin} pin */
    checkbox(pin) {
      const box = h('input', { type: 'checkbox', 'data-pin': pin.id, 'aria-label': `Select ${pinName(pin)}` });
      box.checked = pins.has(pin.id);
      box.onchange = () => select([pin], box.checked);
      return box;
    },
  };
}
