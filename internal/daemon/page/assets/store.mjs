// The dashboard's data, and the polling that keeps it current (O-53, O-55).
// The page holds no connection open, because a browser allows only six per host for all tabs together.

import { useEffect, useState } from 'preact/hooks';
import { sortNames, stateOf, states, troubledFirst } from './states.mjs';

const pollEvery = 1000; // ms, like all durations here
const pollWhileDenied = 10000; // each rejected request is an entry in the ACL log
const liveFor = 4000;
const timeouts = { request: 5000, fullList: 30000, signIn: 300000 };

export const store = {
  masters: new Map(), // overviews in the order of their names, each with its state as `is`
  sorted: [], // the same, troubled ones first
  vitals: {},
  asOf: 0, // when the request for the latest masters was sent; 0 before the first reply
  errors: {}, // of the last requests for `masters` and `vitals`
  said: '', // for screen readers
};

let redraw = () => {}, cursor = '', wake = () => {};

/** Redraws the root component after each poll. */
export function useStore() {
  [, redraw] = useState();
  return store;
}

/** Returns the time, and redraws at an interval and when the user returns to the tab. */
export function useNow(every) {
  const [, tick] = useState();
  useEffect(() => {
    const timer = setInterval(() => tick({}), every);
    addEventListener('visibilitychange', tick);
    return () => {
      clearInterval(timer);
      removeEventListener('visibilitychange', tick);
    };
  }, [every]);
  return Date.now();
}

/** The clock may also have been set back. */
export const isLive = now => Math.abs(now - store.asOf) < liveFor;

export const isDenied = error => error?.status === 401 || error?.status === 403;

/** Queries the API. An error has the API's text and status, or no status if there was no reply. */
async function ask(path, timeout = timeouts.request, prompt = 'never') {
  let reply;
  try {
    reply = await fetch('api/v1/' + path, { cache: 'no-store', signal: AbortSignal.timeout(timeout), headers: { 'Sign-In-Prompt': prompt } });
    if (reply.ok) return await reply.json();
  } catch (error) {
    throw new Error({ TimeoutError: `no reply within ${timeout / 1000} s`, SyntaxError: 'the reply is not JSON' }[error.name] || 'the connection failed');
  }
  const { error = `HTTP status ${reply.status}` } = await reply.json().catch(() => ({}));
  throw Object.assign(new Error(error), { status: reply.status });
}

// Polls `path` while the tab is visible, and immediately when `news` changes. Returns { value, at, error }.
// The last value outlasts an outage, but not a refusal.
export function useAnswer(path, every, news) {
  const [got, set] = useState({});
  useEffect(() => {
    if (!path) return;
    let timer, isBusy, isEnded;
    const poll = async () => {
      if (isBusy) return;
      isBusy = true;
      clearTimeout(timer);
      const at = Date.now();
      const update = await ask(path).then(value => () => ({ path, value, at }), error => old => ({ ...old.path === path && !(error.status < 500) && old, path, error }));
      isBusy = false;
      if (isEnded) return;
      set(update);
      timer = setTimeout(pollIfVisible, every);
    };
    const pollIfVisible = () => document.hidden || poll();
    addEventListener('visibilitychange', pollIfVisible);
    poll();
    return () => {
      isEnded = true;
      clearTimeout(timer);
      removeEventListener('visibilitychange', pollIfVisible);
    };
  }, [path, every, news]);
  return got.path === path ? got : {};
}

function put(m, old) {
  m.is = stateOf(m);
  store.masters.set(m.name, m);
  if (old && old.is !== m.is) store.said = `${m.name}: ${states[m.is].word}`;
}

async function loadMasters() {
  const at = Date.now(), old = store.masters, known = old.size, after = cursor;
  cursor = ''; // after a failure, the next request gets the time that a full list needs
  const reply = await ask('changes?cursor=' + after, after ? timeouts.request : timeouts.fullList);
  if (reply.complete) store.masters = new Map();
  for (const m of reply.masters) put(m, old.get(m.name));
  if (reply.complete || store.masters.size !== known) store.masters = new Map(sortNames([...store.masters.keys()]).map(name => [name, store.masters.get(name)]));
  if (reply.complete || reply.masters.length) store.sorted = troubledFirst(store.masters.values());
  cursor = reply.cursor;
  store.asOf = at;
}

async function loadVitals() {
  store.vitals = await ask('sentinel');
}

async function load(part, loader) {
  store.errors[part] = await loader().catch(error => error);
  redraw({});
}

/** Makes the browser prompt for a user and a password. Polls never do, because their timeout would close the prompt. */
export async function signIn() {
  store.errors.signIn = await ask('masters?limit=0', timeouts.signIn, store.errors.masters?.status === 403 ? 'again' : 'yes').then(() => {}, error => error);
  wake();
}

export async function keepPolling() {
  addEventListener('visibilitychange', () => wake());
  for (;;) {
    const wasDenied = isDenied(store.errors.masters);
    await Promise.all([load('masters', loadMasters), load('vitals', loadVitals)]);
    const error = store.errors.masters;
    if (!error) delete store.errors.signIn;
    if (error?.status === 401 && !wasDenied) signIn();
    await new Promise(resolve => setTimeout(wake = resolve, isDenied(error) ? pollWhileDenied : pollEvery));
  }
}
