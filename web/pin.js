// One pin: its content, its settings, its copies, and the nodes that were left out.
import { callPin } from './api.js';
import { h, update } from './dom.js';
import { pinIcon } from './file_icon.js';
import { bytes, capitalized, holderName, pinName, plural } from './format.js';
import { cached, panel } from './live.js';
import { contentPage, rootContent } from './pin_content.js';
import { pinControls } from './pin_menu.js';
import { lastPosition } from './pin_search.js';
import { incompleteCard, unfinishedNotices } from './pin_unfinished.js';
import { copyCount, isReadable, pinStatus } from './pin_view.js';
import { publicMark, readGateway } from './pin_visibility.js';
import { isTenant, me } from './session.js';
import { isBeingReplaced } from './uploads.js';
import { badge, card, chips, copyable, empty, facts, notice, pageHeader, progress, table, when } from './widgets.js';

/** A peer id tells a tenant nothing. @param {Parameters<typeof holderName>[0]} node @param {string} otherwise */
const nodeName = (node, otherwise) => (isTenant() && !node.peer_name && !node.peer_number ? otherwise : holderName(node));

/** @param {Schemas['Copy']} copy @param {Pin} pin */
function copyProgress(copy, pin) {
  if (copy.state === 'pinning') {
    const fetched = copy.fetched_bytes ?? 0;
    if (pin.unfinished?.not_found) return 'Not found on the network yet';
    if (fetched === 0 && (copy.fetched_blocks ?? 0) <= 1) return 'Looking for the content';
    return h('div', { class: 'gauge' }, h('small', {}, `${bytes(fetched)}, ${plural(copy.fetched_blocks ?? 0, 'block')}`),
      progress(`Fetch on ${holderName(copy)}`, pin.size ? fetched : undefined, pin.size));
  }
  if (copy.queue_position) return `Position ${copy.queue_position}${copy.queue_at_least ? ' or later' : ''} in the queue`;
  if (copy.next_retry) return ['Next attempt ', Date.parse(copy.next_retry) > Date.now() + 5000 ? when(copy.next_retry) : 'is due'];
  if (copy.state === 'pinned') return ['Confirmed ', when(copy.confirmed ?? copy.observed, '')];
  return '–';
}

/** @param {Schemas['Copy']} copy */
function copyState(copy) {
  if (copy.lost) return 'lost';
  if (copy.scrub?.result === 'damaged') return 'damaged';
  return copy.desired || copy.state === 'pinned' || copy.state === 'unpinned' ? copy.state : 'unpinning';
}

/** @param {Schemas['Copy']} copy */
function lastScrub({ scrub }) {
  if (!scrub) return 'Not yet';
  return [scrub.result === 'skipped' ? 'Not checked ' : `${capitalized(scrub.result)} `, when(scrub.time, '')];
}

/** @param {Pin} pin */
function copies(pin) {
  if (!pin.copies?.length) return empty('No copies yet', 'No node has been assigned to this pin.');
  return table(pin.copies, [
    ['Node', (copy) => [h('strong', {}, nodeName(copy, `Copy ${(pin.copies?.indexOf(copy) ?? 0) + 1}`)),
      copy.zone && h('small', { class: 'line' }, copy.zone)]],
    ['State', (copy) => [badge(copyState(copy)), copy.peer_up === false && badge('down')]],
    ['Progress', (copy) => copyProgress(copy, pin)],
    ['Last scrub', lastScrub],
    ['Attempts', (copy) => copy.attempts, 'number'],
    ['Last error', (copy) => capitalized(copy.error ?? copy.failure ?? '–'), 'wide'],
  ]);
}

/** @param {Pin} pin */
const internals = (pin) => ({ Priority: pin.priority, Mode: capitalized(pin.mode) });

/** @param {Pin} pin */
const details = (pin) => [copyable(pin.cid, 'CID'), facts({
  Owner: pin.owner,
  Size: pin.size === undefined ? 'Not known yet' : `${pin.size_estimated ? 'About ' : ''}${bytes(pin.size)}`,
  Copies: copyCount(pin), Created: when(pin.created), Expires: when(pin.expires, 'Never'),
  ...!isTenant() && internals(pin), Tags: chips(pin.tags), Zones: chips(pin.zones), 'Node tags': chips(pin.peer_tags),
  Gateway: pin.url && h('a', { href: pin.url, target: '_blank', rel: 'noopener noreferrer' }, 'Open on the gateway'),
  Id: h('code', {}, pin.id), Origins: chips([...pin.origins ?? [], ...pin.origin_urls ?? []]),
  'Off-site copy': pin.offsite && capitalized(pin.offsite.replace('_', ' ')),
  'Last fetch': chips(pin.origin_status?.map(({ url, status }) => `${url}: ${status}`)),
  'Full name': pin.name?.trim() !== pinName(pin) && pin.name?.trim(),
  Metadata: chips(Object.entries(pin.meta ?? {}).map(([key, value]) => `${key}=${value}`)),
})];

/** @param {Pin} pin */
const notices = (pin) => [
  pin.lost && notice('No whole copy is left. The pin recovers if a node returns or somebody provides the content.'),
  unfinishedNotices(pin),
  pin.kept && notice(`The replaced content ${pin.kept.cid} is kept and charged until this content is pinned.`),
  Boolean(pin.missing_copies) && notice(`No node is available for ${plural(pin.missing_copies ?? 0, 'copy', 'copies')}.`),
];

/** @param {Pin} pin */
const leftOut = ({ left_out: nodes = [] }) => nodes.length > 0 && card('Nodes left out', table(nodes, [
  ['Node', (node) => h('strong', {}, nodeName(node, 'A node'))], ['Reason', (node) => capitalized(node.reason)],
  nodes.some((node) => node.remedy) && ['What to do', (node) => capitalized(node.remedy ?? '–'), 'wide']]));

/** @param {Visit} visit */
export function pinPage({ arg, query, signal }) {
  const ref = { id: arg, owner: query.get('owner') ?? undefined };
  const list = lastPosition(me().owner)?.address ?? '#/pins';
  if (query.has('path')) return contentPage(ref, query.get('path') ?? '/', signal);
  const [content, settings, folded, placement] = [0, 1, 2, 3].map(() => h('div', { class: 'stack' }));
  const more = isTenant() && h('details', {}, h('summary', {}, 'More details'), folded);
  const body = h('div', { class: 'pin-page', hidden: true }, card('Content', content), card('Details', [settings, more]), placement);
  /** Content never changes, so it is read again only when it has become whole. @type {Child} */
  let preview;
  let wasWhole = false;
  /** @type {Child} */
  let last;
  const gateway = cached(() => readGateway(ref.owner, signal), 10000);
  const incomplete = incompleteCard(signal, () => { view.refresh(); });
  const view = panel(signal, async () => {
    if (last && (document.querySelector('dialog') || isBeingReplaced(arg))) return last; // the pin may be gone at any moment
    /** @type {Pin} */
    const pin = { ...await callPin('GET', ref, '', { signal }), ...ref };
    if (!wasWhole && pin.pinned_copies > 0) preview = undefined;
    wasWhole = pin.pinned_copies > 0;
    preview ||= isReadable(pin) && rootContent(pin, signal);
    update(content, preview || empty('No preview', 'The content appears here when a node that is up has a copy.'));
    update(settings, details(pin));
    update(folded, facts({ ...internals(pin), 'Peer ids': chips(pin.copies?.map((copy) => copy.peer)) }));
    update(placement, incomplete(pin), card('Copies', copies(pin)), leftOut(pin));
    body.hidden = false;
    last = [
      pageHeader([pinIcon(pin), h('bdi', {}, pinName(pin)), ' ', pinStatus(pin), publicMark(pin, await gateway())], undefined,
        pinControls(pin, { onChange: () => location.hash.includes(arg) && view.refresh(), onRemoved: () => location.assign(list) })),
      notices(pin),
    ];
    return last;
  }, 2000);
  return [h('a', { class: 'back', href: list }, '← All pins'), view.element, body];
}
