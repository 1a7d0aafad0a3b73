// Browses inside a pin.  Content is only ever decoded into pixels or text, so it cannot run.
import { callPin, jsonLines, path as escaped, request } from './api.js';
import { h } from './dom.js';
import { fileIcon, knownFolders } from './file_icon.js';
import { abbreviated, bytes, pinName, shown } from './format.js';
import { pagedPanel, panel } from './live.js';
import { download } from './pin_share.js';
import { pinAddress } from './pin_view.js';
import { button, card, copyable, empty, fileName, fileTable, pageHeader } from './widgets.js';

/** @typedef {Schemas['Entry']} Entry */

const PAGE_SIZE = 100;
const TEXT_BYTES = 64 * 1024;
const IMAGE_BYTES = 16 * 1024 * 1024;
const IMAGE_PIXELS = 1600; // of the longer side
const IMAGE_START = /^(\x89PNG|\xff\xd8\xff|GIF8[79]a|RIFF.{4}WEBP|.{4}ftypavif)/s;
const VIDEO_START = /^(.{4}ftyp(iso|mp4|avc|M4V|qt|dash)|.E\xdf\xa3)/s; // MP4, QuickTime, WebM and Matroska

/**
 * Reads a page of a directory's stream, and drops the rest.
 * @param {Pin} pin @param {string} path @param {number} skip @param {AbortSignal} signal
 */
async function readEntries(pin, path, skip, signal) {
  /** @type {Entry[]} */
  const entries = [];
  let seen = 0;
  const response = await request('GET', escaped`/v1/pins/${pin.id}/entries`, { query: { path }, owner: pin.owner, signal });
  for await (const entry of jsonLines(response)) {
    if (entries.length === PAGE_SIZE) return { entries, next: String(seen) };
    if (seen++ >= skip) entries.push(entry);
  }
  return { entries };
}

/** @param {Pin} pin @param {string} path @param {AbortSignal} signal */
function directory(pin, path, signal) {
  /** Such names cannot be part of a path. @param {string} name */
  const isReachable = (name) => !/^\.{0,2}$|\//.test(name);
  return pagedPanel(signal, async (cursor) => {
    const { entries, next } = await readEntries(pin, path, Number(cursor ?? 0), signal);
    return [entries, next];
  }, (entries) => (entries.length === 0 ? empty('This directory is empty') : fileTable(entries, [
    ['Name', ({ name = '', cid, type }) => fileName(fileIcon(name, type === 'directory'), h(isReachable(name) ? 'a' : 'span',
      { href: isReachable(name) && pinAddress(pin, `${path.replace(/\/$/, '')}/${name}`) }, shown(name, abbreviated(cid)))), 'wide'],
    ['Size', ({ size, missing }) => (missing ? 'Missing' : size === undefined ? '–' : bytes(size)), 'number'],
    ['CID', ({ cid }) => h('code', { title: cid }, abbreviated(cid)), 'optional'],
  ]))).element;
}

/** @param {Blob} data */
async function picture(data) {
  const bitmap = await createImageBitmap(data).catch(() => undefined);
  if (!bitmap) return empty('No preview', 'The image cannot be decoded.');
  const scale = Math.min(1, IMAGE_PIXELS / Math.max(bitmap.width, bitmap.height));
  const canvas = h('canvas', { class: 'preview', role: 'img', 'aria-label': `Image of ${bitmap.width} by ${bitmap.height} pixels`,
    width: Math.ceil(bitmap.width * scale), height: Math.ceil(bitmap.height * scale) }, 'Image');
  canvas.getContext('2d')?.drawImage(bitmap, 0, 0, canvas.width, canvas.height);
  bitmap.close();
  return canvas;
}

/** A download link lets the browser fetch only the ranges that it plays. @param {Pin} pin @param {string} path */
async function video(pin, path) {
  const link = await callPin('POST', pin, '/links', { body: { path, ttl: '1h' } });
  const player = h('video', { class: 'preview', controls: true, preload: 'metadata', src: link.path, 'aria-label': 'Video' }, 'Video');
  player.onerror = () => player.replaceWith(empty('No preview', 'The video cannot be played. Reload the page, or download the file.'));
  return player;
}

/** @param {Uint8Array} data @param {boolean} isCut It may end within a character. */
function textOf(data, isCut) {
  try {
    return data.includes(0) ? undefined : new TextDecoder('utf-8', { fatal: true }).decode(data, { stream: isCut });
  } catch {
    return undefined;
  }
}

/** @param {Pin} pin @param {string} path @param {number} size @param {AbortSignal} signal */
async function preview(pin, path, size, signal) {
  /** @param {number} length */
  const read = async (length) => (await request('GET', escaped`/v1/pins/${pin.id}/content`,
    { query: { path }, owner: pin.owner, signal, headers: { Range: `bytes=0-${length - 1}` } })).blob();
  if (size === 0) return empty('This file is empty');
  const start = await read(TEXT_BYTES);
  const data = new Uint8Array(await start.arrayBuffer());
  const isCut = size > TEXT_BYTES;
  const magic = String.fromCharCode(...data.subarray(0, 12));
  if (VIDEO_START.test(magic)) return video(pin, path);
  if (IMAGE_START.test(magic)) {
    return size > IMAGE_BYTES ? empty('No preview', `The image is larger than ${bytes(IMAGE_BYTES)}.`)
      : picture(isCut ? await read(size) : start);
  }
  const text = textOf(data, isCut);
  if (text === undefined) return empty('No preview', 'The file is not an image, a video or UTF-8 text.');
  return [h('pre', { class: 'preview', tabindex: 0 }, text),
    isCut && h('small', {}, `This is the first ${bytes(TEXT_BYTES)} of ${bytes(size)}.`)];
}

/** @param {Pin} pin @param {string[]} names */
const breadcrumbs = (pin, names) => h('nav', { 'aria-label': 'Path' }, ['', ...names].map((name, depth) => [
  depth > 0 && ' / ',
  depth > 0 ? h('a', { href: pinAddress(pin, `/${names.slice(0, depth).join('/')}`) }, shown(name, '…'))
    : h('a', { href: pinAddress(pin) }, pinName(pin))]));

/** @param {Pin} pin @param {string} path @param {Entry} entry @param {AbortSignal} signal */
function entryView(pin, path, entry, signal) {
  if (entry.type === 'directory' && path === '/') knownFolders.add(pin.cid);
  if (entry.type === 'directory') return directory(pin, path, signal);
  if (entry.type === 'file') return panel(signal, () => preview(pin, path, entry.size ?? 0, signal)).element;
  if (entry.type === 'symlink') return h('p', {}, 'A symbolic link to ', h('code', {}, entry.target));
  return empty('No preview', 'This content is not a file or a directory.');
}

/** What a pin's own page shows of its content. @param {Pin} pin @param {AbortSignal} signal */
export const rootContent = (pin, signal) => (pin.mode === 'direct' ? empty('No preview', 'A direct pin keeps only one block.')
  : panel(signal, async () => entryView(pin, '/', await callPin('GET', pin, '/stat', { signal }), signal)).element);

const downloadLabels = { file: 'Download', directory: 'Download as tar' };

/** @param {{id: string, owner?: string}} ref @param {string} path @param {AbortSignal} signal */
export const contentPage = (ref, path, signal) => [
  h('a', { class: 'back', href: pinAddress(ref) }, '← Back to the pin'),
  panel(signal, async () => {
    /** @type {[Pin, Entry]} */
    const [found,
      entry] = await Promise.all([callPin('GET', ref, '', { signal }), callPin('GET', ref, '/stat', { signal, query: { path } })]);
    const pin = { ...found, ...ref };
    const names = path.split('/').filter(Boolean);
    return [
      pageHeader(shown(names.at(-1), pinName(pin)), names.length > 0 && breadcrumbs(pin, names),
        button(downloadLabels[/** @type {keyof typeof downloadLabels} */ (entry.type)] ?? 'Download as CAR',
          () => download(pin, path), { icon: 'download', class: 'primary' })),
      card('Content', [copyable(entry.cid, 'CID'), entryView(pin, path, entry, signal)]),
    ];
  }).element,
];
