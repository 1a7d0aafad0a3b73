// Who can read a pin: the mark of a public pin, and the switch in forms.
import { call } from './api.js';
import { h, update } from './dom.js';
import { icon } from './icons.js';

export const GATEWAY_KEY = 'pinfold.gateway';
const NETWORK = 'IPFS nodes that have the CID can still fetch it, so encrypt what is secret.';

/** @typedef {Schemas['GatewaySettings']} Gateway */

/** @param {string} [owner] @param {AbortSignal} [signal] @returns {Promise<Gateway>} */
export const readGateway = (owner, signal) => call('GET', '/v1/gateway', { owner, signal });

/** @param {{meta?: Pin['meta'], gateway?: string}} pin */
export const optsOut = (pin) => (pin.meta?.[GATEWAY_KEY] ?? pin.gateway) === 'off';

/** The ban of another owner is not known here, so its pins count as public.
 * @param {{owner?: string, meta?: Pin['meta']}} pin @param {Gateway} gateway */
export function publicMark(pin, gateway) {
  const isBanned = gateway.banned && (pin.owner ?? gateway.owner) === gateway.owner;
  const isPublic = gateway.enabled && (gateway.serves_stored || !(isBanned || optsOut(pin)));
  return Boolean(isPublic) && h('span', { class: 'badge info public', title: 'Anyone who has the CID can read it on the gateway.' },
    icon('globe'), 'Public');
}

/** @param {Gateway} gateway @param {boolean} isOn The pin's own setting. */
export function audience({ enabled, banned, serves_stored: servesStored }, isOn) {
  if (!enabled) return `This service has no public gateway. ${NETWORK}`;
  if (servesStored) return 'Anyone who has the CID can read it on the gateway, which serves all stored content whatever this setting is.';
  if (banned) return `An admin keeps all pins of this owner off the gateway. ${NETWORK}`;
  if (isOn) return 'Anyone who has the CID can read it on the gateway, without signing in.';
  return `The gateway does not serve it, unless a public pin has the same content. ${NETWORK}`;
}

/**
 * Says who can read a pin, with a switch if there is a gateway.
 * @param {Gateway} gateway @param {boolean} [initial] The setting of an existing pin.
 */
export function visibilityField(gateway, initial = gateway.default === 'on') {
  const box = h('input', { type: 'checkbox', role: 'switch', checked: initial, 'aria-describedby': 'audience' });
  const text = h('small', { id: 'audience' });
  const explain = () => update(text, audience(gateway, box.checked));
  box.onchange = explain;
  explain();
  return {
    element: h('fieldset', { class: 'visibility' }, h('legend', {}, 'Who can read it'),
      gateway.enabled && h('label', { class: 'check' }, box, 'Public on the gateway'), text),
    /** @param {boolean} isOn The setting of what the form turns out to change. */
    startFrom(isOn) {
      initial = isOn;
      box.checked = isOn;
      explain();
    },
    isChanged: () => box.checked !== initial,
    /** The value of `gateway` in a request.  "on" is sent only as a choice, so it never overrides an opt-out unasked. */
    setting() {
      if (!box.checked) return 'off';
      return initial ? undefined : 'on';
    },
  };
}
