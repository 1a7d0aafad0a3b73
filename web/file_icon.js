// The icon of a pin or a directory entry.
import { h } from './dom.js';
import { icon } from './icons.js';

/** @type {[IconName, RegExp][]} */
const KINDS = [
  ['image', /\.(png|jpe?g|gif|webp|avif|svg|heic|tiff?|bmp|ico)$/i],
  ['video', /\.(mp4|m4v|mov|mkv|webm|avi)$/i],
  ['audio', /\.(mp3|m4a|wav|flac|ogg|opus)$/i],
  ['archive', /\.(zip|tar|t?gz|bz2|xz|zst|7z|rar|car|iso|deb)$/i],
  ['table', /\.(csv|tsv|xlsx?|ods|parquet)$/i],
  ['code', /\.(html?|css|m?js|ts|json|xml|ya?ml|toml|py|sh|wasm)$/i],
  ['text', /\.(txt|md|pdf|docx?|odt|rtf|log|epub)$/i],
];

/** @param {IconName} kind */
const tile = (kind) => h('span', { class: 'file-icon', 'data-kind': kind }, icon(kind));

/** @param {string} name */
const kindOf = (name) => KINDS.find(([, pattern]) => pattern.test(name))?.[0];

/** @param {string} name @param {boolean} isFolder */
export const fileIcon = (name, isFolder) => tile(isFolder ? 'folder' : kindOf(name) ?? 'file');

/** The CIDs that a node has reported as folders since this page was loaded. @type {Set<string>} */
export const knownFolders = new Set();

/**
 * Only a node knows whether DAG-PB is a folder or a file, so such a pin has a neutral icon until it was opened.
 * @param {{name?: string, cid: string}} pin
 */
export function pinIcon({ name = '', cid }) {
  if (knownFolders.has(cid)) return tile('folder');
  return tile(kindOf(name) ?? (cid.startsWith('bafk') ? 'file' : 'box'));
}
