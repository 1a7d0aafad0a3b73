// Chooses files and folders for an upload.
import { messageOf } from './dialog.js';
import { h, update } from './dom.js';
import { bytes, count, plural, shown } from './format.js';
import { icon } from './icons.js';

/** @typedef {{path: string[], file?: File}} Part A file, or without one a directory. */
/** @typedef {{name: string, parts: Part[]}} Upload What becomes one pin. */

const NAMES_SHOWN = 5;

/** @param {File} file @returns {Upload} */
const fileUpload = (file) => ({ name: file.name, parts: [{ path: [file.name], file }] });

/** @param {FileSystemEntry} entry @param {string[]} parent @returns {Promise<Part[]>} */
async function partsOf(entry, parent) {
  const path = [...parent, entry.name];
  if (entry.isFile) {
    /** @type {File} */
    const file = await new Promise((resolve, reject) => /** @type {FileSystemFileEntry} */ (entry).file(resolve, reject));
    return [{ path, file }];
  }
  const reader = /** @type {FileSystemDirectoryEntry} */ (entry).createReader();
  /** @type {Part[][]} */
  const parts = [[{ path }]];
  for (;;) { // a reader returns about 100 entries at a time
    /** @type {FileSystemEntry[]} */
    const children = await new Promise((resolve, reject) => reader.readEntries(resolve, reject));
    if (children.length === 0) return parts.flat();
    for (const child of children) parts.push(await partsOf(child, path));
  }
}

/** Must be called during the drop event, after which the items are gone. @param {DataTransfer | null} transfer */
export const droppedUploads = (transfer) => Promise.all([...transfer?.items ?? []].flatMap((item) => {
  const [entry, file] = [item.webkitGetAsEntry(), item.getAsFile()];
  if (entry?.isDirectory) return [partsOf(entry, []).then((parts) => ({ name: entry.name, parts }))];
  return file ? [Promise.resolve(fileUpload(file))] : [];
}));

/** A folder picker reports only files, so their directories are derived. @param {File[]} files @returns {Upload[]} */
function folderUploads(files) {
  /** @type {Map<string, Part>} */
  const parts = new Map();
  for (const file of files) {
    const path = file.webkitRelativePath.split('/');
    for (let depth = 1; depth < path.length; depth++) parts.set(path.slice(0, depth).join('/'), { path: path.slice(0, depth) });
    parts.set(file.webkitRelativePath, { path, file });
  }
  return files.length === 0 ? [] : [{ name: files[0].webkitRelativePath.split('/')[0], parts: [...parts.values()] }];
}

/** @param {Part} part */
const isHidden = ({ path }) => path.slice(1).some((name) => name.startsWith('.'));

/** Kubo needs each directory followed at once by its content. @param {Part[]} parts */
export function formOf(parts) {
  const form = new FormData();
  for (const { path, file } of parts.toSorted((a, b) => (a.path.join('\0') < b.path.join('\0') ? -1 : 1))) {
    form.append('file', file?.slice(0, file.size, 'application/octet-stream') ?? new Blob([], { type: 'application/x-directory' }),
      path.map(encodeURIComponent).join('/'));
  }
  return form;
}

/** @param {Part[]} parts */
export const sizeOf = (parts) => parts.reduce((sum, { file }) => sum + (file?.size ?? 0), 0);

/** @param {Upload} item */
function describe({ name, parts }) {
  const size = bytes(sizeOf(parts));
  return `${shown(name, 'Unnamed')} (${parts[0].file ? '' : `${plural(parts.filter(({ file }) => file).length, 'file')}, `}${size})`;
}

/**
 * The controls that choose what to upload.
 * @param {Upload[]} [initial]
 */
export function filePicker(initial = []) {
  let items = initial;
  const files = h('input', { type: 'file', multiple: true, class: 'unseen' });
  const folder = h('input', { type: 'file', webkitdirectory: true, class: 'unseen' });
  const withHidden = h('input', { type: 'checkbox' });
  const hiddenCount = h('span');
  const hiddenChoice = h('label', { class: 'check' }, withHidden, hiddenCount);
  const chosen = h('small');
  const zone = h('div', { class: 'drop-zone' }, icon('upload'),
    h('label', {}, files, h('span', {}, 'Drop files here, or choose files')),
    h('label', {}, folder, h('span', {}, 'Choose a folder')), chosen);
  /** @param {Upload} item */
  const selected = (item) => ({ ...item, parts: item.parts.filter((part) => withHidden.checked || !isHidden(part)) });

  /** @param {Upload[]} list */
  function choose(list) {
    items = list;
    const hidden = items.flatMap(({ parts }) => parts).filter(isHidden).length;
    hiddenChoice.hidden = hidden === 0;
    update(hiddenCount, `Include ${plural(hidden, 'hidden entry', 'hidden entries')}, such as .git`);
    update(chosen, items.slice(0, NAMES_SHOWN).map(selected).map(describe).join(', '),
      items.length > NAMES_SHOWN && ` and ${count(items.length - NAMES_SHOWN)} more`);
  }

  choose(items);
  files.onchange = () => choose([...files.files ?? []].map(fileUpload));
  folder.onchange = () => choose(folderUploads([...folder.files ?? []]));
  withHidden.onchange = () => choose(items);
  zone.ondragover = (event) => event.preventDefault();
  zone.ondrop = (event) => {
    event.preventDefault();
    droppedUploads(event.dataTransfer).then(choose, (error) => {
      choose([]);
      update(chosen, `The dropped files cannot be read. ${messageOf(error)}`);
    });
  };
  return { element: [zone, hiddenChoice], chosen: () => items.map(selected) };
}
