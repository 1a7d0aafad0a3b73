// Adding a node, and the operator commands for one.
import { ApiError, call, path } from './api.js';
import { checkbox, confirmDialog, field, formDialog, toast } from './dialog.js';
import { h } from './dom.js';
import { commaList, peerName, plural } from './format.js';
import { button, notice } from './widgets.js';

/** @param {Peer} peer */
const drainKey = (peer) => `pinfold.drain.${peer.id}`;

/** @param {Peer} peer */
export const copiesLeft = ({ copies }) => (copies ? copies.pinned + copies.pending + copies.leaving : 0);

/** The most copies that this tab has seen during a drain; the server reports only what is left. @param {Peer} peer */
export function drainStart(peer) {
  const most = Math.max(copiesLeft(peer), Number(sessionStorage.getItem(drainKey(peer))));
  sessionStorage.setItem(drainKey(peer), String(most));
  return most;
}

/** @param {Peer} [peer] */
const placementFields = (peer) => [
  h('div', { class: 'pair' }, field('Name', 'name', { value: peer?.name }), field('Zone', 'zone', { value: peer?.zone })),
  field('Tags', 'tags', { value: peer?.tags?.join(', '), hint: 'Separated by commas.' }),
];

export const addNode = () => formDialog({
  title: 'Add node',
  body: [field('Kubo RPC URL', 'url', { required: true, placeholder: 'http://10.0.0.5:5001', hint: 'As the Pinfold server reaches it.' }),
    placementFields()],
  submit: 'Add',
  async run({ url, name, zone, tags }) {
    await call('POST', '/v1/peers', { body: { url, name: name || undefined, zone: zone || undefined, tags: commaList(tags) } });
    toast('Node added.');
  },
});

/** @param {Peer} peer */
const edit = (peer) => formDialog({
  title: 'Edit node',
  body: placementFields(peer),
  submit: 'Save',
  async run({ name, zone, tags }) {
    await call('PATCH', path`/v1/peers/${peer.id}`, { body: { name, zone, tags: commaList(tags) } });
    toast('Node saved.');
  },
});

/** @param {Peer} peer */
async function remove(peer) {
  /** @type {Schemas['DependentList']} */
  const { pins, next } = await call('GET', path`/v1/peers/${peer.id}/dependents`, { query: { limit: 1000 } });
  const last = pins.filter((pin) => pin.last_copy).length;
  return formDialog({
    title: 'Remove node',
    body: [
      h('p', {}, `Remove ${peerName(peer)}? A node that has copies must be drained first, unless it is gone for good.`),
      (last > 0 || next) && notice(`It has the last copy of ${next ? 'at least ' : ''}${plural(last, 'pin')}.`, 'bad'),
      !peer.up && checkbox('The node is gone for good: give up its copies', 'lost'),
    ],
    submit: 'Remove',
    danger: true,
    async run({ lost }) {
      await (lost ? call('POST', path`/v1/peers/${peer.id}/forget`) : call('DELETE', path`/v1/peers/${peer.id}`)).catch((error) => {
        if (lost || !(error instanceof ApiError && error.status === 409)) throw error;
        throw new Error(`The node still has copies. Drain it first${peer.up ? '' : ', or give them up'}.`);
      });
      toast('Node removed.');
    },
  });
}

/** @param {string} url Of a node that has never answered. */
export const removeUnreached = (url) => confirmDialog('Remove node', `Stop trying to reach ${url}?`, 'Remove',
  () => call('DELETE', path`/v1/peers/${url}`));

/** @param {Peer} peer @param {() => void} onChange */
export function nodeActions(peer, onChange) {
  const name = peerName(peer);
  /** @param {string} command @param {string} message */
  const send = async (command, message) => {
    await call('POST', path`/v1/peers/${peer.id}/${command}`);
    toast(message);
    return true;
  };
  const drain = () => confirmDialog('Drain node',
    `Move all copies off ${name}? Each is removed only after it is confirmed on another node.`, 'Drain', () => {
      sessionStorage.setItem(drainKey(peer), String(copiesLeft(peer)));
      return send('drain', `${name} is draining.`);
    });
  const collect = () => confirmDialog('Collect garbage',
    `Delete all unpinned blocks on ${name}? It starts no fetches until the collection ends.`, 'Collect',
    () => send('gc', `Garbage collection is scheduled on ${name}.`));
  /** @param {string} label @param {() => Promise<boolean>} action */
  const offer = (label, action) => button(label, async () => await action() && onChange(), { of: name, class: 'small' });
  return [
    peer.wish === 'active' ? offer('Pause', () => send('pause', `${name} gets no new copies.`))
      : offer('Resume', () => send('resume', `${name} is active.`)),
    peer.wish !== 'draining' && offer('Drain', drain),
    offer('Verify', () => send('verify', `Verification is scheduled on ${name}.`)),
    offer('GC', collect),
    offer('Edit', () => edit(peer)),
    offer('Remove', () => remove(peer)),
  ];
}
