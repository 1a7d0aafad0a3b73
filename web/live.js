// Content that loads, refreshes and pages.  Nothing is requested while the tab is hidden.
import { jsonLines, request } from './api.js';
import { errorBox } from './dialog.js';
import { h, update } from './dom.js';
import { button, empty } from './widgets.js';

const EMPTY_PAGES_MAX = 10; // that are skipped before the user has to ask for more
const SLICE_ROWS = 50;

/** @param {number} ms */
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

const visibilityChange = () =>
  new Promise((resolve) => document.addEventListener('visibilitychange', resolve, { once: true }));

/** Settles once no button is held.  A control that is replaced between press and release would lose its click. */
let released = Promise.resolve();

addEventListener('pointerdown', () => {
  const done = new AbortController();
  const { signal } = done;
  released = new Promise((resolve) => signal.addEventListener('abort', () => setTimeout(resolve))); // after the click
  for (const type of ['pointerup', 'pointercancel', 'contextmenu', 'change', 'blur']) {
    addEventListener(type, () => done.abort(), { signal });
  }
  addEventListener('pointermove', ({ buttons }) => buttons === 0 && done.abort(), { signal }); // a menu has taken the release
});

/**
 * An element that shows what `load` returns, with loading and error states.  After a failed refresh
 * the last content stays below the error.
 * @param {AbortSignal} signal @param {() => Promise<Child>} load @param {number} [everyMs]
 */
export function panel(signal, load, everyMs) {
  const problem = h('div');
  const content = h('div', { class: 'stack' }, h('p', { class: 'loading' }, 'Loading…'));
  let running = false;
  let again = false;
  let loaded = false;
  let timer = 0;

  /** @param {number} ms */
  function schedule(ms) {
    timer ||= setTimeout(async () => {
      if (document.hidden) await visibilityChange();
      refresh();
    }, ms);
  }

  async function refresh() {
    again = running;
    if (running || signal.aborted) return;
    running = true;
    clearTimeout(timer);
    timer = 0;
    try {
      const fresh = await load();
      await released;
      update(content, fresh);
      update(problem);
      loaded = true;
    } catch (error) {
      if (!loaded) update(content);
      if (!signal.aborted) update(problem, errorBox(error, button('Try again', refresh, { class: 'small' })));
    }
    running = false;
    if (again) refresh();
    else if (everyMs) schedule(everyMs);
  }

  refresh();
  return { element: h('div', { class: 'stack' }, problem, content), refresh };
}

/** Calls `action` at most once in `ms`, and always once after the last call. @param {() => void} action @param {number} ms */
export function throttled(action, ms) {
  let timer = 0;
  return () => {
    timer ||= setTimeout(() => {
      timer = 0;
      action();
    }, ms);
  };
}

/** Refreshes the lists of pins after a change that did not start on them, such as an upload or an undo. */
export const announcePinChange = () => dispatchEvent(new Event('pinchange'));

/** Shares one result of `load` for `ms`. @template T @param {() => Promise<T>} load @param {number} ms */
export function cached(load, ms) {
  /** @type {Promise<T> | undefined} */
  let result;
  return () => {
    if (!result) {
      result = load();
      result.then(() => sleep(ms), () => {}).then(() => {
        result = undefined;
      });
    }
    return result;
  };
}

/**
 * Cuts the pages of a route that has no limit of rows into short ones, for pagedPanel().
 * @template T
 * @param {(cursor?: string) => Promise<[T[], string | undefined]>} fetchPage
 * @returns {(cursor?: string) => Promise<[T[], string | undefined]>}
 */
export const slices = (fetchPage) => async (position = '[0]') => {
  const [offset, cursor] = JSON.parse(position);
  const [rows, next] = await fetchPage(cursor ?? undefined);
  const end = offset + SLICE_ROWS;
  return [rows.slice(offset, end), end < rows.length ? JSON.stringify([end, cursor]) : next && JSON.stringify([0, next])];
};

/**
 * A panel that shows one page of a list at a time.
 * @template T
 * @param {AbortSignal} signal
 * @param {(cursor?: string) => Promise<[T[], string | undefined]>} fetchPage Rows, and the next cursor.
 * @param {(rows: T[]) => Child | Promise<Child>} render
 * @param {{everyMs?: number, cursors?: (string | undefined)[], onTurn?: () => void}} [options]
 *   `cursors` has one for each page up to the current one, and is kept up to date.
 */
export function pagedPanel(signal, fetchPage, render, { everyMs, cursors = [undefined], onTurn } = {}) {
  /** @type {string | undefined} */
  let next;
  /** @param {number} page @param {string} [cursor] */
  const turn = (page, cursor) => {
    cursors.splice(page - 1, Infinity, cursor);
    onTurn?.();
    view.refresh();
    if (view.element.getBoundingClientRect().top < 0) view.element.scrollIntoView();
  };
  const view = panel(signal, async () => {
    const page = cursors.length;
    let cursor = cursors[page - 1];
    let rows;
    // A filtered page can be empty and still have a successor.
    for (let skipped = 0; ; skipped++) {
      [rows, next] = await fetchPage(cursor);
      if (rows.length > 0 || !next || skipped === EMPTY_PAGES_MAX) break;
      cursor = next;
    }
    const content = await render(rows);
    const unfinished = rows.length === 0 && next && empty('No match so far', 'Choose Next to search further.');
    return [unfinished || content, (page > 1 || next) && h('div', { class: 'pager' },
      h('span', { class: 'muted' }, `Page ${page}`),
      button('Previous', () => turn(page - 1, cursors[page - 2]), { disabled: page === 1 }),
      button('Next', () => turn(page + 1, next), { disabled: !next }))];
  }, everyMs);
  return view;
}

/**
 * Follows the owner's pin events and reconnects.  Each connection begins with a `ready` event.
 * @param {AbortSignal} signal @param {(event: Schemas['Event']) => void} onEvent @param {Query} [query]
 */
export async function watchEvents(signal, onEvent, query) {
  while (!signal.aborted) {
    if (document.hidden) await visibilityChange();
    // Browsers allow six HTTP/1.1 connections per server, so a hidden tab gives its own up.
    const hidden = new AbortController();
    visibilityChange().then(() => hidden.abort());
    try {
      const response = await request('GET', '/v1/events', {
        query, signal: AbortSignal.any([signal, hidden.signal]), headers: { Accept: 'application/x-ndjson' },
      });
      for await (const event of jsonLines(response)) onEvent(event);
    } catch {
      // Panels report an outage when they refresh.
    }
    await sleep(2000);
  }
}
