// Uploads a file or a folder, prints its URL, lists the pins, and removes the new pin.  It needs Node.js 20.
//
//   PINFOLD_SERVER=https://pins.example.com PINFOLD_KEY=... node upload.mjs PATH
import { openAsBlob } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';

const { PINFOLD_SERVER, PINFOLD_KEY } = process.env;

/** @param {string} method @param {string} path @param {FormData} [body] */
async function call(method, path, body) {
  const reply = await fetch(PINFOLD_SERVER + path, { method, body, headers: { Authorization: `Bearer ${PINFOLD_KEY}` } });
  if (!reply.ok) throw new Error(`${reply.status}: ${await reply.text()}`);
  return reply;
}

/** A folder is sent as its files, each named by its path. @param {FormData} form @param {string} path @param {string} name */
async function addFiles(form, path, name) {
  if (!(await stat(path)).isDirectory()) return form.append('file', await openAsBlob(path), encodeURIComponent(name));
  for (const child of await readdir(path)) {
    if (!child.startsWith('.')) await addFiles(form, join(path, child), `${name}/${child}`);
  }
}

const name = basename(resolve(process.argv[2]));
const form = new FormData();
await addFiles(form, process.argv[2], name);
const pin = await (await call('POST', `/v1/add?name=${encodeURIComponent(name)}`, form)).json();
console.log('uploaded', pin.url ?? pin.cid);

for (let query = '?limit=100'; query;) {
  const page = await (await call('GET', `/v1/pins${query}`)).json();
  for (const listed of page.pins) console.log('pin', listed.cid, listed.name ?? '');
  query = page.next && `?limit=100&cursor=${encodeURIComponent(page.next)}`;
}

await call('DELETE', `/v1/pins/${pin.id}`);
console.log('removed', pin.id);
