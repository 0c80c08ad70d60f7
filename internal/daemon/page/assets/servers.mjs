// The table of a master's servers.

import { plain } from './command.mjs';
import { bytes, duration, number, plural, when } from './format.mjs';
import { Chip, Panel, Refused, Wide, html } from './parts.mjs';
import { masterOf, replicasOf, validMembers, wordOf } from './states.mjs';

/** Returns what is wrong with a server, if anything. */
function faultOf(d, s, address) {
  const cause = d.diagnosis?.problems.find(p => p.code !== 'lost-writes' && p.addresses?.includes(address));
  if (s.state !== 'up') return wordOf(s);
  if (s.unresponsive_ms) return 'no reply for ' + duration(s.unresponsive_ms);
  const texts = d.health?.problems.filter(p => p.address === address).map(p => plain(p, 'text')).join('; ');
  return texts || s.resources?.progress || (s.link_up === false && 'not replicating') || cause?.code;
}

const roleOf = (d, s) => !s.replica ? 'master' : s.follows && s.follows !== d.address && s.link_up ? 'replica of ' + s.follows : 'replica';

function memoryOf(r) {
  if (!r) return '–';
  const limit = r.maxmemory_bytes ? ' of ' + bytes(r.maxmemory_bytes) : '';
  return bytes(r.memory_bytes) + limit + (r.evicted_keys ? `, ${number(r.evicted_keys)} evicted` : '');
}

const syncLooks = { active: ['tick', 'ok'], activating: ['half', 'warn'], blocked: ['cross', 'bad'] };

function SyncSummary({ sync }) {
  const [shape, tone] = syncLooks[sync.state];
  return html`<p class="note" id="sync">Synchronous mode <${Chip} shape=${shape} tone=${tone}>${sync.state}<//>
    ${sync.members && ` Each write waits for ${plural(sync.replicas, 'replica')}. Valid members: ${validMembers(sync)} of ${sync.members.length}; a failover needs ${sync.quorum}.`}</p>`;
}

export function Servers({ detail: d, error }) {
  if (!d) return html`<${Refused} error=${error} />`;
  const servers = [masterOf(d), ...replicasOf(d)], addressOf = s => s.replica || s.address;
  const columns = [
    ['Role', '', s => roleOf(d, s)],
    ['Condition', '', s => { const fault = faultOf(d, s, addressOf(s)); return html`<span class=${fault ? 'bad' : ''}>${fault || 'OK'}</span>`; }],
    d.sync?.members && ['Member', '', s => d.sync.members.find(m => m.address === addressOf(s))?.state || 'no'],
    ['Lag', 'n', s => bytes(s.replica && s.link_up ? s.lag_bytes : null)],
    ['Commands/s', 'n', s => number(s.resources?.commands_per_second)],
    ['Memory', 'n', s => memoryOf(s.resources)],
    servers.some(s => s.resources?.last_backup) && ['Last backup', 'n', s => s.resources?.last_backup ? when(s.resources.last_backup * 1000) : '–'],
  ].filter(Boolean);
  return html`<${Panel} id="servers" title="Servers" right="from their latest INFO"><${Refused} error=${error} /><${Wide} label="Table of servers"><table class="cards">
    <thead><tr><th>Server</th>${columns.map(([name, kind]) => html`<th class=${kind}>${name}</th>`)}</tr></thead>
    <tbody>${servers.map(s => html`<tr><th scope="row" class="mono">${addressOf(s)}</th>
      ${columns.map(([name, kind, cell]) => html`<td class=${kind} data-label=${name}>${cell(s)}</td>`)}</tr>`)}</tbody>
  </table><//>${d.sync && html`<${SyncSummary} sync=${d.sync} />`}<//>`;
}
