// Whether the gateway serves an owner's new pins.
import { call } from './api.js';
import { choice, formDialog, toast } from './dialog.js';
import { h } from './dom.js';
import { panel } from './live.js';
import { audience, readGateway } from './pin_visibility.js';
import { button, card } from './widgets.js';

const DEFAULTS = { on: 'Public on the gateway', off: 'Not public', server: 'As the server’s default' };

/** @param {Schemas['GatewaySettings']} gateway */
const change = (gateway) => formDialog({
  title: 'Change the gateway default',
  body: [choice('New pins', 'value', DEFAULTS, gateway.inherited ? 'server' : gateway.default),
    h('small', {}, 'Existing pins do not change.')],
  submit: 'Save',
  async run({ value }) {
    await call('PUT', '/v1/gateway', { body: { default: value } });
    toast('Default saved.');
  },
});

/** @param {AbortSignal} signal */
export function gatewayTab(signal) {
  /** @type {Panel} */
  const view = panel(signal, async () => {
    const gateway = await readGateway(undefined, signal);
    const isOn = gateway.default === 'on';
    return [
      h('p', {}, h('strong', {}, `New pins are ${isOn ? 'public' : 'not public'} by default.`),
        gateway.inherited && ' This follows the server’s setting.'),
      h('p', { class: 'muted' }, 'For such a pin: ', audience(gateway, isOn)),
      h('div', {}, button('Change default', async () => await change(gateway) && view.refresh())),
    ];
  });
  return card('Gateway', view.element);
}
