// Whether the page has current data, and what to do if it has none (O-55).

import { duration } from './format.mjs';
import { Time, html } from './parts.mjs';
import { isDenied, isLive, signIn } from './store.mjs';

export function Live({ store }) {
  const now = Date.now(), age = duration(Math.floor(Math.abs(now - store.asOf) / 1000) * 1000);
  const [tone, text] = isDenied(store.errors.masters) ? ['bad', 'no access']
    : !store.asOf ? ['mute', 'connecting']
    : isLive(now) ? ['ok', 'live'] : ['bad', `data ${age} old`];
  return html`<span class=${'live ' + tone} id="stream"><i></i>${text}</span>`;
}

export const Outdated = ({ store: { asOf, errors } }) => html`<p class="outage banner" role="alert">The Sentinel sends no data${errors.masters && ': ' + errors.masters.message}.
  ${asOf > 0 && html` This page shows the state of <${Time} at=${asOf} />.`} It keeps trying; the other Sentinels have the same dashboard.</p>`;

/** Returns the title and the text of the sign-in screen. */
function denial({ asOf, errors: { masters: error, signIn: attempt } }) {
  if (error.status === 403) return ['Access denied', error.message];
  if (!asOf && [error, attempt].some(e => e?.message.startsWith('WRONGPASS'))) return ['Sign-in failed', 'The user name or the password is wrong, or the user is disabled.'];
  if (asOf) return ['Sign in again', 'The Sentinel no longer accepts your login. Its password has changed, or the user was disabled or deleted.'];
  return ['Sign in', 'This Sentinel requires a user name and a password.'];
}

export function SignIn({ store }) {
  const [title, text] = denial(store), { status, message } = store.errors.masters;
  const needsLogin = status === 401 || message.startsWith('NOPERM'); // no login helps against protected mode
  return html`<main class="only"><section class="panel sign-in" role="alert"><h1>${title}</h1><p>${text}</p>
    ${needsLogin && html`<p class="mute">Use a user of the Sentinel. In a group from <code>init</code>, that is <code>viewer</code>, with the password in <code>clients/viewer.pass</code>.</p>
      <button class="chip accent" onClick=${signIn}>${status === 401 ? 'Sign in' : 'Sign in as another user'}</button>`}
  </section></main>`;
}
