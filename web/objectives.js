// The service level objectives.
import { get } from './api.js';
import { h } from './dom.js';
import { rounded } from './format.js';
import { panel } from './live.js';
import { badge, pageHeader, stat } from './widgets.js';

const POLL_MS = 5000;
const OBJECTIVES = {
  pin_latency: 'Request to pinned, p95', assign_latency: 'Assign to pinned, p95', drift: 'Drifted copies', hot_prefix: 'Hot bucket',
  api_availability: 'Failed API requests', gateway_availability: 'Failed gateway requests',
};
/** @type {Record<string, (value: number) => string>} */
const UNITS = {
  seconds: (value) => (value < 1 ? `${rounded(value * 1000)} ms` : `${rounded(value)} s`),
  ratio: (value) => `${rounded(value * 100)}%`,
  times_mean: (value) => (value ? `${rounded(value)}× mean` : 'None'),
};

/** @param {AbortSignal} signal */
async function objectives(signal) {
  const slo = await get('/v1/slo', signal);
  return h('section', { class: 'tiles', 'aria-label': 'Service level objectives' }, slo.objectives.map((objective) => {
    const show = UNITS[objective.unit];
    return stat(OBJECTIVES[objective.name], objective.value === undefined ? '–' : show(objective.value),
      `Target: at most ${show(objective.target)}`,
      badge(objective.status === 'no_data' && objective.count > 0 ? 'few_samples' : objective.status));
  }), slo.complete === false && stat('Servers included', String(slo.servers), 'A server did not answer, so these figures are incomplete.'));
}

/** @param {Visit} visit */
export const objectivesPage = ({ signal }) => [
  pageHeader('Objectives', 'How quickly and evenly the service has worked in the last 30 minutes.'),
  panel(signal, () => objectives(signal), POLL_MS).element,
];
