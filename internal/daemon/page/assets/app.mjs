// The page: its addresses (O-52), its keys (O-54), and what stands where. What listens here does so for ever.

import { render } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { Finding } from './diagnosis.mjs';
import { Band, List, Summary } from './fleet.mjs';
import { duration, number } from './format.mjs';
import { Feed, Master } from './master.mjs';
import { Glyph, Refused, html, masterLink } from './parts.mjs';
import { isProblem } from './states.mjs';
import { ask, follow, keepFresh, useNow, useStore } from './store.mjs';

const greyAfter = 5000; // ms without the stream

/** Percent-encoded bytes that are not UTF-8 become the API's escapes. */
function decode(text) {
  try { return decodeURIComponent(text); } catch { return text.replace(/%([89a-f][\da-f])/gi, (_, hex) => '\\x' + hex.toLowerCase()); }
}

/** What the address asks for: #/m/<name>[/<part>], #/r/<id>, #/events. */
function route() {
  const [, kind, what, part] = location.hash.split('/').map(decode);
  return kind === 'm' ? { name: what, part } : kind === 'r' ? { id: what } : { events: kind === 'events' };
}

function useRoute(store) {
  const [at, set] = useState(route), [owner, setOwner] = useState();
  useEffect(() => {
    addEventListener('hashchange', () => set(route()));
    set(route()); // the address may have changed since the first render
  }, []);
  useEffect(() => { // the master of a report that was come to from elsewhere is known by the report only
    at.id ? ask('reports/' + encodeURIComponent(at.id)).then(r => setOwner(r.master), () => setOwner('')) : setOwner(at.name);
  }, [at]);
  const first = store.sorted[0]?.name;
  useEffect(() => {
    const now = route(); // a hashchange event may still be pending
    if (!now.name && !now.id && !now.events && first) location.replace(masterLink(first));
  }, [at, !first]);
  return { ...at, name: at.id ? owner : at.name };
}

/** Whether what is shown is fresh; if not, how old it is. */
function Live({ store }) {
  const now = useNow(1000), { stream, heard } = store, old = heard ? now - heard : 0;
  const grey = stream === 'lost' && old > greyAfter;
  useEffect(() => { document.body.classList.toggle('stale', grey); }, [grey]);
  const [tone, text] = { live: ['ok', 'live'], connecting: ['mute', 'connecting'], refused: ['warn', 'polling'], lost: ['bad', `connection lost, data ${duration(Math.floor(old / 1000) * 1000)} old`] }[stream];
  return html`<span class=${'live ' + tone} id="stream"><i class="pulse"></i>${text}</span>`;
}

const Vital = ({ name, children, bad, minor }) => children != null && html`<span class=${(bad ? 'bad' : '') + (minor ? ' minor' : '')}>${name} <b class="num">${children}</b></span>`;

const Uptime = ({ since }) => html`<${Vital} name="uptime" minor>${duration(Math.max(1, (useNow(1000) - since) / 1000 | 0) * 1000)}<//>`;

function Head({ store, query, setQuery, setTheme }) {
  const v = store.vitals;
  const turn = () => {
    const all = ['auto', 'light', 'dark'], root = document.documentElement, next = all[(all.indexOf(root.dataset.theme) + 1) % 3] || 'light';
    root.dataset.theme = next;
    setTheme(next);
    try { localStorage.setItem('theme', next); } catch { /* then it lasts as long as the page */ }
  };
  return html`<header>
    <a class="brand" href="#/events" aria-label="gosentinel, all masters"><${Glyph} shape="watcher" tone="accent" /><span>gosentinel</span></a>
    <div class="self"><b class="mono">${v.address}</b><span class="mono mute" title=${v.run_id}>${v.run_id?.slice(0, 8)}</span></div>
    <div class="vitals">
      <${Vital} name="epoch">${v.epoch}<//>
      ${v.save_error && html`<${Vital} name="cannot save config:" bad>${v.save_error}<//>`}
      <${Vital} name="TILT" bad=${v.tilt}>${v.tilt == null ? null : v.tilt ? 'yes' : 'no'}<//>
      ${v.started_at && html`<${Uptime} since=${Date.parse(v.started_at)} />`}
      ${v.version && html`<span class="minor">v${v.version}</span>`}
    </div>
    <${Live} store=${store} />
    ${setQuery && html`<label class="search"><${Glyph} shape="glass" /><span class="vh">Find a master</span><input id="search" type="search" autocomplete="off" placeholder="Name, address, run ID" value=${query} onInput=${e => setQuery(e.target.value)} /><kbd>/</kbd></label>`}
    <button class="icon" onClick=${turn} title="Theme: light, dark or system" aria-label="Change theme"><${Glyph} shape="half" /></button>
  </header>`;
}

/** Moves the focus among the rows of the list, from the master that is shown on if nothing has it. */
function step(way) {
  const list = document.getElementById('list'), has = document.activeElement;
  if (!list) return;
  const now = has === document.body ? list.querySelector('[aria-current]') : has.closest('.row');
  (now ? now[way] : list.querySelector('.row'))?.focus();
}

const down = () => step('nextElementSibling'), up = () => step('previousElementSibling');

function useKeys(help, setQuery) {
  useEffect(() => {
    addEventListener('keydown', e => {
      const search = document.getElementById('search'), typing = e.target === search;
      if (e.ctrlKey || e.metaKey || e.altKey || help.current.open) return;
      const act = {
        Escape: () => { setQuery(''); document.activeElement.blur(); },
        ...((typing || e.target.closest('.row')) && { ArrowDown: down, ArrowUp: up }),
        ...(typing ? { Enter: () => document.querySelector('#list .row')?.click() } : { '/': () => search?.focus(), '?': () => help.current.showModal(), j: down, k: up }),
      }[e.key];
      if (!act) return;
      e.preventDefault();
      act();
    });
  }, []);
}

const keys = [['/', 'Search'], ['j k', 'Next or previous master (↓ ↑ in the list)'], ['Enter', 'Open the master'], ['Esc', 'Clear the search or close this help'], ['?', 'Show this help']];

function App() {
  const store = useStore(), { name, part, id, events } = useRoute(store), help = useRef();
  const [query, setQuery] = useState(''), [theme, setTheme] = useState();
  const masters = store.sorted, problems = masters.filter(m => isProblem(m.is)).length, v = store.vitals;
  const isOnly = masters.length === 1; // a list and a map of one master would show nothing
  useKeys(help, setQuery);
  useEffect(() => { document.title = `${problems ? `(${problems}) ` : ''}${events ? 'Events' : name || 'Masters'} · gosentinel ${v.address || ''}`; }, [problems, name, events, v.address]);
  return html`
    <a class="skip" href="#detail" onClick=${e => { e.preventDefault(); document.getElementById('detail').focus(); }}>Skip to the selected master</a>
    <${Head} store=${store} query=${query} setQuery=${!isOnly && setQuery} setTheme=${setTheme} />
    <section class="fleet" aria-label="All masters" hidden=${isOnly && !v.problems && !store.refused.sentinel}>
      ${!isOnly && html`<div class="head"><h2><span class="num">${number(masters.length)}</span> ${masters.length === 1 ? 'master' : 'masters'}</h2><${Summary} masters=${masters} /><span class="hint mute">one cell per master, grouped by name</span></div>
      <${Band} store=${store} selected=${name} theme=${theme} />`}
      ${v.problems?.map(p => html`<${Finding} ...${p} address=${p.master} />`)}
      <${Refused} error=${store.refused.sentinel} />
    </section>
    <main class=${isOnly ? 'only' : ''}>
      ${!isOnly && html`<${List} store=${store} query=${query} selected=${name} />`}
      <div class="stack" id="detail" tabindex="-1">${events ? html`<h1 class="vh">All masters</h1><${Feed} store=${store} />` : name != null && html`<${Master} key=${name} store=${store} name=${name} part=${part} id=${id} />`}
        ${id && name === '' && html`<p class="panel note">Failover report not found</p>`}</div>
    </main>
    <footer><span>gosentinel ${v.version}, view from ${v.address}</span><a href="metrics">/metrics</a><a href="api/v1/">/api/v1/</a><a href="readyz?verbose">/readyz?verbose</a><button onClick=${() => help.current.showModal()}><kbd>?</kbd> shortcuts</button></footer>
    <dialog ref=${help} aria-labelledby="keys"><h2 id="keys">Keyboard shortcuts</h2><dl>${keys.map(([k, does]) => html`<dt><kbd>${k}</kbd></dt><dd>${does}</dd>`)}</dl><form method="dialog"><button class="chip soft">Close</button></form></dialog>
    <div class="vh" role="status">${store.said}</div>`;
}

render(html`<${App} />`, document.getElementById('app'));
follow();
keepFresh();
