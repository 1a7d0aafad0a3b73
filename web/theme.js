// The light or dark theme: the user's choice, else the system's.  A change fires `themechange` on the window.

const KEY = 'pinfold.theme';
const system = matchMedia('(prefers-color-scheme: dark)');

const theme = () => localStorage.getItem(KEY) ?? (system.matches ? 'dark' : 'light');

export const otherTheme = () => (theme() === 'dark' ? 'light' : 'dark');

function apply() {
  document.documentElement.dataset.theme = theme();
  dispatchEvent(new Event('themechange'));
}

export function toggleTheme() {
  localStorage.setItem(KEY, otherTheme());
  apply();
}

export function initTheme() {
  system.addEventListener('change', apply);
  apply();
}
