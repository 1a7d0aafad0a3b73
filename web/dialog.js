// Form fields, modal dialogs and notifications.
import { focusLike, h, update } from './dom.js';
import { capitalized } from './format.js';

let nextId = 0;

/** @param {unknown} error */
export const messageOf = (error) =>
  capitalized(typeof error === 'object' && error && 'message' in error ? String(error.message) : String(error));

/** @param {unknown} error @param {Child} [more] */
export const errorBox = (error, more) =>
  h('div', { class: 'notice bad', role: 'alert' }, h('span', {}, messageOf(error)), more);

/** @param {string} text @param {'good' | 'bad'} [tone] @param {HTMLElement} [action] A button, for which it stays longer. */
export function toast(text, tone = 'good', action) {
  const element = h('div', { class: `toast ${tone}` }, h('span', {}, text), action);
  const expire = () => (element.matches(':hover, :focus-within') ? setTimeout(expire, 1000) : element.remove());
  document.getElementById('toasts')?.replaceChildren(element);
  setTimeout(expire, action || tone === 'bad' ? 15000 : 4000);
}

/** @param {string} label @param {HTMLElement} control @param {string} [hint] */
export function labelled(label, control, hint) {
  control.id = `field-${nextId++}`;
  if (hint) control.setAttribute('aria-describedby', `${control.id}-hint`);
  return h('div', { class: 'field' }, h('label', { for: control.id }, label), control,
    hint && h('small', { id: `${control.id}-hint` }, hint));
}

/**
 * @param {string} label @param {string} name
 * @param {{hint?: string} & Record<string, string | number | boolean | undefined>} [options] Input attributes.
 */
export const field = (label, name, { hint, ...attributes } = {}) =>
  labelled(label, h('input', { name, autocomplete: 'off', spellcheck: 'false', ...attributes }), hint);

/** @param {string} label @param {string} name @param {Record<string, string>} choices @param {string} [value] */
export const choice = (label, name, choices, value) =>
  labelled(label, h('select', { name }, Object.entries(choices).map(([key, text]) =>
    h('option', { value: key, selected: key === value }, text))));

/** @param {string} label @param {string} name @param {boolean} [checked] */
export const checkbox = (label, name, checked) => h('label', { class: 'check' }, h('input', { type: 'checkbox', name, checked }), label);

/** The text fields of a form. @param {HTMLFormElement} form @returns {Record<string, string>} */
export const valuesOf = (form) => Object.fromEntries([...new FormData(form)].flatMap(
  ([name, value]) => (typeof value === 'string' ? [[name, value.trim()]] : [])));

/**
 * Shows a form until `run` succeeds or the user cancels, and resolves to true in the first case.
 * If `run` returns content, the dialog shows it until it is closed.  If it returns false, the form stays open.
 * @param {{title: string, body: Child, submit: Child, danger?: boolean,
 *          run: (values: Record<string, string>, signal: AbortSignal) => Promise<Child | void>}} options
 * @returns {Promise<boolean>}
 */
export function formDialog({ title, body, submit, danger, run }) {
  const opener = document.activeElement;
  const closed = new AbortController();
  const problem = h('div');
  const confirm = h('button', { class: danger ? 'danger' : 'primary' }, submit);
  /** @param {string} label @returns {HTMLButtonElement} */
  const closer = (label) => h('button', { type: 'button', onclick: () => dialog.close() }, label);
  const form = h('form', { class: 'stack' }, body, problem, h('div', { class: 'actions' }, closer('Cancel'), confirm));
  const dialog = h('dialog', { 'aria-label': title }, h('h2', {}, title), form);
  let done = false;

  form.onsubmit = async (event) => {
    event.preventDefault();
    confirm.disabled = true;
    update(problem);
    try {
      const result = await run(valuesOf(form), closed.signal);
      if (result === false) {
        confirm.disabled = false;
        return confirm.focus();
      }
      done = true;
      if (!result) return dialog.close();
      const close = closer('Close');
      form.replaceWith(h('div', { class: 'stack' }, result, h('div', { class: 'actions' }, close)));
      close.focus();
    } catch (error) {
      update(problem, errorBox(error));
      confirm.disabled = false;
      confirm.focus();
      problem.scrollIntoView({ block: 'nearest' }); // the buttons of a long form are always in view
    }
  };
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.onclose = () => {
      closed.abort();
      dialog.remove();
      if (opener && !opener.isConnected) focusLike(opener, document.body);
      resolve(done);
    };
  });
}

/**
 * Asks before a destructive action.
 * @param {string} title @param {string} text @param {string} submit @param {() => Promise<unknown>} action
 */
export const confirmDialog = (title, text, submit, action) =>
  formDialog({ title, body: h('p', {}, text), submit, danger: true, run: async () => void await action() });
