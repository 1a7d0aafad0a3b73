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
  /** @type {any} */
  let shown;

  /** @param {any} config A Chart.js configuration. */
  async function draw(config) {
    shown = config;
    await import(LIBRARY);
    if (signal.aborted) return;
    const { color, borderColor, fontFamily } = getComputedStyle(element);
    Object.assign(Chart.defaults, { color, borderColor, animation: false, maintainAspectRatio: false });
    Chart.defaults.font.family = fontFamily;
    Chart.defaults.plugins.legend.display = false;
    element.hidden = false;
    // Chart.js copies the default colours of axes when it creates a chart.
    drawn?.destroy();
    drawn = new Chart(canvas, { ...config, options: { ...config.options } });
  }

  signal.addEventListener('abort', () => drawn?.destroy());
  addEventListener('themechange', () => !element.hidden && draw(shown), { signal });
  return {
    element,
    /** Draws unless the data is unchanged. @param {any} config */
    show: async (config) => (element.hidden || JSON.stringify(config.data) !== JSON.stringify(shown.data)) && draw(config),
  };
}
