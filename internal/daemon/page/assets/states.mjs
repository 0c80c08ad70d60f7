// Master states (O-51), their sort order, and grouping by name.

/** Most urgent first; `many` replaces `word` after a count. */
export const states = {
  blocked: { shape: 'cross', tone: 'bad', word: 'Blocked' },
  down: { shape: 'square', tone: 'bad', word: 'Down', many: 'down (ODOWN)' },
  full: { shape: 'square', tone: 'bad', word: 'Out of memory' },
  refusing: { shape: 'square', tone: 'bad', word: 'Cluster down' },
  stopped: { shape: 'square', tone: 'bad', word: 'No writes', many: 'accepting no writes' },
  failing: { shape: 'diamond', tone: 'prog', word: 'Failing over' },
  suspected: { shape: 'half', tone: 'bad', word: 'Suspected', many: 'suspected (SDOWN)' },
  silent: { shape: 'half', tone: 'bad', word: 'No reply', many: 'not replying' },
  activating: { shape: 'half', tone: 'warn', word: 'Activating', many: 'activating synchronous mode' },
  tilt: { shape: 'triangle', tone: 'warn', word: 'TILT', many: 'unknown (TILT)' },
  disk: { shape: 'triangle', tone: 'warn', word: 'Disk error', many: 'with a disk error' },
  unready: { shape: 'triangle', tone: 'warn', word: 'Not ready', many: 'up, but not ready to fail over' },
  degraded: { shape: 'triangle', tone: 'warn', word: 'Degraded' },
  held: { shape: 'bars', tone: 'accent', word: 'On hold', many: 'with failover on hold' },
  ready: { shape: 'disc', tone: 'ok', word: 'Ready' },
};

const order = Object.keys(states);
const needsHelp = ['no_majority', 'no_replica', 'disputed']; // it will not end by itself

/** Maintenance that the peers can defeat holds nothing. */
export const isHeld = m => !m.maintenance_ineffective && (m.maintenance || m.verdict === 'maintenance' || m.verdict === 'held');

export const validMembers = sync => sync.members?.filter(m => m.state === 'valid').length;

const hasProblem = (m, code) => m.problems?.some(p => p.code === code);

/** The key in states of an overview. All red states are tested before any amber one, so that no further fault makes a master look better. */
export function stateOf(m) {
  if (m.state === 'failing_over') return 'failing';
  if (m.verdict === 'disputed') return 'blocked';
  // The API calls synchronous mode blocked in every failover. A group that was blocked before also lacks members or votes.
  const isStuck = needsHelp.includes(m.verdict) || m.sync && (validMembers(m.sync) < m.sync.quorum || m.sentinels_usable < m.needed);
  if (m.state === 'down' || m.state === 'suspected') return isStuck ? 'blocked' : m.state;
  if (m.sync?.state === 'blocked') return 'blocked';
  if (m.unresponsive_ms) return 'silent';
  if (hasProblem(m, 'out-of-memory')) return 'full';
  if (hasProblem(m, 'cluster-down')) return 'refusing';
  if (m.diagnosis?.outage) return 'stopped';
  if (m.state === 'tilt') return 'tilt';
  if (hasProblem(m, 'persistence') || hasProblem(m, 'disk-full')) return 'disk';
  if (m.sync?.state === 'activating') return 'activating';
  if (!m.ready && !isHeld(m)) return 'unready';
  if (m.problems) return 'degraded';
  return isHeld(m) ? 'held' : 'ready';
}

export const isProblem = state => state !== 'ready' && state !== 'held';

/** Whether the master does not answer: then it matters for how long. */
export const isSilent = m => m.unresponsive_ms > 0 || m.state === 'suspected' || m.state === 'down' || m.state === 'failing_over';

/** Only a master has a quorum and ODOWN. For the others SDOWN is "down", as in the findings. */
export const wordOf = s => s.state === 'suspected' && !s.quorum ? 'down' : s.state;

/** A failover or TILT hides the master's own state, but a dead server has no INFO. */
export const masterOf = d => ['failing_over', 'tilt'].includes(d.state) ? { ...d, state: d.resources ? 'up' : 'down' } : d;

/** Until the switch, the API also lists the promoted server as a replica. */
export const replicasOf = d => d.replica_list?.filter(r => r.replica !== d.address) || [];

const byName = new Intl.Collator('en', { numeric: true }).compare;

export const sortNames = names => names.sort(byName);

/** Troubled ones first; the rest stays in the order of the names. */
export function troubledFirst(masters) {
  const buckets = order.map(() => []);
  for (const m of masters) buckets[order.indexOf(m.is)].push(m);
  return buckets.flat();
}

const stem = name => name.replace(/[-_:.]?\d+$/, '') || name;

/** Groups by the name up to its number, or of a shard that of its cluster, as [name, masters]; small ones of a large fleet are put together. */
export function groups(masters) {
  const found = new Map();
  for (const m of masters) {
    const key = m.cluster || stem(m.name);
    found.has(key) ? found.get(key).push(m) : found.set(key, [m]);
  }
  const few = Math.max(1, masters.length / 60), large = [], rest = [];
  for (const [key, list] of found) list.length > few || found.size < 9 ? large.push([key, list]) : rest.push(...list);
  return rest.length ? [...large, [large.length ? 'others' : '', rest]] : large;
}
