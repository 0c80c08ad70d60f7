// The dashboard's state and the stream that updates it (O-28). A change redraws at most four times a second (O-53).

import { useEffect, useRef, useState } from 'preact/hooks';
import { isSilent, sortNames, stateOf, states, troubledFirst } from './states.mjs';

const keptEvents = 500;
const drawEvery = 250;
const deafAfter = 25000; // vitals come every 10 s
const retry = 3000;

export const store = {
  masters: new Map(), // overviews by name, in the order of the names, each with its state as `is`
  sorted: [], // the same, troubled ones first
  vitals: {},
  events: [], // newest first, each with a number of its own as `key`
  stream: 'connecting', // then live, lost, refused
  heard: 0, // when something came last
  opened: Date.now(),
  refused: {}, // errors by route
  news: Object.create(null), // how often something came about a master, by name
  flips: [], // masters that changed their state lately: { name, at, is }
  said: '', // for screen readers
};

let redraw = () => {}, drawn = 0, timer = 0, moved = false, keys = 0;

function changed() {
  timer ||= setTimeout(() => {
    timer = 0;
    drawn = performance.now();
    if (moved) store.sorted = troubledFirst(store.masters.values());
    moved = false;
    redraw(drawn);
  }, Math.max(0, drawn + drawEvery - performance.now()));
}

/** Redraws the root component after a change. */
export function useStore() {
  [, redraw] = useState(0);
  return store;
}

/** The time, anew every so many ms. */
export function useNow(every) {
  const [now, tell] = useState(Date.now());
  useEffect(() => {
    const t = setInterval(() => tell(Date.now()), every);
    return () => clearInterval(t);
  }, [every]);
  return now;
}

/** How long a master has been silent, in ms; it grows while one looks. */
export function useSilence(m) {
  const grows = isSilent(m), now = useNow(grows ? 500 : 60000);
  return m.last_pong_ms + (grows ? Math.max(0, Math.floor((now - m.heard) / 100) * 100) : 0);
}

/** Asks the API; throws an error with the text that it gave and its status. */
async function get(path, options) {
  const answer = await fetch('api/v1/' + path, options);
  if (answer.ok) return answer;
  const { error = answer.statusText } = await answer.json().catch(() => ({}));
  throw Object.assign(new Error(error), { status: answer.status });
}

export const ask = async path => (await get(path)).json();

/** Polls `path`, and immediately when `news` changes. Returns { value, at, error }; an error keeps the last value. */
export function useAnswer(path, every, news) {
  const [got, set] = useState({}), again = useRef();
  useEffect(() => {
    if (!path) return;
    let next, busy, more, ended, value;
    const go = async () => {
      clearTimeout(next);
      more = busy;
      if (busy) return;
      busy = true;
      try {
        if (!value || !document.hidden) {
          value = await ask(path);
          if (!ended) set({ path, value, at: Date.now() });
        }
      } catch (error) {
        if (!ended) set(old => ({ ...(old.path === path ? old : { path }), error }));
      }
      busy = false;
      if (!ended) next = setTimeout(go, more ? 0 : every);
    };
    again.current = go;
    go();
    return () => {
      ended = true;
      clearTimeout(next);
    };
  }, [path, every]);
  useEffect(() => { if (news) again.current?.(); }, [news]);
  return got.path === path ? got : {};
}

function put(m) {
  const old = store.masters.get(m.name);
  m.is = stateOf(m);
  m.heard = Date.now();
  store.masters.set(m.name, m);
  moved = true;
  if (old && old.is !== m.is) {
    store.flips = [...store.flips.filter(f => f.at > m.heard - 5000), { name: m.name, at: m.heard, is: m.is }].slice(-20);
    store.said = `${m.name}: ${states[m.is].word}`;
  }
  return old;
}

function arrange() {
  store.masters = new Map(sortNames([...store.masters.keys()]).map(name => [name, store.masters.get(name)]));
}

async function load() {
  const began = Date.now();
  const read = async (route, use) => {
    try {
      use(await ask(route));
      delete store.refused[route];
    } catch (error) {
      if (error.status < 500 || !store.loaded) store.refused[route] = error; // else the head tells
    }
    changed();
  };
  await Promise.all([
    read('sentinel', v => { store.vitals = v; }),
    read('masters', v => {
      const all = v.masters || [], there = new Set(all.map(m => m.name));
      const newer = name => store.masters.get(name)?.streamed >= began - 500; // the API caches the list
      for (const name of store.masters.keys()) if (!there.has(name) && !newer(name)) store.masters.delete(name);
      for (const m of all) if (!newer(m.name)) put(m);
      arrange();
      store.loaded = true;
      store.heard = Date.now();
    }),
  ]);
}

const takes = {
  master(m) {
    m.streamed = Date.now();
    if (!put(m)) arrange();
    about(m.name);
  },
  event(e) {
    store.events = [{ ...e, key: ++keys }, ...store.events.slice(0, keptEvents - 1)];
    if (e.name === '-monitor') moved = store.masters.delete(e.master);
    about(e.master);
  },
  report(r) { about(r.master); },
  vitals(v) {
    store.vitals = v;
    // Time alone changes masters too, and TILT all of them: no event names those.
    if (v.not_ready !== store.sorted.filter(m => !m.ready).length) load();
  },
  gap: load,
};

function about(name) {
  if (name) store.news[name] = (store.news[name] || 0) + 1;
}

/** The texts of masters that are not ready contain durations, which no event updates. Synchronous mode and memory also change without events. */
export async function keepFresh() {
  const isOutdated = !store.loaded || store.sorted.some(m => !m.ready || m.sync || m.resources);
  if (store.stream === 'live' && !document.hidden && isOutdated) await load();
  setTimeout(keepFresh, store.masters.size > 200 ? 10000 : 2000);
}

/** Follows the stream, or polls if access is denied. */
export function follow() {
  const source = new EventSource('api/v1/events');
  let watch, known = false;
  const heard = () => {
    store.heard = Date.now();
    store.stream = 'live';
    delete store.refused.events;
    clearTimeout(watch);
    watch = setTimeout(restart, deafAfter);
  };
  const lose = () => {
    if (store.stream === 'live') store.stream = 'lost';
    changed();
  };
  const restart = () => {
    clearTimeout(watch);
    source.close();
    lose();
    setTimeout(follow, retry);
  };
  source.onopen = () => {
    heard();
    if (!known) load(); // one that comes back goes on where it was, or says that there is a gap
    known = true;
    changed();
  };
  source.onerror = async () => {
    lose();
    if (source.readyState !== EventSource.CLOSED) return;
    clearTimeout(watch);
    // It does not say why; asking once more does.
    const end = new AbortController();
    await get('events', { signal: end.signal }).then(() => end.abort(), error => {
      if (error.status < 500) {
        store.refused.events = error;
        store.stream = 'refused';
      }
    });
    await load();
    setTimeout(follow, retry);
  };
  for (const [type, take] of Object.entries(takes)) {
    source.addEventListener(type, message => {
      heard();
      take(JSON.parse(message.data));
      changed();
    });
  }
}
