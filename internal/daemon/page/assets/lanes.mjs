// The failover timeline: a lane per participant, bars for phases and arrows for messages.
// The critical path is to scale; the time before and after it is compressed.

import { plain } from './command.mjs';
import { cut, duration, number } from './format.mjs';
import { Panel, Time, Wide, html } from './parts.mjs';

const width = 1180, names = 150, right = width - 14, top = 44, high = 47; // px: high is one lane

/** The label and tone of each mark code. */
const words = {
  pong: ['last PONG', 'bad'], sdown: ['SDOWN', 'warn'], odown: ['ODOWN', 'prog'], stood: ['starts election', 'prog'], voted: ['votes', 'prog'], answered: ['replies', 'prog'],
  elected: ['elected', 'accent'], selected: ['', 'accent'], ordered: ['promotion sent', 'accent'], role_seen: ['master role', 'ok'], announced: ['updated', 'ok'],
  reconf_sent: ['SLAVEOF sent', 'ok'], reconf_done: ['reconfigured', 'ok'], gave_up: ['aborted', 'bad'], switched: ['switch', 'ok'], ended: ['recovered', 'ok'],
};

export const toneOfMark = mark => words[mark.code]?.[1] || 'mute';
export const nameOfMark = mark => words[mark.code]?.[0] || mark.code.replaceAll('_', ' ');

/** The phases of a report as [name, from, to, tone], in elapsed ms (O-38). */
function phasesOf({ cause, phases: p = {} }) {
  const ms = name => (p[name + '_us'] || 0) / 1000;
  const agreed = ms('agree'), released = agreed + ms('held'), elected = released + ms('elect'), proven = elected + ms('promote');
  return [
    ['detect', -ms('detect'), 0, 'bad'], ['agree', 0, agreed, 'warn'], ['hold', agreed, released, 'mute'], ['elect', released, elected, 'prog'], [cause === 'cluster' ? 'record' : 'promote', elected, proven, 'accent'],
    ['announce', proven, proven + ms('announce'), 'ok'], ['reconfigure', proven + ms('announce'), proven + ms('reconfigure'), 'mute'],
  ].filter(([, a, b]) => b > a);
}

/** The lanes from top to bottom, as { who, role }. */
function lanesOf(r, us) {
  const lanes = [{ who: r.from, role: 'old master' }, { who: 'us', name: r.sentinel || us, role: r.role }];
  const add = (who, role) => lanes.some(l => l.who === who || l.name === who) || lanes.length > 11 || lanes.push({ who, role });
  const replicas = (r.candidates || []).map(c => c.replica), isReplica = who => replicas.includes(who) || who === r.to;
  r.votes?.forEach(v => add(v.peer, v.kind === 'original' ? 'Redis Sentinel' : 'Sentinel'));
  r.marks.forEach(k => k.who && !isReplica(k.who) && add(k.who, 'Sentinel'));
  if (r.to) add(r.to, 'promoted');
  r.marks.forEach(k => isReplica(k.who) && add(k.who, 'replica'));
  return lanes;
}

/** The time scale and its ticks. */
function scaleOf(phases, marks) {
  const times = [...marks.map(k => k.at_us / 1000), ...phases.flatMap(p => [p[1], p[2]])];
  const first = Math.min(0, ...times), last = Math.max(...times, 1);
  const core = phases.filter(p => p[0] !== 'reconfigure').at(-1)?.[2] || last;
  const until = last > core * 1.5 ? core * 1.06 : last * 1.03;
  const from = names + (first < 0 ? 96 : 20), to = right - (last > until ? 176 : 10);
  const x = t => t < 0 ? from - 96 * t / first : t <= until ? from + (to - from) * t / until : to + 176 * (.22 + .68 * (t - until) / (last - until));
  const rough = until / 7, power = 10 ** Math.floor(Math.log10(rough)), step = power * [1, 2, 5, 10].find(f => f * power >= rough);
  const ticks = Array.from({ length: Math.floor(until / step) + 1 }, (_, i) => i * step);
  return { x, first, last, from, to, ticks: last > until ? [...ticks, last] : ticks };
}

function Arrow({ x1, y1, x2, y2, tone }) {
  const a = Math.atan2(y2 - y1, x2 - x1), end = 6, ex = x2 - Math.cos(a) * end, ey = y2 - Math.sin(a) * end;
  const wing = by => `${ex - 6 * Math.cos(a + by)} ${ey - 6 * Math.sin(a + by)}`;
  return html`<path class=${'edge arrow ' + tone} d=${`M${x1 + Math.cos(a) * 5} ${y1 + Math.sin(a) * 5}L${ex} ${ey}M${wing(-.42)}L${ex} ${ey}L${wing(.42)}`} />`;
}

/**
 * Requests and replies. The remote times are unknown, and are drawn a quarter from either end.
 */
function exchanges(r) {
  const at = code => r.marks.find(k => k.code === code)?.at_us / 1000;
  const all = (r.votes || []).map(v => ({ who: v.peer, asked: at('stood') || 0, answered: v.answered_us / 1000, tone: 'prog' }));
  if (r.to) all.push({ who: r.to, asked: at('ordered'), answered: at('role_seen'), tone: 'accent' });
  return all.filter(e => e.answered > e.asked).map(e => ({ ...e, from: e.asked * .75 + e.answered * .25, to: e.asked * .25 + e.answered * .75 }));
}

/** Marks at their drawn times, and the last PONG. */
function placed(r, asked) {
  const ends = { ordered: 'from', answered: 'to', role_seen: 'to' };
  const marks = r.marks.map(k => {
    const who = k.code === 'ordered' && r.to || k.who;
    return { ...k, who, at: asked.find(e => e.who === who)?.[ends[k.code]] ?? k.at_us / 1000 };
  });
  if (r.phases?.detect_us > 0) marks.push({ code: 'pong', who: r.from, at: -r.phases.detect_us / 1000, text: 'last valid PING reply' });
  return marks.sort((a, b) => a.at - b.at);
}

const ruler = document.createElement('canvas').getContext('2d');
ruler.font = '11px ' + getComputedStyle(document.body).fontFamily;

/** Puts each label in a free corner of its mark, if there is one. The switch chooses first. */
function label(marks, laneOf, x) {
  const all = [], gap = 6;
  for (const k of marks.toSorted((a, b) => (b.code === 'switched') - (a.code === 'switched'))) {
    const text = words[k.code]?.[0], lane = laneOf(k.who), long = ruler.measureText(text).width + gap;
    const spot = [x(k.at) + 4, x(k.at) + gap - long].flatMap(x => [{ x, dy: -10 }, { x, dy: 18 }])
      .find(s => s.x >= names && s.x + long <= width && !all.some(o => o.lane === lane && o.dy === s.dy && o.x < s.x + long && s.x < o.x + o.long));
    if (text && spot) all.push({ ...spot, text, lane, long, tone: k.code === 'role_seen' ? 'ok tone' : '' });
  }
  return all;
}

function Drawing({ report: r, us }) {
  const phases = phasesOf(r), lanes = lanesOf(r, us), { x, first, last, from, to, ticks } = scaleOf(phases, r.marks), end = top + high * lanes.length;
  const laneOf = who => Math.max(0, lanes.findIndex(l => l.who === who || l.name === who)) || (who === r.from ? 0 : 1), y = lane => top + high * lane + high / 2 + 5;
  const proven = phases.find(p => p[3] === 'accent')?.[2];
  const bar = (lane, a, b, tone, opacity = .9, h = 8) => html`<rect class=${tone} x=${x(a)} y=${y(lane) - h / 2} width=${Math.max(2, x(b) - x(a))} height=${h} rx=${h / 2} fill="currentColor" opacity=${opacity} />`;
  const asked = exchanges(r), marks = placed(r, asked), said = phases.map(([name, a, b]) => `${name} ${duration(b - a)}`).join(', ');
  const arrow = (t1, a, t2, b, tone) => html`<${Arrow} x1=${x(t1)} y1=${y(laneOf(a))} x2=${x(t2)} y2=${y(laneOf(b))} tone=${tone} />`;
  return html`<svg class="draw" viewBox=${`0 0 ${width} ${end + 24}`} role="img" aria-label=${`Failover timeline: ${said}`}>
    ${phases.map(([name, a, b, tone]) => {
      const left = x(a), wide = x(b) - left, text = [`${name} ${duration(b - a)}`, name].find(t => t.length * 6.3 < wide);
      return html`<g class=${tone}><title>${name} ${duration(b - a)}</title><rect x=${left + .7} y="13" width=${Math.max(1, wide - 1.4)} height="17" rx="4" fill="currentColor" opacity=".15" />${text && html`<text class="flat tone mid" x=${left + wide / 2} y="25.3">${text}</text>`}</g>`;
    })}
    ${ticks.map(t => html`<line class="hair" x1=${x(t)} x2=${x(t)} y1="34" y2=${end} /><text class="mono mute mid" x=${x(t)} y=${end + 15}>${number(t === last ? +t.toFixed(t < 10 ? 1 : 0) : t)}</text>`)}
    ${first < 0 && html`<text class="mono mute mid" x=${x(first)} y=${end + 15}>−${duration(-first)}</text>`}
    ${[first < 0 && from - 15, last > ticks.at(-2) && ticks.at(-1) === last && to + 28].map(b => b && html`<path class="edge mute" d=${`M${b - 3} ${end + 11}l3 -6 3 10 3 -6`} />`)}
    <text class="mute" x="14" y=${end + 15}>elapsed ms</text>
    ${lanes.map((l, i) => html`${i > 0 && html`<line class="hair" x1="14" x2=${right} y1=${top + high * i} y2=${top + high * i} />`}<text class="name mono" x="14" y=${y(i) - 3}>${cut(l.name || l.who, 18)}</text><text class="mute" x="14" y=${y(i) + 11.5}>${l.role}</text>`)}
    ${bar(0, first, last, 'bad', .2, 6)}
    ${phases.map(([name, a, b, tone]) => name !== 'detect' && name !== 'reconfigure' && bar(1, a, b, tone))}
    ${proven && r.to && bar(laneOf(r.to), asked.find(e => e.who === r.to)?.to ?? proven, last, 'ok', .26, 6)}
    ${asked.map(e => html`${bar(laneOf(e.who), e.from, e.to, e.tone, .4, 5)}${arrow(e.asked, 'us', e.from, e.who, e.tone)}${arrow(e.to, e.who, e.answered, 'us', e.tone)}`)}
    ${marks.map(k => k.who !== 'us' && (k.code === 'announced' || k.code === 'reconf_sent') && arrow(proven || 0, 'us', k.at, k.who, 'ok'))}
    ${[[0, 'bad'], [proven, 'ok']].map(([t, tone]) => t != null && html`<line class=${'edge limit ' + tone} x1=${x(t)} x2=${x(t)} y1="30" y2=${end} />`)}
    ${marks.map(k => html`<circle class=${'dot ' + toneOfMark(k)} cx=${x(k.at)} cy=${y(laneOf(k.who))} r="4.4"><title>${plain(k, 'text')}</title></circle>`)}
    ${label(marks, laneOf, x).map(l => html`<text class=${l.tone} x=${l.x} y=${y(l.lane) + l.dy}>${l.text}</text>`)}
  </svg>`;
}

export const outcome = r => r.result.replaceAll('_', ' ');

/** Such a report is dated when its Sentinel learned of the failover, which can be much later. */
export const isLearned = r => r.role === 'observer' && r.cause === 'learnt';

/** The timeline panel. */
export function Lanes({ report, us, title }) {
  const r = { ...report, marks: report.marks || [] }, p = r.phases || {}, proven = (p.agree_us || 0) + (p.held_us || 0) + (p.elect_us || 0) + (p.promote_us || 0);
  const times = [['writable after', p.writable_us], ['Sentinels updated after', p.announce_us && proven + p.announce_us], ['replicas reconfigured after', p.reconfigure_us && proven + p.reconfigure_us]];
  return html`<${Panel} id="report" title=${title} kind="lanes" right=${html`<span class="chip soft">${outcome(r)}</span>${r.epoch > 0 && html`<span class="chip soft">epoch ${r.epoch}</span>`}<span>${isLearned(r) && 'learned at '}<${Time} at=${r.began} exact /></span>
      ${times.map(([text, us]) => us > 0 && html`<span>${text} <b class="num">${duration(us / 1000)}</b></span>`)}`}>
    <${Wide} label="Timeline"><${Drawing} report=${r} us=${us} /><//>
    <dl class="facts phases">${phasesOf(r).map(([name, a, b]) => html`<div><dt>${name}</dt><dd class="num">${duration(b - a)}</dd></div>`)}</dl>
  <//>`;
}
