// What a new user needs: the first steps, and how to connect a client.
import { get } from './api.js';
import { h } from './dom.js';
import { addPins } from './pin_add.js';
import { can, me, seesAllPins } from './session.js';
import { button, copyable, empty } from './widgets.js';

/** @param {string} key @param {boolean} mayWrite */
export const clientSetup = (key, mayWrite) => [
  mayWrite && [h('p', {}, 'To upload a file:'),
    copyable(`curl -H 'Authorization: Bearer ${key}' -F file=@photo.jpg '${location.origin}/v1/add?name=photo.jpg'`, 'upload command')],
  h('p', {}, 'The Pinning Service API endpoint:'), copyable(location.origin, 'endpoint'),
  h('p', {}, 'To pin from Kubo:'), copyable(`ipfs pin remote service add pinfold ${location.origin} ${key}`, 'command'),
];

/** @param {boolean} [needsNode] */
export const firstSteps = (needsNode) => h('div', { class: 'empty' }, h('strong', {}, 'No pins yet'),
  can('pins:write') && !needsNode && h('p', {}, button('Upload files', addPins, { icon: 'plus', class: 'primary' })),
  can('pins:write') && h('ol', { class: 'steps' },
    needsNode && h('li', {}, h('a', { href: '#/nodes' }, 'Add a Kubo node'), ' to hold the copies.'),
    h('li', {}, 'Upload a file or a folder, or paste a CID.'),
    can('keys:write') ? h('li', {}, h('a', { href: '#/access/keys' }, 'Create a key'), ' to pin from Kubo or a script.')
      : h('li', {}, 'Or pin from Kubo: ', h('code', {}, `ipfs pin remote service add pinfold ${location.origin} YOUR_KEY`))));

/** For an owner without pins.  An admin's own owner often has none although the service has many. @param {AbortSignal} signal */
export async function ownerWithoutPins(signal) {
  const others = seesAllPins() && await get('/v1/pins', signal, { all_owners: true, limit: 1 });
  if (!others || (others.pins.length === 0 && !others.next)) return firstSteps();
  return empty(`Owner ${me().owner} has no pins`,
    ['Other owners have pins. ', h('a', { href: '#/pins?all=true' }, 'Show the pins of all owners')]);
}
