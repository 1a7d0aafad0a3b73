// The signed-in user's second factor.
import { call, get } from './api.js';
import { confirmDialog, field, formDialog } from './dialog.js';
import { h } from './dom.js';
import { panel } from './live.js';
import { qrCode } from './qr_code.js';
import { badge, button, card, copyable } from './widgets.js';

async function enable() {
  /** @type {{secret: string, uri: string}} */
  const { secret, uri } = await call('POST', '/v1/auth/totp');
  return formDialog({
    title: 'Set up a second factor',
    body: [h('p', {}, 'Scan this code with your authenticator app, or enter the secret.'), await qrCode(uri), copyable(secret, 'secret'),
      uri.startsWith('otpauth://') && h('a', { href: uri }, 'Open in an app on this device'),
      field('Code from the app', 'code', { required: true, inputmode: 'numeric', autocomplete: 'one-time-code' })],
    submit: 'Turn on',
    async run({ code }) {
      /** @type {{recovery_codes: string[]}} */
      const { recovery_codes: codes } = await call('POST', '/v1/auth/totp/confirm', { body: { code } });
      return [h('p', {}, 'Keep these recovery codes. Each works once, and they are not shown again.'),
        copyable(codes.join('\n'), 'recovery codes')];
    },
  });
}

const disable = () =>
  confirmDialog('Turn off the second factor', 'Signing in will no longer need a code, and your recovery codes stop working.',
  'Turn off', () => call('DELETE', '/v1/auth/totp'));

/** @param {AbortSignal} signal */
export function totpTab(signal) {
  /** @type {Panel} */
  const view = panel(signal, async () => {
    const { totp, subject } = await get('/v1/auth/whoami', signal);
    return [
      h('p', {}, badge(totp ? 'active' : 'off'), ' for ', h('code', {}, subject)),
      h('p', {}, 'With a second factor, signing in and sensitive actions need a code from an authenticator app.'),
      h('div', {}, totp ? button('Turn off', async () => await disable() && view.refresh(), { class: 'caution' })
        : button('Set up', async () => await enable() && view.refresh(), { class: 'primary' })),
    ];
  });
  return card('Second factor', view.element);
}
