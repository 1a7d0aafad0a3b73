// The servers, the workers, the database and NATS, each with its state and version.
import { ApiError, get } from './api.js';
import { h } from './dom.js';
import { count, plural } from './format.js';
import { panel } from './live.js';
import { badge, card, empty, facts, notice, pageHeader, table } from './widgets.js';

/** @typedef {Schemas['System']} System */

const POLL_MS = 5000;

/** @param {{version?: string}} part */
const version = (part) => part.version ?? 'Unknown';
/** @param {{state: string}} part */
const state = (part) => badge(part.state);
/** @param {{uses_nats?: boolean}} process */
const bus = ({ uses_nats: usesNats }) => (usesNats === undefined ? '–' : usesNats ? 'NATS' : 'gRPC');

/** @param {System} system */
const servers = (system) => card('Servers', table(system.servers, [
  ['Address', (server) => [h('bdi', {}, server.address), server.self && h('small', {}, ' (this one)')]],
  ['State', state],
  ['Version', version],
  ['Shards', ({ first_shard: first, shards }) => `${first} to ${first + shards - 1}`],
  ['Backlog', ({ backlog }) => (backlog === undefined ? '–' : count(backlog)), 'number'],
  system.nats !== undefined && ['Bus', bus],
]));

/** @param {System} system */
const workers = ({ workers: all, nodes_without_worker: unserved, nats }) => card('Workers', [
  unserved > 0 && notice([`${plural(unserved, 'node has', 'nodes have')} no worker. `, h('a', { href: '#/nodes' }, 'Show nodes')], 'bad'),
  all.length === 0 ? empty('No worker is connected') : table(all, [
    ['Worker', ({ name }) => h('bdi', {}, name ?? 'Unnamed')],
    ['State', state],
    ['Version', version],
    ['Nodes up', (worker) => `${count(worker.nodes_up)} of ${count(worker.nodes)}`, 'number'],
    nats !== undefined && ['Bus', bus],
  ])]);

/** @param {System} system */
const database = ({ database: { product, nodes, read_only: readOnly } }) => card('Database', nodes.length === 0
  ? facts({ Product: product, State: badge(readOnly ? 'unwritable' : 'up') })
  : table(nodes, [['Node', ({ address }) => address], ['State', state], ['Product', () => product], ['Version', version]]));

// Without its database a server cannot check the session, so it describes nothing.
const lostDatabase = () => card('Database', [
  facts({ State: badge('down') }),
  notice('This server gets no answer from a majority of the database, and refuses all requests. ' +
    'Run "pinfold cql check" on its host.', 'bad'),
]);

/** @param {System} system */
const nats = (system) => card('NATS', system.nats ? facts({ State: state(system.nats), Version: system.nats.version })
  : h('p', { class: 'muted' }, 'NATS is not configured, and Pinfold does not need it.'));

/** @param {Visit} visit */
export const systemPage = ({ signal }) => [
  pageHeader('System', 'The processes of Pinfold and the services that they use, as this server sees them.'),
  panel(signal, async () => {
    try {
      const system = await get('/v1/system', signal);
      return h('div', { class: 'stack' }, [servers, workers, database, nats].map((part) => part(system)));
    } catch (error) {
      if (!(error instanceof ApiError) || error.subcode !== 'no_database') throw error;
      return h('div', { class: 'stack' }, lostDatabase());
    }
  }, POLL_MS).element,
];
