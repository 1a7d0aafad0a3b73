// Usage: GATEWAY ROUTER URL...  Prints the status and the SHA-256 of each ipfs:// URL, as a JSON line.
// Helia is built without libp2p, so it uses no other addresses than these two.
import { createHash } from 'node:crypto';
import { withHTTP } from '@helia/http';
import { createVerifiedFetch } from '@helia/verified-fetch';
import { createHeliaLight } from 'helia';

const [gateway, router, ...urls] = process.argv.slice(2);
const sources = { delegatedRouters: [router], recursiveGateways: [gateway], allowLocal: true };
const verifiedFetch = await createVerifiedFetch(await withHTTP(createHeliaLight(), sources).start());

for (const url of urls) {
  const reply = await verifiedFetch(url, { signal: AbortSignal.timeout(100_000) });
  const body = Buffer.from(await reply.arrayBuffer());
  console.log(JSON.stringify([reply.status, createHash('sha256').update(body).digest('hex')]));
}
process.exit(0);
