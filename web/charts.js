// Charts.  Chart.js is loaded by the first page that draws one.
import { h } from './dom.js';

const LIBRARY = '/console/chart.min.js';

/**
 * A chart that can be redrawn with new data.
 * @param {string} label @param {AbortSignal} signal @param {string} className
 */
export function chart(label, signal, className) {
  const canvas = h('canvas', { role: 'img', 'aria-label': label });
  const element = h('div', { class: `chart ${className}`, hidden: true }, canvas);
  /** @type {import('chart.js').Chart | undefined} */
  let drawn;
  signal.addEventListener('abort', () => drawn?.destroy());

  /** @param {any} config A Chart.js configuration. */
  async function draw(config) {
    await import(LIBRARY);
    if (signal.aborted) return;
    const style = getComputedStyle(element);
    Object.assign(Chart.defaults, { color: style.color, borderColor: style.borderColor, animation: false, maintainAspectRatio: false });
    Chart.defaults.font.family = style.fontFamily;
    Chart.defaults.plugins.legend.display = false;
    element.hidden = false;
    drawn ??= new Chart(canvas, config);
    drawn.data = config.data;
    drawn.update();
  }
  return { element, draw };
}
