// The tray that shows the queue of uploads, and the questions before unfinished ones are lost.
import { callPin } from './api.js';
import { confirmDialog, messageOf, toast } from './dialog.js';
import { h, update } from './dom.js';
import { fileIcon } from './file_icon.js';
import { bytes, count, plural, shown } from './format.js';
import { icon } from './icons.js';
import { announcePinChange } from './live.js';
import { dropUploads, isSent, retryUploads, unfinishedUploads, uploadEvents, uploadJobs } from './uploads.js';
import { button, disclosure, iconButton, progress } from './widgets.js';

/** @typedef {import('./uploads.js').Job} Job */

const ROWS_SHOWN = 50;
const TICK_MS = 300;
const LINGER_MS = 8000; // after all uploads have succeeded
/** @type {Job['state'][]} */
const ORDER = ['running', 'failed', 'waiting', 'done'];

/** @param {Job['state']} wanted */
const jobsIn = (wanted) => uploadJobs().filter(({ state }) => state === wanted);

/** Resolves to true if no upload is unfinished, or the user gives them up. @param {string} action */
export async function confirmDroppingUploads(action) {
  const left = unfinishedUploads().length;
  const text = `${plural(left, 'upload has', 'uploads have')} not finished, and will be cancelled.${
    uploadJobs().some(isSent) ? ' One is already sent, and may still be pinned.' : ''}`;
  if (left > 0 && !await confirmDialog(action, text, action, async () => {})) return false;
  dropUploads();
  return true;
}

function summary() {
  const [all, done, failed] = [uploadJobs().length, jobsIn('done').length, jobsIn('failed').length];
  if (done + failed < all) return `Uploading ${count(done + failed + 1)} of ${count(all)}${failed > 0 ? `, ${count(failed)} failed` : ''}`;
  return failed > 0 ? `${count(failed)} of ${plural(all, 'upload')} failed` : `${plural(all, 'upload')} finished`;
}

/** @param {Job} job */
function transfer({ sent, size, startedAt }) {
  const speed = Math.round(sent / Math.max(0.1, (performance.now() - startedAt) / 1000));
  if (sent === size) return [h('small', {}, 'Pinning…'), progress('Upload progress')];
  return [h('small', {}, `${bytes(sent)} of ${bytes(size)}, ${bytes(speed)}/s`), progress('Upload progress', sent / size)];
}

/** An upload that is already sent becomes a pin, which is then removed. @param {Job} job @param {string} name */
function cancel(job, name) {
  if (!isSent(job)) {
    dropUploads([job]);
    return toast(`Cancelled the upload of ${name}.`);
  }
  if (job.query.replace) return toast(`${name} is already sent. To go back, restore the old version under Removed.`, 'bad');
  if (job.query.publish) return toast(`${name} is already sent. To go back, roll the site back under Sites.`, 'bad');
  toast(`${name} is already sent. Its pin will be removed.`);
  job.onDone = (pin) => callPin('DELETE', { ...pin, owner: job.owner }).then(() => {
    dropUploads([job]);
    announcePinChange();
    toast(`Cancelled the upload of ${name}, and removed its pin.`);
  }, (error) => toast(`${name} is pinned, and could not be removed: ${messageOf(error)}`, 'bad'));
}

/** @param {Job} job @param {HTMLElement} meter Shows the transfer of the running job. */
function row(job, meter) {
  const { item, state, size, error } = job;
  const name = shown(item.name, 'Unnamed');
  return h('li', { class: state, 'data-job': job.id }, fileIcon(item.name, !item.parts[0].file),
    h('div', {}, h('bdi', {}, name), state === 'running' ? meter : h('small', { role: state === 'failed' && 'alert' },
      state === 'failed' ? error : `${bytes(size)}${state === 'waiting' ? ', waiting' : ''}`)),
    state === 'failed' && iconButton('retry', `Retry ${name}`, () => retryUploads([job])),
    state === 'done' ? icon('check') : iconButton('close', `Cancel ${name}`, () => cancel(job, name)));
}

export function initUploadTray() {
  const title = h('strong', { role: 'status' });
  const retryAll = button('Retry all', () => retryUploads(jobsIn('failed')), { class: 'small quiet' });
  const list = h('ul', { tabindex: 0, 'aria-label': 'Files' });
  const meter = h('div', { class: 'gauge' });
  const tray = h('section', { class: 'tray open', 'aria-label': 'Uploads', hidden: true }, list);
  let timer = 0;

  /** Only the meter changes between states, so the buttons stay clickable. */
  function tick() {
    const [running] = jobsIn('running');
    clearTimeout(timer);
    if (running) {
      update(meter, transfer(running));
      timer = setTimeout(tick, TICK_MS);
    } else if (!tray.hidden && unfinishedUploads().length === 0) {
      timer = setTimeout(dropUploads, LINGER_MS);
    }
  }

  uploadEvents.addEventListener('change', () => {
    tray.hidden = uploadJobs().length === 0;
    retryAll.hidden = jobsIn('failed').length < 2;
    update(title, summary());
    update(list, ORDER.flatMap(jobsIn).slice(0, ROWS_SHOWN).map((job) => row(job, meter)));
    tick();
  });
  addEventListener('beforeunload', (event) => unfinishedUploads().length > 0 && event.preventDefault());
  tray.prepend(h('div', { class: 'tray-header' }, title, retryAll, disclosure('chevron', 'Show files', tray),
    iconButton('close', 'Close uploads', () => confirmDroppingUploads('Close uploads'))));
  document.body.append(tray);
}
