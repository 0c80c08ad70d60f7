// The Sentinel's latest events (O-28a).

import { Text } from './command.mjs';
import { date } from './format.mjs';
import { nameOfMark, toneOfMark } from './lanes.mjs';
import { Panel, Refused, Time, html, masterLink } from './parts.mjs';
import { useAnswer } from './store.mjs';

const toneOf = name => /^(\+[so]down|\+tilt|-failover|-script)/.test(name) ? 'bad' : /^(-|\+(switch|promoted|failover-end|slave-reconf-done))/.test(name) ? 'ok' : 'prog';

export const useEvents = name => useAnswer('events/recent' + (name ? '?master=' + encodeURIComponent(name) : ''), 1000);

/** The events of one master or of all, followed by the steps of `report`. */
export function Feed({ store, name, report, answer }) {
  const { events = [], complete_since: since } = answer.value || {}, marks = (report?.marks || []).toReversed();
  const rows = events.map(e => html`<li key=${e.id} class="new"><${Time} at=${e.at} exact /><span><b class=${toneOf(e.name)}>${e.name}</b> ${!name && e.master ? html`<a href=${masterLink(e.master)}>${e.master}</a> ` : ''}<span class="soft">${e.payload}</span></span></li>`);
  if (since) {
    rows.splice(events.filter(e => e.at >= since).length, 0, html`<li class="sep" key="gap">${!events.length && 'No events. '}This Sentinel has no record before <${Time} at=${since} />${since === store.vitals.started_at && ', when it started'}.</li>`);
  }
  return html`<${Panel} id="events" title=${name ? 'Events' : 'All events'} kind=${name ? '' : 'all'} right=${name && html`<a href="#/events">all masters</a>`}>
    <${Refused} error=${answer.error} />
    <ul class="feed" tabindex="0" aria-label="Events, newest first">
      ${rows}
      ${marks.length > 0 && html`<li class="sep" key="report">From the failover report of ${date(report.began)}${report.sentinel && ', recorded by ' + report.sentinel}</li>`}
      ${marks.map((k, i) => html`<li key=${report.id + i}><${Time} at=${Date.parse(report.began) + k.at_us / 1000} exact /><span><b class=${toneOfMark(k)}>${nameOfMark(k)}</b> <span class="soft"><${Text} ...${k} /></span></span></li>`)}
    </ul>
  <//>`;
}

export const AllEvents = ({ store }) => html`<h1 class="vh">All masters</h1><${Feed} store=${store} answer=${useEvents()} />`;
