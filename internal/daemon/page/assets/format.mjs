// Times, durations and sizes for people (O-35, O-56).

const count = new Intl.NumberFormat('en');
const day = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short' });

/** 3000 is 3,000; what is not known is a dash. */
export const number = n => n == null ? '–' : count.format(n);

export const plural = (n, noun) => `${n} ${noun}${n === 1 ? '' : 's'}`;

/** Milliseconds with three digits at most, and a unit: 8.9 ms, 1.07 s, 4 min. */
export function duration(ms) {
  if (ms == null) return '–';
  const s = ms / 1000;
  if (ms < 100) return `${+ms.toFixed(1)} ms`;
  if (ms < 1000) return `${Math.round(ms)} ms`;
  if (s < 10) return `${+s.toFixed(2)} s`;
  if (s < 120) return `${Math.floor(s)} s`;
  if (s < 7200) return `${Math.floor(s / 60)} min`;
  return s < 172800 ? `${Math.floor(s / 3600)} h` : `${Math.floor(s / 86400)} d`;
}

/** Without any PONG, the API's age counts from the start of monitoring. */
export const pongAge = (server, ms = server.last_pong_ms) => server.never_replied ? 'never' : duration(ms);

/** 1234 is 1.2 KiB, as in the CLI. */
export function bytes(n) {
  if (n == null) return '–';
  let unit = 0;
  while (n >= 1024 && unit < 3) {
    n /= 1024;
    unit++;
  }
  return `${+n.toFixed(1)} ${['B', 'KiB', 'MiB', 'GiB'][unit]}`;
}

/** The time of day, in the reader's zone, with milliseconds if they matter. */
function clock(at, exact) {
  const d = new Date(at), two = n => String(n).padStart(2, '0');
  return `${two(d.getHours())}:${two(d.getMinutes())}:${two(d.getSeconds())}${exact ? '.' + String(d.getMilliseconds()).padStart(3, '0') : ''}`;
}

export const date = at => day.format(new Date(at));

/** The date too, if it was not today. */
export const when = (at, exact) => (date(at) === date(Date.now()) ? '' : date(at) + ' ') + clock(at, exact);

/** Long names end in an ellipsis. */
export const cut = (text, most) => text.length > most ? text.slice(0, most - 1) + '…' : text;

/** Names for addresses that stand side by side: without what all have in common. */
export function shorten(addresses) {
  const parts = addresses.map(a => /^(.*\.)(\d+)(:\d+)$/.exec(a));
  const same = i => parts.every(p => p && p[i] === parts[0][i]);
  const port = same(3), net = addresses.length > 1 && same(1);
  return new Map(addresses.map((a, i) => [a, port ? (net ? '.' : parts[i][1]) + parts[i][2] : net && same(2) ? parts[i][3] : a]));
}
