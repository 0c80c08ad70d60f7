// All masters: the map with a cell for each, and the list with its filters.

import { Component } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { plain } from './command.mjs';
import { duration, number, plural, when } from './format.mjs';
import { Glyph, html, masterLink } from './parts.mjs';
import { groups, isHeld, isProblem, isSilent, states } from './states.mjs';

const tallest = 152, between = 7; // px: the map, and between its groups

/** The largest cells with which all groups fit, in as few lines as can be. */
function fit(parts, width) {
  const room = width - (parts.length - 1) * between;
  for (let size = 18; size > 1; size--) {
    for (let lines = 1; lines * size <= tallest; lines++) {
      if (parts.reduce((n, [, list]) => n + Math.ceil(list.length / lines), 0) * size <= room) return { size, lines };
    }
  }
  return { size: 2, lines: tallest / 2 };
}

/** Where each cell is: cells as { m, x, y }, and the groups as { name, n, x, width }. */
function place(masters, width) {
  const parts = groups(masters), { size, lines } = fit(parts, width), cells = [], labels = [];
  const wide = parts.map(([, list]) => Math.ceil(list.length / lines) * size), sum = list => list.reduce((a, b) => a + b, 0);
  // Room that is left goes to groups with long names.
  const wants = parts.map(([name], i) => Math.max(0, name.length * 6.5 + 34 - wide[i])), share = Math.max(0, Math.min(1, (width - sum(wide) - parts.length * between) / sum(wants)));
  let left = 0;
  parts.forEach(([name, list], p) => {
    list.forEach((m, i) => cells.push({ m, x: left + Math.floor(i / lines) * size, y: i % lines * size }));
    const all = wide[p] + (wants[p] && wants[p] * share) + between;
    labels.push({ name, n: list.length, x: left, width: all });
    left += all;
  });
  return { size, cells, labels, height: Math.min(lines, Math.max(...parts.map(p => p[1].length), 1)) * size + 2 };
}

const paths = {
  diamond: new Path2D('M6 0 12 6 6 12 0 6z'), triangle: new Path2D('M6 .4 12 11.2H0z'), square: new Path2D('M1 1h10v10H1z'),
  cross: new Path2D('M1 3 3 1 6 4 9 1 11 3 8 6 11 9 9 11 6 8 3 11 1 9 4 6z'), bars: new Path2D('M2 1h3v10H2zM7 1h3v10H7z'),
  half: new Path2D('M6 .5a5.5 5.5 0 1 0 0 11 5.5 5.5 0 0 0 0-11zM6 2.3a3.7 3.7 0 0 0 0 7.4z'),
};

function draw(canvas, { cells, size, height }, width, selected) {
  const scale = devicePixelRatio || 1, c = canvas.getContext('2d'), tones = {};
  const colour = tone => tones[tone] ||= (canvas.style.color = `var(--${tone})`, getComputedStyle(canvas).color);
  canvas.width = width * scale;
  canvas.height = height * scale;
  canvas.style.height = height + 'px';
  c.scale(scale, scale);
  const side = size - (size > 5 ? 1.6 : 1);
  c.fillStyle = colour('cell');
  c.beginPath();
  for (const { x, y } of cells) c.roundRect(x, y, side, side, size / 5);
  c.fill();
  // What is not fine is drawn above the grid, and larger than its cell if that is small.
  const large = Math.max(side, 10), over = (side - large) / 2;
  for (const { m, x, y } of cells) {
    const { shape, tone } = states[m.is], chosen = m.name === selected;
    if (!paths[shape] && !chosen) continue;
    c.fillStyle = colour('panel');
    c.fillRect(x - 1, y - 1, side + 2, side + 2);
    c.fillStyle = c.strokeStyle = colour(tone);
    c.save();
    if (paths[shape]) {
      c.translate(Math.min(Math.max(x + over, 0), width - large), Math.min(Math.max(y + over, 0), height - large));
      c.scale(large / 12, large / 12);
      c.fill(paths[shape], 'evenodd');
    } else c.fillRect(x + 1, y + 1, side - 2, side - 2);
    c.restore();
    if (chosen) {
      const wide = paths[shape] && large > side ? large + 4 : side + 1, inside = (at, end) => Math.min(Math.max(at + (side - wide) / 2, 1), end - wide - 1);
      c.lineWidth = 2;
      c.strokeStyle = colour('accent');
      c.strokeRect(inside(x, width), inside(y, height), wide, wide);
    }
  }
}

/** Names the process that has the problem, which need not be the master. */
const reasonOf = m => m.is === 'silent' ? m.address : plain(m.problems?.find(p => p.code === 'cluster-down'), 'text') || plain(m.diagnosis?.problems[0], 'cause') || plain(m.sync, 'reason') || plain(m, 'not_ready_reason') || plain(m, 'why');

export function Band({ store, selected, theme }) {
  const canvas = useRef(), [width, setWidth] = useState(0), [dark, setDark] = useState();
  const map = useMemo(() => width && place([...store.masters.values()], width), [store.sorted, width]);
  useEffect(() => {
    new ResizeObserver(([e]) => setWidth(Math.floor(e.contentRect.width))).observe(canvas.current.parentNode);
    matchMedia('(prefers-color-scheme: dark)').addEventListener('change', e => setDark(e.matches));
  }, []);
  useEffect(() => { if (map) draw(canvas.current, map, width, selected); }, [map, selected, theme, dark]);
  const at = e => map.cells.find(({ x, y }) => e.offsetX >= x && e.offsetX < x + map.size && e.offsetY >= y && e.offsetY < y + map.size)?.m;
  const point = e => {
    const m = at(e);
    canvas.current.title = m ? `${m.name}: ${reasonOf(m)}` : '';
  };
  const open = e => {
    const m = at(e);
    if (m) location.hash = masterLink(m.name);
  };
  return html`<div class="band">
    <canvas ref=${canvas} role="img" aria-label="Status map; the list has the same data as text" onMouseMove=${point} onClick=${open}></canvas>
    <div class="groups" aria-hidden="true">${map && map.labels.map(l => html`<span style=${{ left: l.x + 'px', maxWidth: l.width - 2 + 'px' }}>${l.name} ${number(l.n)}</span>`)}</div>
  </div>`;
}

/** How many masters are in each state. */
export const Summary = ({ masters }) => html`<ul class="sum">${['ready', ...Object.keys(states).filter(s => s !== 'ready')].map(is => {
  const n = masters.filter(m => m.is === is).length, { shape, tone, word, many } = states[is];
  return (n > 0 || is === 'ready') && html`<li key=${is}><${Glyph} shape=${shape} tone=${tone} /> <b class="num">${number(n)}</b> ${many || word.toLowerCase()}</li>`;
})}</ul>`;

/** One master in the list. It is drawn anew only when something of it has changed. */
class Row extends Component {
  shouldComponentUpdate(next) { return next.m !== this.props.m || next.selected !== this.props.selected || next.tabIndex !== this.props.tabIndex; }

  render({ m, selected, tabIndex }) {
    const { shape, tone, word } = states[m.is], link = masterLink(m.name), current = selected || undefined;
    // Most rows are of this kind: as few nodes as can be.
    if (m.is === 'ready') {
      return html`<a class="row" href=${link} aria-current=${current} tabindex=${tabIndex}><i class="disc" role="img" aria-label=${word}></i><b>${m.name}</b>
        <span class="w"><span class="num mute">${m.address}</span>${` · ${m.replicas_promotable}/${plural(m.replicas, 'replica')}${m.sync ? ' · synchronous' : ''}${m.switched_at ? ' · since ' + when(m.switched_at) : ''}`}</span></a>`;
    }
    return html`<a class="row" href=${link} aria-current=${current} tabindex=${tabIndex}><${Glyph} shape=${shape} tone=${tone + (m.is === 'failing' ? ' pulse' : '')} /><b>${m.name}</b>${isSilent(m) && !m.never_replied && html`<span class="a num">${duration(m.unresponsive_ms || m.last_pong_ms)}</span>`}
      <span class="w"><span class=${tone}>${word}:</span> ${reasonOf(m)}</span></a>`;
  }
}

const filters = [
  ['All', () => true], ['Problems', m => isProblem(m.is)], ['Failing over', m => m.is === 'failing'], ['Not ready', m => m.is === 'unready'], ['On hold', isHeld],
];

/** Returns the master of exactly that name, then other matches of the name, then those of an address or a run ID. */
function search(masters, query) {
  const text = query.trim().toLowerCase(), words = text.split(/\s+/), ranks = [[], [], []];
  if (!text) return masters;
  for (const m of masters) {
    const name = m.name.toLowerCase(), addresses = [m.address, ...m.diagnosis?.problems.flatMap(p => p.addresses || []) || []].join(' ').toLowerCase();
    const matches = w => name.includes(w) || addresses.includes(w) || w.length >= 4 && m.run_id?.startsWith(w); // any run ID contains most short numbers
    if (words.every(matches)) ranks[name === text ? 0 : words.every(w => name.includes(w)) ? 1 : 2].push(m);
  }
  return ranks.flat();
}

/** The list, troubled ones first. All rows are in the document, so that the browser's own search finds them (O-53). */
export function List({ store, query, selected }) {
  const [filter, setFilter] = useState(0), box = useRef();
  const key = [filter, query, store.asOf > 0].join(), [full, setFull] = useState();
  const found = useMemo(() => search(store.sorted, query), [store.sorted, query]);
  const shown = useMemo(() => found.filter(filters[filter][1]), [found, filter]);
  // What fits the screen is painted before all the rest is made.
  useEffect(() => {
    box.current.scrollTop = 0;
    if (query && box.current.getBoundingClientRect().top < 0) box.current.parentNode.scrollIntoView();
    const t = setTimeout(setFull, 40, key);
    return () => clearTimeout(t);
  }, [key]);
  const isFirst = useRef(true); // the troubled masters at the top matter more than a selection from a link
  if (query) isFirst.current = false;
  useEffect(() => {
    const list = box.current, row = list.querySelector('[aria-current]'), top = row && row.offsetTop - list.offsetTop;
    if (row && (top < list.scrollTop || top + row.offsetHeight > list.scrollTop + list.clientHeight)) list.scrollTop = top - list.clientHeight / 3;
  }, [selected, !isFirst.current && !query && full === key]);
  // A row that moves because its state has changed would lose the focus.
  const focused = document.activeElement.closest('.row');
  useLayoutEffect(() => { if (document.activeElement === document.body) focused?.focus({ preventScroll: true }); });
  // The Tab key stops at one row. Otherwise it would have to pass every master.
  const tabStop = shown.find(m => m.name === selected) || shown[0];
  return html`<div class=${'panel side' + (store.masters.size < 8 ? ' few' : '')}>
    <div class="filters" role="group" aria-label="Filter">${filters.map(([name, has], i) => {
      const n = found.filter(has).length;
      return (i < 4 || n > 0 || i === filter) && html`<button key=${name} aria-pressed=${i === filter} onClick=${() => setFilter(i)}>${name} <span class="num">${number(n)}</span></button>`;
    })}</div>
    <nav class="list" id="list" ref=${box} aria-label="Masters">
      ${useMemo(() => (full === key ? shown : shown.slice(0, 50)).map(m => html`<${Row} key=${m.name} m=${m} selected=${m.name === selected} tabIndex=${m === tabStop ? 0 : -1} />`), [shown, full === key, selected])}
      ${shown.length === 0 && html`<p class="note">${!store.asOf ? 'Loading…' : store.masters.size ? 'No master matches' : 'No masters'}</p>`}
    </nav>
  </div>`;
}
