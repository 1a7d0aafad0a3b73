// A back end that keeps the key, and gives its page one upload link at a time.  It needs Node.js 20.
//
//   PINFOLD_SERVER=https://pins.example.com PINFOLD_KEY=... PORT=3000 node server.mjs
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';

const { PINFOLD_SERVER, PINFOLD_KEY, PORT = '3000' } = process.env;
const page = await readFile(new URL('index.html', import.meta.url));

async function createLink() {
  const reply = await fetch(`${PINFOLD_SERVER}/v1/upload-links`, {
    method: 'POST',
    headers: { Authorization: `Bearer ${PINFOLD_KEY}`, 'Content-Type': 'application/json' },
    body: JSON.stringify({ ttl: '5m', max_size: 10_000_000, pin: { tags: ['from-browser'] } }),
  });
  if (!reply.ok) throw new Error(`${reply.status}: ${await reply.text()}`);
  return PINFOLD_SERVER + (await reply.json()).path;
}

createServer(async (request, response) => {
  if (request.method !== 'POST') return response.writeHead(200, { 'Content-Type': 'text/html' }).end(page);
  try {
    response.end(await createLink()); // A real application first checks that its user is signed in.
  } catch (error) {
    console.error(error);
    response.writeHead(502).end();
  }
}).listen(Number(PORT), '127.0.0.1', () => console.log(`Open http://127.0.0.1:${PORT}/`));
