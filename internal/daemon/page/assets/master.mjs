// The detail view of one master.

import { useEffect, useState } from 'preact/hooks';
import { Cluster } from './cluster.mjs';
import { bytes, date, duration, number, plural, pongAge } from './format.mjs';
import { Lanes, nameOfMark, outcome, toneOfMark } from './lanes.mjs';
import { Chip, Glyph, Panel, Refused, Time, Wide, html, masterLink } from './parts.mjs';
import { isHeld, isSilent, masterOf, replicasOf, states, wordOf } from './states.mjs';
import { ask, useAnswer, useSilence } from './store.mjs';
import { Sync } from './sync.mjs';
import { Topology, Views } from './topology.mjs';

const listed = 30; // reports

/** A name as one shell word. The shell turns the API's escapes back into bytes. */
const shellWord = name => /^[\w./:@-]+$/.test(name) ? name : `'${name.replaceAll("'", "'\\''").replace(/\\x([89a-f][\da-f]|5c)/g, "'$$'$&''")}'`;

/** Omits failovers that would be refused. A shard or a synchronous group needs votes even for a manual one. */
function commandsFor(m) {
  const hasVotes = m.sentinels_usable >= m.needed;
  const isRefused = m.sync ? !hasVotes || m.is === 'blocked' : !hasVotes && m.name.includes('/');
  if (!m.replicas_promotable || m.is === 'failing' || isRefused) return ['explain'];
  return ['explain', ...hasVotes && !isSilent(m) ? ['failover --coordinated'] : [], 'failover'];
}

/** A command to copy. */
function Command({ text }) {
  const [copied, set] = useState(false);
  const copy = async () => {
    await navigator.clipboard.writeText(text);
    set(true);
    setTimeout(set, 1500, false);
  };
  return html`<button onClick=${copy} title="Copy"><code>${text}</code>${copied ? html`<${Glyph} shape="tick" tone="ok" /><span class="vh">copied</span>` : html`<${Glyph} shape="copy" />`}</button>`;
}

const Fact = ({ name, children, more }) => html`<div><dt>${name}</dt><dd class="num">${children}${more && html` <small>${more}</small>`}</dd></div>`;

const Pong = ({ m, limit }) => html`<${Fact} name="last PONG" more=${limit && `limit ${duration(+limit)}`}>${pongAge(m, useSilence(m))}<//>`;

const isLoss = f => f.code === 'lost-writes';
const rank = f => isLoss(f) ? 0 : f.level === 'info' ? 2 : 1;

export const Finding = ({ code, level, address = '', text }) => html`<p class="finding ${level} ${code}"><${Glyph} shape=${level === 'info' ? level : 'triangle'} />
  <span><span class="vh">${level} </span><b>${code}</b>: ${!text.includes(address) && address + ': '}${text}</span></p>`;

const sections = [['', 'Overview'], ['failovers', 'Failovers'], ['explain', 'Explain'], ['events', 'Events'], ['settings', 'Settings']];

function Verdict({ m, detail, sentence, last, part, count, program }) {
  const { shape, tone, word } = states[m.is], up = m.state === 'up', commands = commandsFor(m);
  const switched = last?.result === 'switched' && last.to === m.address;
  const reason = detail?.sync?.reason;
  const findings = detail?.finding_list?.filter(f => !reason || !f.text.includes(reason)).sort((a, b) => rank(a) - rank(b));
  return html`<section class="panel" aria-label="Status">
    <div class="verdict"><div>
      <p class="crumbs"><a href="#/events">All masters</a> / ${m.name}</p>
      <h1>${m.name} ${up && html`<${Chip} shape="disc" tone="ok">Up<//>`} ${m.is === 'ready' ? html`<${Chip} shape="tick" tone="ok">Ready to fail over<//>` : html`<${Chip} shape=${shape} tone=${tone}>${word}<//>`} ${m.is !== 'held' && isHeld(m) && html`<${Chip} ...${states.held}>${states.held.word}<//>`} ${findings?.some(isLoss) && html`<${Chip} shape="triangle" tone="bad">Writes may be lost<//>`}</h1>
      <p class="say"><b class="mono">${m.address}</b>: ${sentence}. ${switched && html`It replaced <span class="mono">${last.from}</span> at <${Time} at=${last.ended || last.began} />${last.phases?.writable_us > 0 && html` and was writable after <b>${duration(last.phases.writable_us / 1000)}</b>`}.`}</p>
      ${findings?.map(f => html`<${Finding} ...${f} />`)}
      </div>
      <div class="cmd">${commands.map(c => html`<${Command} text=${`${program} ${c} ${m.name[0] === '-' ? '-- ' : ''}${shellWord(m.name)}`} />`)}${commands.length > 2 && html`<span class="mute">--coordinated loses no writes</span>`}</div>
      <dl class="facts">
        <${Fact} name="config epoch">${m.epoch}<//>
        <${Fact} name="Sentinels usable / known" more=${`${m.needed} needed, quorum ${m.quorum}`}>${m.sentinels_usable} / ${m.sentinels}<//>
        <${Fact} name="replicas promotable / known">${m.replicas_promotable} / ${m.replicas}<//>
        <${Pong} m=${m} limit=${detail?.options?.['down-after-milliseconds']} />
        <${Fact} name="max lag">${bytes(m.lag_bytes)}<//>
      </dl>
    </div>
    <nav class="tabs" aria-label="Sections">${sections.map(([id, name]) => html`<a href=${masterLink(m.name, id)} aria-current=${(part || '') === id ? 'true' : undefined}>${name}${id === 'failovers' && count > 0 ? html` <span class="num">${count}</span>` : ''}</a>`)}</nav>
  </section>`;
}

const verdicts = { chosen: ['tick', 'ok'], rejected: ['cross', 'bad'] };

/** The candidates as they were at selection time (O-33, O-39). */
function Choice({ report }) {
  const all = report.candidates || [], chosen = all.find(c => c.verdict === 'chosen') || all[0];
  if (!all.length) return null;
  const cell = (c, key, text) => html`<td class="n">${c === chosen && c.by === key || key === 'priority' && c.priority === 0 ? html`<mark>${text}</mark>` : text}</td>`;
  return html`<${Panel} title=${chosen.verdict === 'chosen' ? `Why ${chosen.replica} was chosen` : 'Why no replica was chosen'} right="values at selection · ranked by data set, priority, offset, run ID">
    <${Wide} label="Replicas"><table>
      <thead><tr><th>Replica</th><th>Result</th><th>Reason</th><th class="n">Priority</th><th class="n">Offset</th><th class="n">Master link</th><th class="n">INFO age</th><th class="n">PING age</th><th>Data set</th></tr></thead>
      <tbody>${all.map(c => {
        const [shape, tone] = verdicts[c.verdict] || ['', 'soft'];
        return html`<tr class=${c === chosen ? 'won' : c.verdict === 'rejected' ? 'out' : ''}><th scope="row" class="mono">${c.replica}</th><td><${Chip} shape=${shape} tone=${tone}>${c.verdict}<//></td><td class="why">${c.because}</td>
          ${cell(c, 'priority', c.priority)}${cell(c, 'offset', number(c.offset))}<td class="n">${c.link_down_ms > 0 ? 'down ' + duration(c.link_down_ms) : 'up'}</td><td class="n">${duration(c.info_age_ms)}</td><td class="n">${duration(c.ping_age_ms)}</td>
          <td>${c.foreign ? html`<mark>different</mark>` : 'same'}</td></tr>`;
      })}</tbody>
    </table><//>
  <//>`;
}

const bearings = { yes: ['tick', 'ok'], no: ['cross', 'bad'], neutral: ['dash', 'mute'] };

const Reasons = ({ list }) => html`<ul>${list?.map(r => {
  const [shape, tone] = bearings[r.ok];
  return html`<li><${Glyph} shape=${shape} tone=${tone} /><span><span class="vh">${r.ok}: </span>${r.text}</span>${r.sub?.length > 0 && html`<${Reasons} list=${r.sub} />`}</li>`;
})}</ul>`;

/** A panel above gives the cause. */
const withoutCause = r => r.code === 'sync' && r.ok === 'no' ? { ...r, text: r.text.replace(/: .*/s, ' (see above)') } : r;

function Explain({ m, answer }) {
  const title = m.state === 'failing_over' ? 'Failover progress' : isSilent(m) ? 'Why there is no failover yet' : 'Failover readiness';
  return html`<${Panel} id="explain" title=${title} right=${html`<span class="mono">SENTINEL EXPLAIN</span>`}>
    <div class="reasons">${answer.value && html`<${Reasons} list=${answer.value.reasons?.map(withoutCause)} />`}</div><${Refused} error=${answer.error} />
  <//>`;
}

const toneOf = name => /^(\+[so]down|\+tilt|-failover|-script)/.test(name) ? 'bad' : /^(-|\+(switch|promoted|failover-end|slave-reconf-done))/.test(name) ? 'ok' : 'prog';

/** Live events, followed by the steps of `report`. */
export function Feed({ store, name, report }) {
  const events = name ? store.events.filter(e => e.master === name) : store.events;
  const marks = (report?.marks || []).toReversed();
  const live = store.stream === 'live';
  return html`<${Panel} id="events" title=${name ? 'Events' : 'All events'} kind=${name ? '' : 'all'}
      right=${html`<span class=${'live ' + (live ? 'ok' : 'warn')}><i></i>${live ? 'live' : 'interrupted'}</span>${name && html`<a href="#/events">all masters</a>`}`}>
    <${Refused} error=${store.refused.events} />
    <ul class="feed" tabindex="0" aria-label="Events, newest first">
      ${events.map(e => html`<li key=${e.key} class="new"><${Time} at=${e.at} exact short /><span><b class=${toneOf(e.name)}>${e.name}</b> ${!name && e.master ? html`<a href=${masterLink(e.master)}>${e.master}</a> ` : ''}<span class="soft">${e.payload}</span></span></li>`)}
      ${!events.length && html`<li class="sep" key="none">No events since the dashboard was opened at <${Time} at=${store.opened} short />.</li>`}
      ${marks.length > 0 && html`<li class="sep" key="report">From the failover report of ${date(report.began)}</li>`}
      ${marks.map((k, i) => html`<li key=${report.id + i}><${Time} at=${Date.parse(report.began) + k.at_us / 1000} exact short /><span><b class=${toneOfMark(k)}>${nameOfMark(k)}</b> <span class="soft">${k.text}</span></span></li>`)}
    </ul>
  <//>`;
}

const bars = { switched: ['tick', 'ok'], recovered: ['dash', 'mute'], confirmed: ['dash', 'mute'], abandoned: ['dash', 'mute'], unfinished: ['diamond', 'prog pulse'] };

/** One bar per report. Only the failover leader knows the time until writable. */
function History({ reports, shown, answer }) {
  const height = ms => 4 + 46 * Math.min(1, Math.log10(Math.max(1, ms)) / 4);
  return html`<${Panel} id="failovers" title="Failover history" right="bar height: time until writable, log scale">
    <${Refused} error=${answer.error} />
    ${reports.length === 0 && html`<p class="note">${answer.value && 'This Sentinel has recorded no failovers'}</p>`}
    <nav class="history" aria-label="Failovers">${reports.toReversed().map(r => {
      const ms = (r.phases?.writable_us || 0) / 1000, done = r.result === 'switched', [shape, tone] = bars[r.result] || ['cross', 'bad'];
      return html`<a key=${r.id} href=${'#/r/' + r.id} aria-current=${r.id === shown?.id ? 'true' : undefined} class=${ms > 1000 ? 'slow' : ''}>
        <span class="bar">${ms > 0 ? html`${duration(ms)}<i style=${{ height: height(ms) + 'px' }}></i>` : html`<${Glyph} shape=${shape} tone=${tone} />`}</span>
        <span>${date(r.began)}</span><span class=${done ? 'mute' : tone}>${done ? r.cause.replace('learnt', 'from a peer') : outcome(r)}</span></a>`;
    })}</nav>
  <//>`;
}

const Settings = ({ detail }) => detail?.options && html`<${Panel} id="settings" title="Settings" right="on this Sentinel">
  <dl class="options">${Object.entries(detail.options).map(([name, value]) => html`<div><dt>${name.replace('gosentinel-', '')}</dt><dd class="num">${String(value)}</dd></div>`)}</dl><//>`;

/** What is wrong with a server, if anything. */
function faultOf(d, s, address) {
  if (s.state !== 'up') return wordOf(s);
  const texts = d.health?.problems.filter(p => p.address === address).map(p => p.text).join('; ');
  // The master's findings have no address, and most of them concern the group.
  const codes = d.problems?.filter(p => p.address ? p.address === address : address === d.address && p.text.includes(address)).map(p => p.code).join(', ');
  return texts || s.resources?.progress || (s.link_up === false && 'not replicating') || codes;
}

function Servers({ detail: d }) {
  return d && html`<${Panel} id="servers" title="Servers" right="from their latest INFO"><${Wide} label="Memory and files"><table>
    <thead><tr><th>Server</th><th>Condition</th><th class="n">Memory</th><th class="n">maxmemory</th><th class="n">Evicted keys</th></tr></thead>
    <tbody>${[masterOf(d), ...replicasOf(d)].map(s => {
      const address = s.replica || s.address, r = s.resources, fault = faultOf(d, s, address);
      return html`<tr><th scope="row" class="mono">${address}</th><td class=${fault ? 'bad' : ''}>${fault || 'OK'}</td><td class="n">${bytes(r?.memory_bytes)}</td>
        <td class="n">${r && !r.maxmemory_bytes ? 'none' : bytes(r?.maxmemory_bytes)}</td><td class="n">${number(r?.evicted_keys)}</td></tr>`;
    })}</tbody></table><//><//>`;
}

/** This Sentinel's embedded proxies for the master. */
const Proxies = ({ name }) => {
  const all = (useAnswer('proxies', 5000).value?.proxies || []).filter(p => p.name === name);
  return all.length > 0 && html`<${Panel} id="addresses" title="Proxies" right=${html`<span class="mono">SENTINEL PROXY</span>`}>
    <dl class="options">${all.map(p => html`<div><dt>${p.listen}</dt><dd>${p.state}, ${plural(p.clients ?? 0, 'client')}${p.sync === 'on' && ', synchronous'}</dd></div>`)}</dl><//>`;
};

/** All of one master; `id` is the report that is asked for, else the last one is shown. */
export function Master({ store, name, part, id }) {
  const m = store.masters.get(name), at = 'masters/' + encodeURIComponent(name), news = store.news[name];
  const detail = useAnswer(m && at, 2000, news), explained = useAnswer(m && at + '/explain', 2000, news);
  const history = useAnswer(m && `reports?master=${encodeURIComponent(name)}&limit=${listed}`, 30000, news);
  const reports = history.value?.reports || [], [asked, setAsked] = useState();
  useEffect(() => { if (id) ask('reports/' + encodeURIComponent(id)).then(setAsked, () => setAsked()); }, [id]);
  const here = !!m && !!detail.value;
  useEffect(() => { if (part && here) document.getElementById(part)?.scrollIntoView(); }, [part, name, here]);
  if (!m) return html`<section class="panel"><p class="note">${store.loaded ? `This Sentinel does not monitor ${name}` : store.refused.masters ? '' : 'Loading…'}</p></section>`;
  const drawn = reports.find(r => r.to || r.candidates?.length) || reports[0];
  const shown = id ? reports.find(r => r.id === id) || (asked?.id === id ? asked : undefined) : drawn;
  const { why, sync } = detail.value || m; // from one reply, for comparison
  const fresh = detail.value ? { ...m, last_pong_ms: detail.value.last_pong_ms, never_replied: detail.value.never_replied, lag_bytes: detail.value.lag_bytes, heard: detail.at } : m;
  return html`
    <${Verdict} m=${fresh} detail=${detail.value} sentence=${why} last=${reports.find(r => r.result === 'switched')} part=${part} count=${reports.length} program=${shellWord(store.vitals.program || 'gosentinel')} />
    <${Sync} sync=${sync} sentence=${why} />
    <${Servers} detail=${detail.value} />
    <${Cluster} store=${store} name=${name} />
    ${shown && html`<${Lanes} report=${shown} us=${store.vitals.address} title=${id ? 'Failover' : 'Last failover'} /><${Choice} report=${shown} />`}
    <div class="two">
      <${Topology} detail=${detail.value} us=${store.vitals.address} error=${detail.error} />
      <${Explain} m=${m} answer=${explained} />
    </div>
    <div class="two"><${Views} name=${name} us=${store.vitals.run_id} news=${news} /><${Feed} store=${store} name=${name} report=${shown} /></div>
    <${History} reports=${reports} shown=${shown} answer=${history} />
    <${Proxies} name=${name} />
    <${Settings} detail=${detail.value} />`;
}
