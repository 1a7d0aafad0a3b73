// Builds and updates elements.  Strings always become text nodes, never markup.

const DIRECTION_CONTROLS = /[\u202a-\u202e\u2066-\u2069]/g;

/** Shows the controls that would reorder the text around them as escapes, as the command line does. @param {string} text */
const visible = (text) => text.replace(DIRECTION_CONTROLS, (control) => `\\u${control.charCodeAt(0).toString(16)}`);

/** @param {Child} child @returns {Node[]} */
function nodesOf(child) {
  if (Array.isArray(child)) return child.flatMap(nodesOf);
  if (child === null || child === undefined || child === false || child === '') return [];
  return [child instanceof Node ? child : document.createTextNode(visible(String(child)))];
}

/**
 * An attribute `onNAME` adds a listener.  Attributes that are false or undefined are left out.
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag
 * @param {Record<string, string | number | boolean | undefined | ((event: any) => unknown)>} [attributes]
 * @param {Child[]} children
 */
export function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function') element.addEventListener(name.slice(2), value);
    else if (value !== false && value !== undefined) element.setAttribute(name, value === true ? '' : String(value));
  }
  element.append(...nodesOf(children));
  return element;
}

/** @param {Element} element */
const identity = (element) =>
  element.getAttribute('href') ?? element.getAttribute('aria-label') ?? element.textContent;

/**
 * Replaces an element's children unless they are unchanged, and keeps the keyboard focus.
 * @param {HTMLElement} parent @param {Child[]} children
 */
export function update(parent, ...children) {
  const nodes = nodesOf(children);
  if (nodes.length === parent.childNodes.length && nodes.every((node, i) => node.isEqualNode(parent.childNodes[i]))) {
    return;
  }
  const focused = parent.contains(document.activeElement) ? document.activeElement : null;
  parent.replaceChildren(...nodes);
  if (focused) focusLike(focused, parent);
}

/**
 * Focuses the control that has replaced `old`, if there is one.
 * @param {Element} old @param {HTMLElement} parent
 */
export function focusLike(old, parent) {
  const twin = [...parent.querySelectorAll(old.tagName)].find((element) => identity(element) === identity(old));
  if (twin instanceof HTMLElement) twin.focus({ preventScroll: true });
}
