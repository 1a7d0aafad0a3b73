// QR codes.  The library, qrcode-generator, is loaded with the first one.
import { drawing } from './icons.js';

const LIBRARY = '/console/qrcode.js';
const QUIET_ZONE = 4; // modules on each side, as the standard requires

/** @typedef {{addData(text: string): void, make(): void, getModuleCount(): number, isDark(row: number, column: number): boolean}} Code */

/** @type {(version: number, errorCorrection: string) => Code} */
let create;

/** The library is not an ES module, and Trusted Types forbid adding a script element, so it exports itself through AMD. */
async function load() {
  /** @param {string[]} _imports @param {() => typeof create} factory */
  const define = (_imports, factory) => {
    create = factory();
  };
  Reflect.set(globalThis, 'define', Object.assign(define, { amd: true }));
  await import(LIBRARY).finally(() => Reflect.deleteProperty(globalThis, 'define'));
}

/** @param {string} text ASCII, such as a URI. */
export async function qrCode(text) {
  await load();
  const code = create(0, 'M'); // 0 chooses the smallest version that fits
  code.addData(text);
  code.make();
  const indexes = [...Array(code.getModuleCount()).keys()];
  const squares = indexes.flatMap((row) => indexes.filter((column) => code.isDark(row, column))
    .map((column) => `M${column + QUIET_ZONE} ${row + QUIET_ZONE}h1v1h-1z`));
  return drawing(squares.join(''), indexes.length + 2 * QUIET_ZONE, { class: 'qr-code', role: 'img', 'aria-label': 'QR code' });
}
