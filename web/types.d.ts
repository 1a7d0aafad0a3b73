// Shared types.  `tools/web check` generates openapi.d.ts from the served OpenAPI file.
import type { components, paths } from './openapi.d.ts';

declare global {
  type Schemas = components['schemas'];
  type Pin = Schemas['Pin'];
  type Peer = Schemas['Peer'];

  /** The JSON reply of a GET route. */
  type Reply<P extends keyof paths> =
    paths[P] extends { get: { responses: { 200: { content: { 'application/json': infer T } } } } } ? T : never;

  interface Party { name?: string; address?: string; tax_id?: string }

  interface Invoice {
    number: string; owner: string; period: string; date: string; due: string;
    kind: string; status: string; currency: string; total: string;
    serial?: number; net: string; tax: string; balance: string; tax_rate?: string; tax_note?: string;
    payment_instructions?: string; seller?: Party; buyer?: Party;
    payment?: { status: string; url?: string };
    lines: { description: string; amount: string; from?: string; to?: string; arithmetic?: string }[];
  }

  interface TrafficBytes { downloads: number; links: number; proxy: number; gateway: number; total: number }
  interface Traffic extends TrafficBytes { max_traffic: number; days: (TrafficBytes & { day: string })[] }

  type IconName = import('./icons.js').IconName;
  type Child = Node | string | number | null | undefined | false | Child[];
  type Query = Record<string, string | string[] | number | boolean | null | undefined>;

  interface Panel { element: HTMLElement; refresh(): Promise<void> }

  /** What a page is given.  The signal aborts when the user leaves it. */
  interface Visit { arg: string; query: URLSearchParams; signal: AbortSignal }

  var Chart: typeof import('chart.js').Chart;
  var ethereum: { request(call: { method: string; params?: string[] }): Promise<any> } | undefined;
}
