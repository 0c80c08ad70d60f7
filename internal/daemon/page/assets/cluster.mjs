// A shard's Redis Cluster: its health and the impact of losing each host (CL-81).

import { Text } from './command.mjs';
import { Problem } from './diagnosis.mjs';
import { number, plural } from './format.mjs';
import { Chip, Glyph, Panel, Refused, Wide, html, masterLink } from './parts.mjs';
import { isProblem, states } from './states.mjs';
import { useAnswer } from './store.mjs';

const tones = { up: 'ok', nothing: 'ok', self: 'ok', rescue: 'ok', degraded: 'warn', ask: 'warn', rescuing: 'prog' };
const labels = { nothing: 'no impact', self: 'cluster failover', ask: 'manual failover', nobody: 'no failover', data: 'no replica' };

export function Cluster({ store, name, answer: { value, error } }) {
  const c = value?.clusters.find(c => c.shards.includes(name));
  const problems = useAnswer(c && `clusters/${encodeURIComponent(c.name)}/problems`, 2000);
  const worst = store.sorted.find(m => m.cluster === c?.name && isProblem(m.is)), isUnsaved = worst?.problems?.some(p => p.code === 'not-saved');
  // A rescue needs the votes of Sentinels that can save.
  const isDoubtful = text => (text === 'up' && worst) || (text === 'rescue' && isUnsaved);
  const word = text => html`<${Chip} tone=${isDoubtful(text) ? 'warn' : tones[text] || 'bad'}>${labels[text] || text}<//>`;
  return c ? html`<${Panel} id="cluster" title=${'Redis Cluster ' + c.name} right=${html`<span class="mono">SENTINEL CLUSTER</span>`}>
    <${Refused} error=${error} />
    <p class="note">${word(c.state)} ${c.masters_up} of ${plural(c.shards.length, 'master')} up, ${c.masters_needed} needed · ${number(c.slots_covered)} of 16,384 slots assigned · ${c.nodes_up} of ${plural(c.nodes, 'node')} up</p>
    <div class="problems">${problems.value?.problems.map(p => html`<${Problem} ...${p} />`)}</div><${Refused} error=${problems.error} />
    <nav class="shards" aria-label="Shards">${c.shards.map(s => {
      const { shape, tone, word } = states[store.masters.get(s)?.is || 'tilt'];
      return html`<a href=${masterLink(s)} aria-current=${s === name ? 'true' : undefined} title=${word}><${Glyph} shape=${shape} tone=${tone} /> ${s}</a>`;
    })}</nav>
    <${Wide} label="Hosts"><table class="cards"><thead><tr><th>Host</th><th colspan="2">Impact if lost</th><th class="n">Masters</th><th class="n">Sentinels</th></tr></thead>
      <tbody>${c.hosts.map(h => html`<tr><th scope="row" class="mono">${h.host}</th><td>${word(h.if_lost)}</td><td class="why"><${Text} text=${h.means} commands=${h.commands} /></td><td class="n" data-label="Masters">${h.masters}</td><td class="n" data-label="Sentinels">${h.sentinels}</td></tr>`)}</tbody></table><//>
  <//>` : html`<${Refused} error=${error} />`;
}
