// Line icons on a grid of 24 units.  They are decoration: the control that holds one has the label.

const PAGE = 'M14 3H7a2 2 0 0 0-2 2v14a2 2 0 0 0 2 2h10a2 2 0 0 0 2-2V8zM14 3v5h5';
const CIRCLE = 'M3 12a9 9 0 1 0 18 0 9 9 0 1 0-18 0';
const FRAME = 'M5 4h14a2 2 0 0 1 2 2v12a2 2 0 0 1-2 2H5a2 2 0 0 1-2-2V6a2 2 0 0 1 2-2z';
const PATHS = {
  alert: `${CIRCLE}M12 7.5v5M12 16v.5`,
  archive: 'M3 4h18v5H3zM5 9v9a2 2 0 0 0 2 2h10a2 2 0 0 0 2-2V9M10 13h4',
  audio: 'M9 18V6l11-2v12M9 18a2.5 2.5 0 1 1-5 0 2.5 2.5 0 1 1 5 0M20 16a2.5 2.5 0 1 1-5 0 2.5 2.5 0 1 1 5 0',
  box: 'M12 3l8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9',
  chart: 'M4 4v16h16M9 16v-4M14 16V7M19 16v-6',
  check: `${CIRCLE}M8 12.5l3 3 5-6`,
  chevron: 'M6 9l6 6 6-6',
  clock: `${CIRCLE}M12 7v5l3 2`,
  close: 'M6 6l12 12M18 6L6 18',
  code: 'M8 7l-5 5 5 5M16 7l5 5-5 5M13.5 5l-3 14',
  copy: 'M9 9h11v11H9zM5 15H4V4h11v1',
  download: 'M12 4v11M7 10l5 5 5-5M4 20h16',
  edit: 'M4 20l1-4L16 5l3 3L8 19zM14 7l3 3',
  file: PAGE,
  filter: 'M4 7h16M7 12h10M10 17h4',
  folder: 'M3 7a2 2 0 0 1 2-2h4l2 2.5h8a2 2 0 0 1 2 2V17a2 2 0 0 1-2 2H5a2 2 0 0 1-2-2z',
  globe: `${CIRCLE}M3 12h18M12 3c-5 5-5 13 0 18M12 3c5 5 5 13 0 18`,
  home: 'M4 11l8-7 8 7v9h-5v-6H9v6H4z',
  image: `${FRAME}M3 17l5-5 4 4 3-3 6 5M15.5 8.5h.5`,
  invoice: 'M6 3h12v18l-3-2-3 2-3-2-3 2zM9 8h6M9 12h6',
  key: 'M4 16a4 4 0 1 0 8 0 4 4 0 1 0-8 0M11 13l9-9M16 8l3 3',
  link: 'M9.5 14.5l5-5M11 6.5l1.5-1.5a4.5 4.5 0 0 1 6.5 6.5L17.5 13M13 17.5L11.5 19A4.5 4.5 0 0 1 5 12.5L6.5 11',
  menu: 'M4 6h16M4 12h16M4 18h16',
  more: 'M4 12a1 1 0 1 0 2 0 1 1 0 1 0-2 0M11 12a1 1 0 1 0 2 0 1 1 0 1 0-2 0M18 12a1 1 0 1 0 2 0 1 1 0 1 0-2 0',
  plus: 'M12 5v14M5 12h14',
  retry: 'M19.5 14a7.7 7.7 0 1 1-1.5-7l2 2M20 4v5h-5',
  server: 'M4 4h16v6H4zM4 14h16v6H4zM8 7h.5M8 17h.5',
  swap: 'M4 8h15M15 4l4 4-4 4M20 16H5M9 12l-4 4 4 4',
  table: `${FRAME}M3 10h18M3 15h18M9 4v16`,
  text: `${PAGE}M9 13h6M9 17h6`,
  trash: 'M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13M10 11v5M14 11v5',
  upload: 'M12 16V5M7 10l5-5 5 5M4 20h16',
  users: 'M5 8a4 4 0 1 0 8 0 4 4 0 1 0-8 0M2 20c1-7 13-7 14 0M16 4.5a4 4 0 0 1 0 7M19 15.5c1.5 1 2.5 2.5 3 4.5',
  video: `${FRAME}M10 9l5 3-5 3z`,
};

/** @typedef {keyof typeof PATHS} IconName */

/** An SVG of one path in a square. @param {string} outline @param {number} size @param {Record<string, string>} attributes */
export function drawing(outline, size, attributes) {
  const [svg, path] = ['svg', 'path'].map((tag) => document.createElementNS('http://www.w3.org/2000/svg', tag));
  for (const [name, value] of Object.entries({ viewBox: `0 0 ${size} ${size}`, ...attributes })) svg.setAttribute(name, value);
  path.setAttribute('d', outline);
  svg.append(path);
  return svg;
}

/** @param {IconName} name */
export const icon = (name) => drawing(PATHS[name], 24, { class: 'icon', 'aria-hidden': 'true' });
