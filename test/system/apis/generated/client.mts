// Uploads, lists and removes with the types of openapi-typescript.
import createClient from 'openapi-fetch';
import type { paths } from './openapi.js';

declare const process: { env: Record<string, string> };

const client = createClient<paths>({ baseUrl: process.env.PINFOLD_SERVER, headers: { Authorization: `Bearer ${process.env.PINFOLD_KEY}` } });
const { data: pin, error } = await client.POST('/v1/add', {
  params: { query: { name: 'a b', 'cid-version': 1 } },
  body: {},
  bodySerializer() {
    const form = new FormData();
    form.append('file', new Blob(['generated']), 'a.txt');
    return form;
  },
});
if (!pin || !('id' in pin)) throw new Error(error?.detail);
const { data: page } = await client.GET('/v1/pins');
if (typeof page !== 'object') throw new Error('The list is not JSON.');
console.log(pin.cid, page.pins[0].name);
await client.DELETE('/v1/pins/{id}', { params: { path: { id: pin.id } } });
