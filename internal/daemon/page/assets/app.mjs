// The page: its addresses (O-52), its keys (O-54), and what stands where. What listens here does so for ever.

import { render } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { Finding } from './diagnosis.mjs';
import { AllEvents } from './feed.mjs';
import { Band, List, Summary } from './fleet.mjs';
import { duration, number } from './format.mjs';
import { Master } from './master.mjs';
import { Glyph, Refused, html, masterLink } from './parts.mjs';
import { Live, Outdated, SignIn } from './session.mjs';
import { isProblem } from './states.mjs';
import { isDenied, isLive, keepPolling, useAnswer, useNow, useStore } from './store.mjs';

/** Percent-encoded bytes that are not UTF-8 become the API's escapes. */
function decode(text) {
  try { return decodeURIComponent(text); } catch { return text.replace(/%([89a-f][\da-f])/gi, (_, hex) => '\\x' + hex.toLowerCase()); }
}

/** What the address asks for: #/m/<name>[/<part>], #/r/<id>, #/events. */
function route() {
  const [, kind, what, part] = location.hash.split('/').map(decode);
  return kind === 'm' ? { name: what, part } : kind === 'r' ? { id: what } : { events: kind === 'events' };
}

/** The detail is below the list on a phone, and elsewhere may have been scrolled away. */
function revealDetail() {
  const detail = document.getElementById('detail'), top = detail?.getBoundingClientRect().top;
  if (top < 0 || top > innerHeight / 2) detail.scrollIntoView();
}

/** Returns the route, with the `report` that it names and that report's master as `name`. */
function useRoute(store) {
  const [at, set] = useState(route), lastName = useRef();
  const report = useAnswer(at.id && 'reports/' + encodeURIComponent(at.id), 5000);
  useEffect(() => {
    addEventListener('hashchange', () => {
      const to = route();
      if (!to.part && !to.id) revealDetail();
      set(to);
    });
    set(route()); // the address may have changed since the first render
  }, []);
  const first = store.sorted[0]?.name;
  useEffect(() => {
    const now = route(); // a hashchange event may still be pending
    if (now.name || now.id || now.events || !first) return;
    history.replaceState(null, '', masterLink(first));
    set(route());
  }, [at, !first]);
  // The previous master stays while a report loads, so that the page does not jump.
  if (!at.id || report.path) lastName.current = at.id ? report.value?.master : at.name;
  return { ...at, name: lastName.current, report };
}

const Vital = ({ name, children, bad, minor }) => children != null && html`<span class=${(bad ? 'bad' : '') + (minor ? ' minor' : '')}>${name} <b class="num">${children}</b></span>`;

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
      ${v.started_at && html`<${Vital} name="uptime" minor>${duration(Math.max(1, (store.asOf - Date.parse(v.started_at)) / 1000 | 0) * 1000)}<//>`}
      ${v.version && html`<span class="minor">v${v.version}</span>`}
    </div>
    <${Live} store=${store} />
    ${setQuery && html`<label class="search"><${Glyph} shape="glass" /><span class="vh">Find a master</span><input id="search" type="search" autocomplete="off" placeholder="Name, address, run ID" value=${query} onInput=${e => setQuery(e.target.value)} /><kbd>/</kbd></label>`}
    <button class="icon" onClick=${turn} title="Theme: light, dark or system" aria-label="Change theme"><${Glyph} shape="half" /></button>
  </header>`;
}

/** Moves the focus by one row, starting from the focused row or else from the selected one. Above the first row is the search. */
function step(by) {
  const rows = [...document.querySelectorAll('#list .row')], search = document.getElementById('search'), has = document.activeElement;
  const from = has === search ? -1 : rows.indexOf(has.closest('.row') || document.querySelector('.row[aria-current]'));
  (from + by < 0 && search?.value ? search : rows[Math.max(0, from + by)])?.focus();
}

const down = () => step(1), up = () => step(-1);

function openFirst() {
  const row = document.querySelector('#list .row');
  row?.focus();
  row?.click();
}

function useKeys(help, setQuery) {
  useEffect(() => {
    addEventListener('keydown', e => {
      const search = document.getElementById('search'), typing = e.target === search;
      if (e.ctrlKey || e.metaKey || e.altKey || help.current?.open) return;
      const act = {
        Escape: () => { setQuery(''); document.activeElement.blur(); },
        ...((typing || e.target.closest('.row')) && { ArrowDown: down, ArrowUp: up }),
        ...(typing ? { Enter: openFirst } : { '/': () => { search?.focus(); search?.select(); }, '?': () => help.current?.showModal(), j: down, k: up }),
      }[e.key];
      if (!act) return;
      e.preventDefault();
      act();
    });
  }, []);
}

const keys = [['/', 'Search'], ['j k', 'Next or previous master (↓ ↑ in the list)'], ['Enter', 'Open the master'], ['Esc', 'Clear the search or close this help'], ['?', 'Show this help']];

function App() {
  const store = useStore(), { name, part, report, events } = useRoute(store), help = useRef();
  const [query, setQuery] = useState(''), [theme, setTheme] = useState();
  const masters = store.sorted, problems = masters.filter(m => isProblem(m.is)).length, v = store.vitals;
  const isOnly = masters.length === 1; // a list and a map of one master would show nothing
  useKeys(help, setQuery);
  const denied = isDenied(store.errors.masters), isOutdated = !isLive(useNow(500)) && !denied && !!(store.asOf || store.errors.masters);
  useEffect(() => { document.body.classList.toggle('stale', isOutdated); }, [isOutdated]);
  const count = denied || isOutdated ? '(no data) ' : problems ? `(${problems}) ` : '';
  useEffect(() => { document.title = `${count}${events ? 'Events' : name || 'Masters'} · gosentinel ${v.address || ''}`; }, [count, name, events, v.address]);
  const vitalsError = !store.errors.masters && store.errors.vitals;
  if (denied) return html`<${Head} store=${{ ...store, vitals: {} }} setTheme=${setTheme} /><${SignIn} store=${store} />`;
  return html`
    <a class="skip" href="#detail" onClick=${e => { e.preventDefault(); document.getElementById('detail').focus(); }}>Skip to the selected master</a>
    <${Head} store=${store} query=${query} setQuery=${!isOnly && setQuery} setTheme=${setTheme} />
    ${isOutdated && html`<${Outdated} store=${store} />`}
    <section class="fleet" aria-label="All masters" hidden=${!store.asOf || isOnly && !v.problems && !vitalsError}>
      ${!isOnly && html`<div class="head"><h2><span class="num">${number(masters.length)}</span> ${masters.length === 1 ? 'master' : 'masters'}</h2><${Summary} masters=${masters} /><span class="hint mute">one cell per master, grouped by name</span></div>
      <${Band} store=${store} selected=${name} theme=${theme} />`}
      ${v.problems?.map(p => html`<${Finding} ...${p} address=${p.master} />`)}
      <${Refused} error=${vitalsError} />
    </section>
    <main class=${isOnly ? 'only' : ''}>
      ${!isOnly && html`<${List} store=${store} query=${query} selected=${name} />`}
      <div class="stack" id="detail" tabindex="-1">${events ? html`<${AllEvents} store=${store} />` : name != null && html`<${Master} key=${name} store=${store} name=${name} part=${part} report=${report.value} />`}
        ${report.error && !report.value && html`<p class="panel note">Cannot show the failover report: ${report.error.message}</p>`}</div>
    </main>
    <footer><span>gosentinel ${v.version}, view from ${v.address}</span><a href="metrics">/metrics</a><a href="api/v1/">/api/v1/</a><a href="readyz?verbose">/readyz?verbose</a><button onClick=${() => help.current.showModal()}><kbd>?</kbd> shortcuts</button></footer>
    <dialog ref=${help} aria-labelledby="keys"><h2 id="keys">Keyboard shortcuts</h2><dl>${keys.map(([k, does]) => html`<dt><kbd>${k}</kbd></dt><dd>${does}</dd>`)}</dl><form method="dialog"><button class="chip soft">Close</button></form></dialog>
    <div class="vh" role="status">${store.said}</div>`;
}

render(html`<${App} />`, document.getElementById('app'));
keepPolling();
