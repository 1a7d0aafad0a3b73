// Starts the console and shows the page that the address names: #/PAGE/ARGUMENT?QUERY.
import { accessPage } from './access.js';
import { accountPage } from './account.js';
import { client } from './api.js';
import { billingPage } from './billing.js';
import { errorBox, toast } from './dialog.js';
import { focusLike, h } from './dom.js';
import { followsPage } from './follows.js';
import { capitalized, plural } from './format.js';
import { invoicePage } from './invoice.js';
import { nodesPage } from './nodes.js';
import { objectivesPage } from './objectives.js';
import { overviewPage } from './overview.js';
import { ownerPage, ownersPage } from './owners.js';
import { pinPage } from './pin.js';
import { pinsPage } from './pins.js';
import { removedPage } from './removed.js';
import { can, forgetSession, isSeller, isSignedIn, isTenant, resumeSession, signOut, stepUp } from './session.js';
import { initSessionRenewal } from './session_renewal.js';
import { shell } from './shell.js';
import { signInPage } from './sign_in.js';
import { systemPage } from './system.js';
import { initTheme } from './theme.js';
import { confirmDroppingUploads, initUploadTray } from './upload_tray.js';
import { dropUploads, unfinishedUploads } from './uploads.js';
import { usagePage } from './usage.js';
import { button, empty, pageHeader } from './widgets.js';

/**
 * @type {{name: string, icon: IconName, needs: string,
 *         page: (visit: Visit) => Child, detail?: (visit: Visit) => Child}[]}
 */
const SECTIONS = [
  { name: 'overview', icon: 'home', needs: 'status:read', page: overviewPage },
  { name: 'pins', icon: 'folder', needs: 'pins:read', page: pinsPage, detail: pinPage },
  { name: 'sites', icon: 'link', needs: 'pins:read', page: followsPage },
  { name: 'removed', icon: 'trash', needs: 'pins:read', page: removedPage },
  { name: 'nodes', icon: 'server', needs: 'cluster:read', page: nodesPage },
  { name: 'system', icon: 'box', needs: 'cluster:read', page: systemPage },
  { name: 'objectives', icon: 'clock', needs: 'cluster:read', page: objectivesPage },
  { name: 'owners', icon: 'users', needs: 'owners:read', page: ownersPage, detail: ownerPage },
  { name: 'billing', icon: 'invoice', needs: 'billing:read', page: (visit) => (isSeller() ? billingPage : accountPage)(visit) },
  { name: 'usage', icon: 'chart', needs: 'usage:read', page: usagePage, detail: invoicePage },
  { name: 'access', icon: 'key', needs: 'self:read', page: accessPage },
];

/** @param {typeof SECTIONS[number]} section */
const isOffered = ({ needs }) => can(needs);

const app = document.getElementById('app') ?? document.body;
let leave = new AbortController();

/** @param {string} name @param {Visit} visit */
function content(name, visit) {
  const section = SECTIONS.find((candidate) => candidate.name === name);
  if (!section) return [pageHeader('Page not found'), empty('There is no page at this address.')];
  if (!isOffered(section)) {
    return [pageHeader('No access'), empty(`This page needs the permission ${section.needs}.`,
      'Ask an admin for a role that has it.')];
  }
  return (visit.arg && section.detail ? section.detail : section.page)(visit);
}

function render() {
  const [, name, arg, search] = /^(?:#\/?)?([^/?]*)\/?([^?]*)\??(.*)$/s.exec(location.hash) ?? [];
  const query = new URLSearchParams(search);
  const focused = document.activeElement;
  leave.abort();
  leave = new AbortController();
  for (const dialog of document.querySelectorAll('dialog')) dialog.close();

  if (name === 'sign-in') history.replaceState(null, '', '#/'); // keeps a link's token out of the history
  if (name === 'sign-in' || !isSignedIn()) {
    document.title = 'Sign in · Pinfold';
    app.replaceChildren(signInPage(name === 'sign-in' ? query : new URLSearchParams(), navigate));
    return;
  }
  const current = name || (isTenant() ? 'pins' : 'overview');
  const links = SECTIONS.filter(isOffered).map((section) =>
    ({ href: `#/${section.name}`, label: capitalized(section.name), icon: section.icon, current: section.name === current }));
  document.title = `${capitalized(current)} · Pinfold`;
  app.replaceChildren(shell(links, content(current, { arg, query, signal: leave.signal }), leave.signal, {
    onOwnerChanged() {
      history.replaceState(null, '', `#/${current}`);
      render();
    },
    async onSignOut() {
      if (!await confirmDroppingUploads('Sign out')) return;
      leave.abort(); // or the server would refuse the page's open requests
      history.replaceState(null, '', '#/');
      await signOut().finally(render);
    },
  }));
  if (focused?.tagName === 'BUTTON') focusLike(focused, app);
}

function navigate() {
  render();
  scrollTo(0, 0);
  app.querySelector('h1')?.focus({ preventScroll: true });
}

client.onStepUp = stepUp;
initSessionRenewal({
  onRolesChanged: render,
  onAbandoned() {
    const left = unfinishedUploads().length;
    if (left > 0) toast(`${plural(left, 'upload')} of the previous session did not finish.`, 'bad');
    dropUploads();
    history.replaceState(null, '', '#/');
    render();
  },
});
initTheme();
initUploadTray();
try {
  await resumeSession();
  addEventListener('hashchange', navigate);
  render();
} catch (error) {
  app.replaceChildren(h('main', { class: 'centered' }, errorBox(error, [
    button('Try again', () => location.reload()),
    button('Sign in again', () => {
      forgetSession();
      location.reload();
    })])));
}
