// Receives webhooks and verifies their signatures.  It needs Node.js 20.
//
//   WEBHOOK_SECRET=whsec_... PORT=3001 node webhook.mjs
import { createHmac, timingSafeEqual } from 'node:crypto';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';

const key = Buffer.from((process.env.WEBHOOK_SECRET ?? '').replace('whsec_', ''), 'base64');
if (key.length === 0) throw new Error('Set WEBHOOK_SECRET.');

/** @param {import('node:http').IncomingHttpHeaders} headers @param {Buffer} body As it arrived, not parsed and written again. */
function isAuthentic(headers, body) {
  const time = headers['webhook-timestamp'];
  const mac = createHmac('sha256', key).update(`${headers['webhook-id']}.${time}.`).update(body).digest('base64');
  const expected = Buffer.from(`v1,${mac}`);
  const signatures = String(headers['webhook-signature']).split(' ').map((text) => Buffer.from(text));
  return Math.abs(Date.now() / 1000 - Number(time)) < 300 &&
    signatures.some((given) => given.length === expected.length && timingSafeEqual(given, expected));
}

createServer(async (request, response) => {
  const body = await buffer(request).catch(() => Buffer.alloc(0));
  if (!isAuthentic(request.headers, body)) return response.writeHead(401).end();
  const { type, data } = JSON.parse(body.toString());
  console.log(type, data.cid ?? '');
  response.writeHead(204).end();
}).listen(Number(process.env.PORT ?? 3001), '127.0.0.1', () => console.log('listening'));
