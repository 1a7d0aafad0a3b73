// Formats values for people.

export const GIB = 2 ** 30;

/** @param {number} n */
export const count = (n) => n.toLocaleString('en');

/** @param {number} n @param {string} one @param {string} [many] */
export const plural = (n, one, many = `${one}s`) => `${count(n)} ${n === 1 ? one : many}`;

/** @param {number} n */
export const rounded = (n) => count(n >= 100 ? Math.round(n) : Number(n.toPrecision(3)));

/** @param {number} n */
export function bytes(n) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB'];
  const power = n < 1024 ? 0 : Math.floor(Math.log2(n) / 10);
  return `${rounded(n / 1024 ** power)} ${units[power]}`;
}

const RELATIVE = new Intl.RelativeTimeFormat('en');
/** @type {[Intl.RelativeTimeFormatUnit, number][]} */
const UNITS = [['year', 365 * 86400], ['day', 86400], ['hour', 3600], ['minute', 60]];

/** @param {string} time */
export function relative(time) {
  const seconds = (Date.parse(time) - Date.now()) / 1000;
  const unit = UNITS.find(([, size]) => Math.abs(seconds) >= size);
  if (!unit) return seconds > 5 ? 'within a minute' : 'just now'; // allows for clock skew
  return RELATIVE.format(Math.round(seconds / unit[1]), unit[0]);
}

/** @param {string} time */
export const absolute = (time) => new Date(time).toLocaleString('en', { dateStyle: 'medium', timeStyle: 'medium' });

/** Shortens a CID or peer id. @param {string} id */
export const abbreviated = (id) => (id.length > 20 ? `${id.slice(0, 10)}…${id.slice(-7)}` : id);

/** @param {string} text */
export const capitalized = (text) => text.charAt(0).toUpperCase() + text.slice(1);

const BLANK = /^[\s\p{Cc}\p{Default_Ignorable_Code_Point}\u2800]*$/u;

/**
 * A user's text for a heading, link or sentence: shortened, or `otherwise` if nothing of it would be visible.
 * @param {string | undefined} text @param {string} otherwise
 */
export function shown(text, otherwise, most = 60) {
  if (BLANK.test(text ?? '')) return otherwise;
  const characters = [...(text ?? '').replace(/\s+/g, ' ').trim()];
  return characters.length > most ? `${characters.slice(0, most - 13).join('')}…${characters.slice(-12).join('')}` : characters.join('');
}

/** @param {{name?: string, cid: string}} pin */
export const pinName = (pin) => shown(pin.name, abbreviated(pin.cid));

/** @param {Record<string, number>} [byStatus] */
export const pinTotal = (byStatus = {}) => Object.values(byStatus).reduce((sum, n) => sum + n, 0);

// A pin's CID is shown in the base in which it was given: 58, 32, 36 or 16.
const BASE58 = '[1-9A-HJ-NP-Za-km-z]';
const CID = `Qm${BASE58}{44}|z${BASE58}{47,}|ba[a-z2-7]{50,}|BA[A-Z2-7]{50,}|k[0-9a-z]{54,}|f01[0-9a-f]{68,}`;
const CID_FORMS = [
  /^(?:(?:https?:\/\/[^/]+)?\/ipfs\/|ipfs:\/\/)(\w{8,})([/?#].*)?$/,
  new RegExp(`^(?:https?://)?(${CID})\\.ipfs\\.[^/?#]+([/?#].*)?$`),
  new RegExp(`^(?:\\S*?ipfs/)?(${CID})([/?#].*)?$`),
];

/** The CID in a path, URL or gateway link.  With `isRoot`, a path below the CID does not count. @param {string} text */
export function cidIn(text, isRoot = false) {
  const [, cid, rest = ''] = CID_FORMS.map((form) => form.exec(text)).find(Boolean) ?? [];
  return isRoot && /^\/[^?#]/.test(rest) ? undefined : cid;
}

/** @param {Peer} peer */
export const peerName = (peer) => shown(peer.name, `Node ${peer.number}`);

/** @param {{peer: string, peer_name?: string, peer_number?: number}} copy */
export const holderName = (copy) => shown(copy.peer_name, copy.peer_number ? `Node ${copy.peer_number}` : abbreviated(copy.peer));

/** @param {Schemas['Replicas']} replicas */
export function replicaRange({ min, max }) {
  if (min < 0) return 'all';
  return min === max ? String(min) : `${min}-${max < 0 ? 'all' : max}`;
}

/** Splits a comma-separated field. @param {string} text */
export const commaList = (text) => text.split(',').map((word) => word.trim()).filter(Boolean);

/** Adds amounts exactly.  All have the same number of decimals. @param {string[]} amounts */
export function decimalSum(amounts) {
  const decimals = amounts[0].split('.')[1]?.length ?? 0;
  const sum = amounts.reduce((total, amount) => total + BigInt(amount.replace('.', '')), 0n);
  const digits = String(sum < 0n ? -sum : sum).padStart(decimals + 1, '0');
  return (sum < 0n ? '-' : '') + (decimals ? `${digits.slice(0, -decimals)}.${digits.slice(-decimals)}` : digits);
}
