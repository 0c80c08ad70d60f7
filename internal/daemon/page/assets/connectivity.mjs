// The connectivity table.

import { useEffect, useRef, useState } from 'preact/hooks';
import { pongAge, shorten } from './format.mjs';
import { Glyph, Refused, Wide, html } from './parts.mjs';
import { useAnswer } from './store.mjs';

const product = s => s.valkey ? 'Valkey Sentinel' : s.kind === 'original' ? 'Redis Sentinel' : s.kind || '';

const sights = { up: ['disc', 'ok', 'up'], suspected: ['half', 'bad', 'SDOWN'], disconnected: ['cross', 'bad', 'disconnected'] };

function useShown(ref) {
  const [shown, set] = useState(false);
  useEffect(() => {
    const o = new IntersectionObserver(([e]) => set(e.isIntersecting));
    o.observe(ref.current);
    return () => o.disconnect();
  }, []);
  return shown;
}

/** Each Sentinel's view, polled less often off the screen (O-12). */
export function Views({ name, us, news }) {
  const box = useRef(), shown = useShown(box), answer = useAnswer(`masters/${encodeURIComponent(name)}/views`, shown ? 1000 : 10000, news);
  const all = !answer.error && answer.value?.sentinels || [], kinds = ['master', 'replica', 'sentinel'];
  // The majority comes last, so its roles win.
  const seen = new Map(all.toSorted((a, b) => !a.disagrees - !b.disagrees).flatMap(s => s.instances || []).map(i => [i.address, i.kind]));
  const columns = [...seen.keys()].sort((a, b) => kinds.indexOf(seen.get(a)) - kinds.indexOf(seen.get(b)) || a.localeCompare(b, 'en', { numeric: true }));
  const short = new Map([...shorten(columns.filter(a => seen.get(a) !== 'sentinel')), ...shorten(columns.filter(a => seen.get(a) === 'sentinel'))]);
  const nameOf = id => short.get(all.find(s => s.run_id === id)?.address) || id?.slice(0, 8), odd = all.filter(s => s.disagrees);
  return html`<div ref=${box} class="panel" role="region" aria-label="Connectivity">
    <div class="hd"><h2>Connectivity</h2><span class="r">each Sentinel is polled every second</span></div>
    <${Refused} error=${answer.error} />
    ${all.length > 0 && html`<${Wide} label="Table"><table class="cells cards">
      <thead><tr><th>Sentinel</th>${columns.map(a => html`<th class="sees" title=${a}>${short.get(a)}<br />${seen.get(a) === 'sentinel' ? 'peer' : seen.get(a)}</th>`)}<th class="n">Epoch</th><th>Last vote</th></tr></thead>
      <tbody>${all.map(s => html`<tr key=${s.address} class=${s.disagrees ? 'odd' : ''}><th scope="row" class="mono">${s.address}<small>${s.run_id === us ? 'this Sentinel' : `${product(s)} ${s.version || ''}`}</small></th>
        ${s.error ? html`<td colspan=${columns.length + 2} class="bad">query failed: ${s.error}</td>` : html`${columns.map(a => {
          const i = s.instances?.find(o => o.address === a), [shape, tone, word] = sights[i?.state] || ['dash', 'mute', a === s.address ? 'self' : 'unknown'];
          return html`<td class="sees" data-label=${a} title=${word}><${Glyph} shape=${shape} tone=${tone} /><span class="vh">${word} </span>${i ? pongAge(i) : a === s.address ? 'self' : '–'}</td>`;
        })}<td class="n" data-label="Epoch">${s.config_epoch}</td><td data-label="Last vote">${s.vote ? `${nameOf(s.vote)}, ${s.vote_epoch}` : '–'}</td>`}</tr>`)}</tbody>
    </table><//><p class="note">${odd.length ? html`<span class="bad">${odd.map(s => s.address).join(', ')} ${odd.length > 1 ? 'disagree' : 'disagrees'} with the majority about the master or its epoch.</span>` : `All responding Sentinels report master ${all.find(s => s.master)?.master}.`} Cells show the time since the last PONG; a half disc means down (SDOWN).</p>`}
  </div>`;
}
