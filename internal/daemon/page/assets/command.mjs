// Commands that the user can copy.

import { useState } from 'preact/hooks';
import { Glyph, html } from './parts.mjs';
import { isSilent } from './states.mjs';
import { store } from './store.mjs';

/** A name as one shell word. The shell turns the API's escapes back into bytes. */
const shellWord = name => /^[\w./:@-]+$/.test(name) ? name : `'${name.replaceAll("'", "'\\''").replace(/\\x([89a-f][\da-f]|5c)/g, "'$$'$&''")}'`;

/** Omits failovers that would be refused. A shard or a synchronous group needs votes even for a manual one. */
function commandsFor(m) {
  const hasVotes = m.sentinels_usable >= m.needed;
  const isRefused = m.sync ? !hasVotes || m.is === 'blocked' : !hasVotes && m.cluster;
  if (!m.replicas_promotable || m.is === 'failing' || isRefused) return ['explain'];
  return ['explain', ...hasVotes && !isSilent(m) ? ['failover --coordinated'] : [], 'failover'];
}

/** A command to copy. */
function Command({ text }) {
  const [copied, set] = useState(false);
  const copy = async () => {
    await navigator.clipboard.writeText(text);
    set(true);
    setTimeout(set, 1500, false);
  };
  return html`<button onClick=${copy} title="Copy"><code>${text}</code>${copied ? html`<${Glyph} shape="tick" tone="ok" /><span class="vh">copied</span>` : html`<${Glyph} shape="copy" />`}</button>`;
}

export function Commands({ m }) {
  const commands = commandsFor(m), program = shellWord(store.vitals.program || 'gosentinel');
  return html`<div class="cmd">${commands.map(c => html`<${Command} text=${`${program} ${c} ${m.name[0] === '-' ? '-- ' : ''}${shellWord(m.name)}`} />`)}${commands.length > 2 && html`<span class="mute">--coordinated loses no writes</span>`}</div>`;
}
