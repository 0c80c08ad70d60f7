// Synchronous mode of one master (SY-14).

import { number, plural } from './format.mjs';
import { Chip, Glyph, Panel, Wide, html } from './parts.mjs';
import { validMembers } from './states.mjs';

const looks = { active: ['tick', 'ok'], activating: ['half', 'warn'], blocked: ['cross', 'bad'] };

export function Sync({ sync, sentence }) {
  if (!sync) return null;
  const [shape, tone] = looks[sync.state], problem = sync.reason || sync.risk;
  const cause = problem?.replace(/^.*?: /, '');
  return html`<${Panel} id="sync" title="Synchronous mode" right=${html`<${Chip} shape=${shape} tone=${tone}>${sync.state}<//>`}>
    ${problem && html`<p class="note"><${Glyph} shape="triangle" tone=${sync.reason ? tone : 'warn'} /> <b>${sync.reason ? 'No writes are accepted' : 'At risk'}</b>${sentence.includes(cause) ? ' (see above)' : ': ' + problem}</p>`}
    ${sync.members && html`<p class="note">Each write waits for ${plural(sync.replicas, 'replica')}. Valid members: ${validMembers(sync)} of ${sync.members.length}; a failover needs ${sync.quorum}.</p>
    <${Wide} label="Members"><table>
      <thead><tr><th>Member</th><th>Role</th><th>State</th><th class="n">Offset</th></tr></thead>
      <tbody>${sync.members.map((m, i) => html`<tr><th scope="row" class="mono">${m.address}</th><td>${i ? 'replica' : 'master'}</td>
        <td><${Chip} ...${m.state === 'valid' ? { shape: 'tick', tone: 'ok' } : { shape: 'cross', tone: 'bad' }}>${m.state}<//></td><td class="n">${m.offset < 0 ? 'unknown' : number(m.offset)}</td></tr>`)}</tbody>
    </table><//>`}
  <//>`;
}
