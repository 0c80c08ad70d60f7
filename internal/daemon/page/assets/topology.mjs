// The topology diagram and the connectivity table.

import { useEffect, useRef, useState } from 'preact/hooks';
import { bytes, cut, plural, pongAge, shorten } from './format.mjs';
import { Glyph, Panel, Refused, Wide, html } from './parts.mjs';
import { masterOf, replicasOf, wordOf } from './states.mjs';
import { useAnswer } from './store.mjs';

const firstColumn = 96, masterColumn = 330, step = 250; // px: the middles of the columns

/** Spreads nodes over the height of a column. */
const spread = (list, x, height) => list.map((node, i) => ({ ...node, x, y: height * (i + .5) / list.length }));

/** Replicas by how far they are from the master: those that follow it, then those that follow these. */
function levels(m, replicas) {
  const found = [], above = new Set([m.address]);
  let left = replicas;
  while (left.length) {
    const here = left.filter(r => above.has(r.follows) || found.length === 0 && !replicas.some(o => o.replica === r.follows));
    if (!here.length) return [...found, left]; // they follow each other
    found.push(here);
    here.forEach(r => above.add(r.replica));
    left = left.filter(r => !here.includes(r));
  }
  return found;
}

const curve = (a, b, from, to) => {
  const x1 = a.x + from, x2 = b.x - to, bend = (x2 - x1) / 2;
  return `M${x1} ${a.y}C${x1 + bend} ${a.y} ${x2 - bend} ${b.y} ${x2} ${b.y}`;
};

const product = s => s.valkey ? 'Valkey Sentinel' : s.kind === 'original' ? 'Redis Sentinel' : s.kind;

const lost = { shape: 'half', tone: 'bad' }; // what is of this tone is dashed

function Node({ at: { x, y }, shape, tone, name, text, kind = 'edge' }) {
  return html`<g class=${tone}><title>${name}: ${text}</title>
    <rect class=${'box ' + kind} x=${x - 84} y=${y - 25} width="168" height="50" rx="10" />
    <use href=${'#' + shape} x=${x - 74} y=${y - 15} width="12" height="12" />
    <text class="name mono flat" x=${x - 57} y=${y - 5}>${cut(name, 19)}</text><text class=${kind === 'line' ? 'flat mute' : 'flat tone'} x=${x - 57} y=${y + 12}>${cut(text, 23)}</text></g>`;
}

function Drawing({ m, us }) {
  const columns = levels(m, replicasOf(m)), peers = [{ address: us || 'this Sentinel', us: true, state: 'up' }, ...m.sentinel_list || []];
  const height = Math.max(2, peers.length, ...columns.map(c => c.length)) * 72, wide = masterColumn + step * Math.max(1, columns.length) + 92;
  const master = { x: masterColumn, y: height / 2 }, sentinels = spread(peers, firstColumn, height);
  const replicas = columns.flatMap((list, i) => spread(list, masterColumn + step * (i + 1), height)), up = m.state === 'up';
  const short = shorten([m.address, ...replicas.map(r => r.replica), ...peers.map(p => p.address)]), name = a => short.get(a).replace(/^\./, '…');
  const parent = r => replicas.find(o => o.replica === r.follows) || master;
  return html`<svg class="draw" viewBox=${`0 0 ${wide} ${height}`} role="img" aria-label=${`Master ${m.address}, ${plural(replicas.length, 'replica')} (${replicas.filter(r => r.state === 'up').length} up) and ${plural(peers.length, 'Sentinel')}`}>
    ${sentinels.map(s => html`<path class=${'edge faint ' + (s.state !== 'up' ? 'bad' : s.says_down ? 'warn' : 'mute')} d=${curve(s, master, 84, 84)} />`)}
    ${replicas.map(r => {
      const p = parent(r), ok = r.state === 'up' && r.link_up, x = (p.x + r.x) / 2, y = (p.y + r.y) / 2, text = ok ? bytes(r.lag_bytes) : 'no link';
      return html`<path class=${'edge ' + (ok ? 'strong ok' : 'bad')} d=${curve(p, r, 84, 86)} />${ok && html`<path class="edge strong ok" d=${`M${r.x - 91} ${r.y - 4.5}l6 4.5-6 4.5`} />`}
        <rect class="box line" x=${x - 25} y=${y - 8} width="50" height="16" rx="8" /><text class="flat mono mid" x=${x} y=${y + 4}>${text}</text>`;
    })}
    ${sentinels.map(s => html`<${Node} at=${s} ...${s.state === 'up' ? { shape: 'watcher', tone: 'accent', kind: 'line' } : lost} name=${name(s.address)} text=${s.us ? 'this Sentinel' : s.state !== 'up' ? wordOf(s) : s.says_down ? 'reports master down' : product(s)} />`)}
    <${Node} at=${master} kind="edge strong" ...${up ? { shape: 'disc', tone: 'ok' } : lost} name=${name(m.address)} text=${`master, ${up ? 'epoch ' + m.epoch : m.state}`} />
    ${replicas.map(r => html`<${Node} at=${r} ...${r.state === 'up' ? { shape: 'disc', tone: r.verdict === 'rejected' ? 'mute' : 'ok' } : lost} name=${name(r.replica)} text=${r.state !== 'up' ? wordOf(r) : r.verdict === 'rejected' && r.because || r.verdict} />`)}
  </svg>`;
}

export const Topology = ({ detail, us, error }) => html`<${Panel} title="Topology" right="lag as of the last INFO">
  ${detail && html`<${Wide} kind="topology" label="Diagram"><${Drawing} m=${masterOf(detail)} us=${us} /><//>`}<${Refused} error=${error} /><//>`;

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
    ${all.length > 0 && html`<${Wide} label="Table"><table class="cells">
      <thead><tr><th>Sentinel</th>${columns.map(a => html`<th class="sees" title=${a}>${short.get(a)}<br />${seen.get(a) === 'sentinel' ? 'peer' : seen.get(a)}</th>`)}<th class="n">Epoch</th><th>Last vote</th></tr></thead>
      <tbody>${all.map(s => html`<tr key=${s.address} class=${s.disagrees ? 'odd' : ''}><th scope="row" class="mono">${s.address}<small>${s.run_id === us ? 'this Sentinel' : `${product(s)} ${s.version || ''}`}</small></th>
        ${s.error ? html`<td colspan=${columns.length + 2} class="bad">query failed: ${s.error}</td>` : html`${columns.map(a => {
          const i = s.instances?.find(o => o.address === a), [shape, tone, word] = sights[i?.state] || ['dash', 'mute', a === s.address ? 'self' : 'unknown'];
          return html`<td class="sees" title=${word}><${Glyph} shape=${shape} tone=${tone} /><span class="vh">${word} </span>${i ? pongAge(i) : a === s.address ? 'self' : '–'}</td>`;
        })}<td class="n">${s.config_epoch}</td><td>${s.vote ? `${nameOf(s.vote)}, ${s.vote_epoch}` : '–'}</td>`}</tr>`)}</tbody>
    </table><//><p class="note">${odd.length ? html`<span class="bad">${odd.map(s => s.address).join(', ')} ${odd.length > 1 ? 'disagree' : 'disagrees'} with the majority about the master or its epoch.</span>` : `All responding Sentinels report master ${all.find(s => s.master)?.master}.`} Cells show the time since the last PONG; a half disc means down (SDOWN).</p>`}
  </div>`;
}
