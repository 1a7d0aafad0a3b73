// How CIDs and events are spread over the 256 bucket prefixes.
import { get } from './api.js';
import { choice } from './dialog.js';
import { h } from './dom.js';
import { count, plural, rounded } from './format.js';
import { panel } from './live.js';
import { card, empty, table } from './widgets.js';

const PREFIXES = 256;
const LEVELS = [0, 0.5, 1, 1.5, 3]; // ratios to the mean above which a cell gets the next shade

/** @param {Schemas['Buckets']} spread @param {'cids' | 'events'} measure */
function draw(spread, measure) {
  const unit = measure === 'cids' ? 'CID' : 'event';
  if (spread[measure] === 0) {
    return empty(`No ${unit}s yet`, measure === 'cids' ? 'CIDs are counted by each full sweep.' : 'This view covers the last few minutes.');
  }
  const byPrefix = new Map(spread.buckets.map((bucket) => [bucket.prefix, bucket]));
  const cells = Array.from({ length: PREFIXES }, (_, i) => {
    const prefix = i.toString(16).padStart(2, '0');
    const bucket = byPrefix.get(prefix);
    const ratio = bucket?.[`${measure}_ratio`] ?? 0;
    const shade = bucket && !bucket.by_chance && ratio > 1 ? 'hot' : `level-${LEVELS.filter((level) => ratio > level).length}`;
    return h('span', { class: shade, title: `${prefix}: ${plural(bucket?.[measure] ?? 0, unit)}` });
  });
  const summary = `${plural(spread[measure], unit)} over ${PREFIXES} prefixes; ${count(spread.beyond_chance)} beyond normal variation.`;
  const busiest = spread.buckets.filter((bucket) => bucket[measure] > 0).sort((a, b) => b[measure] - a[measure]).slice(0, 4);
  return h('div', { class: 'heat' },
    h('div', { class: 'stack' },
      h('div', { class: 'heat-map', role: 'img', 'aria-label': summary }, cells),
      h('small', { class: 'heat-key' }, 'None', [0, 1, 2, 3, 4, 5].map((level) => h('span', { class: `level-${level}` })),
        'Over 3× mean', h('span', { class: 'hot' }), 'Outlier'),
      h('small', {}, summary)),
    busiest.length > 0 && table(busiest, [['Busiest prefix', (bucket) => h('code', {}, bucket.prefix)],
      ['Count', (bucket) => count(bucket[measure]), 'number'],
      ['To mean', (bucket) => `${rounded(bucket[`${measure}_ratio`])}×`, 'number']]));
}

/** @param {AbortSignal} signal */
export function heatMap(signal) {
  const measure = choice('Show', 'measure', { events: 'Recent events', cids: 'CIDs' });
  const view = panel(signal, async () => draw(await get('/v1/buckets', signal, { limit: PREFIXES }),
    measure.querySelector('select')?.value === 'cids' ? 'cids' : 'events'), 10000);
  measure.onchange = view.refresh;
  return card('Buckets', view.element, measure);
}
