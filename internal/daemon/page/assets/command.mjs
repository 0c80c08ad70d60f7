// Commands that the user can copy.

import { useState } from 'preact/hooks';
import { Glyph, html } from './parts.mjs';
import { store } from './store.mjs';

/** A name as one shell word. The shell turns the API's escapes back into bytes. */
const shellWord = name => /^[\w./:@-]+$/.test(name) ? name : `'${name.replaceAll("'", "'\\''").replace(/\\x([89a-f][\da-f]|5c)/g, "'$$'$&''")}'`;

/** Omits failovers that would be refused. A shard or a synchronous group needs votes even for a manual one. */
function commandsFor(m) {
  const hasVotes = m.sentinels_usable >= m.needed;
  const isRefused = m.sync ? !hasVotes || m.is === 'blocked' : !hasVotes && m.cluster;
  if (!m.replicas_promotable || m.is === 'failing' || isRefused) return ['explain'];
  return ['explain', 'failover'];
}

/** How a command reaches this Sentinel (O-53a). */
const cli = () => store.vitals?.cli || { prefix: '', program: 'gosentinel', options: '' };

/** The line to paste for one of the API's `commands`. */
function lineOf({ command, args, connects }) {
  const { prefix, program, options } = cli();
  const line = !args ? command : connects ? `${prefix}${program} ${args}${options}` : `${program} ${args}`;
  return line.replaceAll('\\x5c', '\\'); // the only escape of the API in a quoted word
}

/** Copies the text of an element. Without HTTPS, only pages of the same machine have navigator.clipboard. */
async function copy(element) {
  try {
    await navigator.clipboard.writeText(element.textContent);
    return true;
  } catch {
    getSelection().selectAllChildren(element); // stays selected, in case the browser refuses this too
    return document.execCommand('copy');
  }
}

/** A command to copy. */
function Command({ text }) {
  const [copied, set] = useState(false);
  const click = async event => {
    set(await copy(event.currentTarget.firstChild));
    setTimeout(set, 1500, false);
  };
  return html`<button class="copy" onClick=${click} title="Copy"><code>${text}</code>${copied ? html`<${Glyph} shape="tick" tone="ok" /><span class="vh">copied</span>` : html`<${Glyph} shape="copy" />`}</button>`;
}

/** Splits a text at the `commands` of the object that it is from. */
function split(text, [command, ...others] = []) {
  if (!command) return [text];
  return text.split(command.quoted).flatMap((part, i) => [...i ? [command] : [], ...split(part, others)]);
}

/** A text with a button for each of its commands. */
export const Text = ({ text = '', commands }) => split(text, commands).map(part => part.quoted ? html`<${Command} text=${lineOf(part)} />` : part);

/** A text of an object, for places without buttons, such as links and tooltips. */
export const plain = (object, key) => split(object?.[key] || '', object?.commands).map(part => part.quoted ? lineOf(part) : part).join('');

export function Commands({ m }) {
  const commands = commandsFor(m), name = shellWord(m.name), { prefix, program, options } = cli();
  const line = c => `${prefix}${program} ${c}${m.name[0] === '-' ? `${options} -- ${name}` : ` ${name}${options}`}`;
  return html`<div class="cmd">${commands.map(c => html`<${Command} text=${line(c)} />`)}</div>`;
}
