// The detail view of one master.

import { useEffect } from 'preact/hooks';
import { Cluster } from './cluster.mjs';
import { Commands, Text, plain } from './command.mjs';
import { Outage, Problems } from './diagnosis.mjs';
import { Feed, useEvents } from './feed.mjs';
import { bytes, date, duration, number, plural, pongAge } from './format.mjs';
import { Lanes, isLearned, outcome } from './lanes.mjs';
import { Chip, Glyph, Panel, Refused, Time, Wide, html, masterLink } from './parts.mjs';
import { Servers } from './servers.mjs';
import { isHeld, isSilent, stateOf, states } from './states.mjs';
import { useAnswer } from './store.mjs';
import { Views } from './connectivity.mjs';

const listed = 30; // reports

const Fact = ({ name, children, more }) => html`<div><dt>${name}</dt><dd class="num">${children}${more && html` <small>${more}</small>`}</dd></div>`;

const sections = [['', 'Overview'], ['failovers', 'Failovers'], ['explain', 'Explain'], ['events', 'Events'], ['settings', 'Settings']];

/** A leader's report ends only when the replicas are reconfigured, which can be minutes after the switch. */
const switchTime = r => r.phases?.writable_us ? new Date(Date.parse(r.began) + r.phases.writable_us / 1000).toISOString() : r.ended || r.began;

const scrollToPart = id => document.getElementById(id)?.scrollIntoView();

function Verdict({ m, asOf, detail, last, part, count, isOnly, hasSummary }) {
  const { shape, tone, word } = states[m.is], up = m.state === 'up' && !m.unresponsive_ms;
  const switched = last?.result === 'switched' && last.to === m.address;
  const now = detail || m, outage = now.diagnosis?.outage, limit = detail?.options?.['down-after-milliseconds'];
  const sentence = m.is === 'silent' ? html`no reply since <${Time} at=${asOf - m.unresponsive_ms} /> (${duration(m.unresponsive_ms)})` : html`<${Text} text=${m.why} commands=${m.commands} />`;
  return html`<section class="panel" aria-label="Status">
    <div class="verdict"><div>
      ${!isOnly && html`<p class="crumbs"><a href="#/events">All masters</a> / ${m.name}</p>`}
      <h1>${m.name} ${up && !outage && html`<${Chip} shape="disc" tone="ok">Up<//>`} ${m.is === 'ready' ? html`<${Chip} shape="tick" tone="ok">Ready to fail over<//>` : html`<${Chip} shape=${shape} tone=${tone}>${word}<//>`} ${m.is !== 'held' && isHeld(m) && html`<${Chip} ...${states.held}>${states.held.word}<//>`} ${now.problems?.some(p => p.code === 'lost-writes') && html`<${Chip} shape="triangle" tone="bad">Writes may be lost<//>`}</h1>
      <p hidden=${!!m.unresponsive_ms} class="spare ${now.spare_hosts && !now.problems ? 'ok' : 'warn'}">${now.spare_hosts ? plural(now.spare_hosts, 'more host') + ' can fail' : 'No more hosts can fail without a risk of an outage'}</p>
      <${Outage} text=${outage} commands=${now.diagnosis?.commands} /><${Problems} m=${now} isInSummary=${hasSummary} />
      <p class="say"><b class="mono">${m.address}</b>${!outage && html`: ${sentence}`}. ${switched && html`It replaced <span class="mono">${last.from}</span> ${isLearned(last) ? 'before' : 'at'} <${Time} at=${switchTime(last)} />${last.phases?.writable_us > 0 && html` and was writable after <b>${duration(last.phases.writable_us / 1000)}</b>`}.`}</p>
      </div>
      <${Commands} m=${m} />
      <dl class="facts">
        <${Fact} name="config epoch">${m.epoch}<//>
        <${Fact} name="Sentinels usable / known" more=${`${m.needed} needed, quorum ${m.quorum}`}>${m.sentinels_usable} / ${m.sentinels}<//>
        <${Fact} name="replicas promotable / known">${m.replicas_promotable} / ${m.replicas}<//>
        <${Fact} name="last PONG" more=${limit && `limit ${duration(+limit)}`}>${detail ? pongAge(detail) : '–'}<//>
        <${Fact} name="max lag">${bytes(detail?.lag_bytes)}<//>
      </dl>
    </div>
    <nav class="tabs" aria-label="Sections">${sections.map(([id, name]) => html`<a href=${masterLink(m.name, id)} onClick=${() => scrollToPart(id)} aria-current=${(part || '') === id ? 'true' : undefined}>${name}${id === 'failovers' && count > 0 ? html` <span class="num">${count}</span>` : ''}</a>`)}</nav>
  </section>`;
}

const verdicts = { chosen: ['tick', 'ok'], rejected: ['cross', 'bad'] };

/** The candidates as they were at selection time (O-33, O-39). */
function Choice({ report }) {
  const all = report.candidates || [], chosen = all.find(c => c.verdict === 'chosen') || all[0];
  if (!all.length) return null;
  const cell = (c, key, text) => html`<td class="n" data-label=${key[0].toUpperCase() + key.slice(1)}>${c === chosen && c.by === key || key === 'priority' && c.priority === 0 ? html`<mark>${text}</mark>` : text}</td>`;
  return html`<${Panel} title=${chosen.verdict === 'chosen' ? `Why ${chosen.replica} was chosen` : 'Why no replica was chosen'} right="values at selection · ranked by data set, priority, offset, run ID">
    <${Wide} label="Replicas"><table class="cards">
      <thead><tr><th>Replica</th><th>Result</th><th>Reason</th><th class="n">Priority</th><th class="n">Offset</th><th class="n">Master link</th><th class="n">INFO age</th><th class="n">PING age</th><th>Data set</th></tr></thead>
      <tbody>${all.map(c => {
        const [shape, tone] = verdicts[c.verdict] || ['', 'soft'];
        return html`<tr class=${c === chosen ? 'won' : c.verdict === 'rejected' ? 'out' : ''}><th scope="row" class="mono">${c.replica}</th><td><${Chip} shape=${shape} tone=${tone}>${c.verdict}<//></td><td class="why">${plain(c, 'because')}</td>
          ${cell(c, 'priority', c.priority)}${cell(c, 'offset', number(c.offset))}<td class="n" data-label="Master link">${c.link_down_ms > 0 ? 'down ' + duration(c.link_down_ms) : 'up'}</td><td class="n" data-label="INFO age">${duration(c.info_age_ms)}</td><td class="n" data-label="PING age">${duration(c.ping_age_ms)}</td>
          <td data-label="Data set">${c.foreign ? html`<mark>different</mark>` : 'same'}</td></tr>`;
      })}</tbody>
    </table><//>
  <//>`;
}

const bearings = { yes: ['tick', 'ok'], no: ['cross', 'bad'], neutral: ['dash', 'mute'] };

const Reasons = ({ list }) => html`<ul>${list?.map(r => {
  const [shape, tone] = bearings[r.ok];
  return html`<li><${Glyph} shape=${shape} tone=${tone} /><span><span class="vh">${r.ok}: </span><${Text} ...${r} /></span>${r.sub?.length > 0 && html`<${Reasons} list=${r.sub} />`}</li>`;
})}</ul>`;

/** A panel above gives the cause. */
const withoutCause = r => r.code === 'sync' && r.ok === 'no' ? { ...r, text: r.text.replace(/: .*/s, ' (see above)') } : r;

function Explain({ m, answer }) {
  const isNew = r => !m.diagnosis?.problems.some(p => p.addresses?.includes(r.data?.address));
  const title = m.state === 'failing_over' ? 'Failover progress' : isSilent(m) ? 'Why there is no failover yet' : 'Failover readiness';
  return html`<${Panel} id="explain" title=${title} right=${html`<span class="mono">SENTINEL EXPLAIN</span>`}>
    <div class="reasons">${answer.value && html`<${Reasons} list=${answer.value.reasons?.filter(isNew).map(withoutCause)} />`}</div><${Refused} error=${answer.error} />
  <//>`;
}

const bars = { switched: ['tick', 'ok'], recovered: ['dash', 'mute'], confirmed: ['dash', 'mute'], abandoned: ['dash', 'mute'], unfinished: ['diamond', 'prog pulse'] };

/** One bar per report. Only the failover leader knows the time until writable. */
function History({ reports, shown, answer }) {
  const height = ms => 4 + 46 * Math.min(1, Math.log10(Math.max(1, ms)) / 4);
  return html`<${Panel} id="failovers" title="Failover history" right="bar height: time until writable, log scale">
    <${Refused} error=${answer.error} />
    ${reports.length === 0 && html`<p class="note">${answer.value && 'No failover is recorded'}</p>`}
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

const proxyStates = { writes: 'serving', rests: 'idle', 'held by hand': 'paused by HOLD', 'waits for leases': 'waiting for the Sentinels' };

/** The embedded proxies of all hosts. Only this Sentinel's have a state and a count of clients. */
function Proxies({ all }) {
  const own = useAnswer(all && 'proxies', 5000).value?.proxies;
  return all && html`<${Panel} id="addresses" title="Proxies" right="on each host whose Sentinel is up">
    <${Wide} label="Proxy table"><table class="cards"><thead><tr><th>Address</th><th>Condition</th><th>Sentinel</th></tr></thead>
      <tbody>${all.toSorted((a, b) => (a.address || '').localeCompare(b.address, 'en', { numeric: true })).map(p => {
        const local = !p.sentinel && own?.find(o => o.id === p.id);
        return html`<tr><th scope="row" class="mono">${p.address || local?.listen || p.id}</th>
          <td><${Chip} tone=${p.error ? 'bad' : 'ok'}>${p.error ? 'not serving' : 'OK'}<//>${local && !p.error && ` ${proxyStates[local.state] || local.state}, ${plural(local.clients ?? 0, 'client')}${local.sync === 'on' ? ', synchronous' : ''}`}</td>
          <td data-label="Sentinel" class=${p.sentinel && 'mono'}>${p.sentinel || 'this Sentinel'}</td></tr>`;
      })}</tbody></table><//><//>`;
}

/** All of one master. `report` is the one that the address names; without it, the last failover is shown. */
export function Master({ store, name, part, report }) {
  const m = store.masters.get(name), at = 'masters/' + encodeURIComponent(name), news = m && [m.is, m.address, m.epoch].join();
  const detail = useAnswer(m && at, 1000, news), explained = useAnswer(m && at + '/explain', 2000, news);
  const history = useAnswer(m && `reports?master=${encodeURIComponent(name)}&limit=${listed}&peers=yes`, 5000, news);
  const clusters = useAnswer(m?.cluster && 'clusters', 2000, news), events = useEvents(name);
  // Each first reply moves the parts below it.
  useEffect(() => { scrollToPart(report ? 'report' : part); }, [part, report?.id, [detail, explained, history, clusters, events].filter(a => a.path).length]);
  if (!m) return html`<section class="panel"><p class="note">${store.asOf ? `This Sentinel does not monitor ${name}` : 'Loading…'}</p></section>`;
  const reports = history.value?.reports.filter(r => !r.routine) || [], switches = reports.filter(r => r.result === 'switched'), shown = report || reports.find(r => r.to || r.candidates?.length) || reports[0];
  // The status comes from one reply, so that its parts agree. The list's stands in for a detail that is out of date.
  const current = detail.at > store.asOf - 3000 ? detail.value : undefined, fresh = current ? { ...current, is: stateOf(current) } : m;
  return html`
    ${m.cluster && html`<${Cluster} store=${store} name=${name} answer=${clusters} />`}
    <${Verdict} m=${fresh} asOf=${current ? detail.at : store.asOf} hasSummary=${!!clusters.value} detail=${current} last=${switches[0]} part=${part} count=${switches.length} isOnly=${store.masters.size === 1} />
    <${Servers} detail=${detail.value} error=${detail.error} />
    <${Proxies} all=${current?.proxies} />
    ${shown && html`<${Lanes} report=${shown} us=${store.vitals.address} title=${report ? 'Failover' : 'Last failover'} /><${Choice} report=${shown} />`}
    <div class="two"><${Views} name=${name} us=${store.vitals.run_id} news=${news} /><${Explain} m=${fresh} answer=${explained} /></div>
    <${Feed} store=${store} name=${name} report=${shown} answer=${events} />
    <${History} reports=${reports} shown=${shown} answer=${history} />
    <${Settings} detail=${detail.value} />`;
}
