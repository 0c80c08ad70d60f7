// The diagnosis of one master (O-142), and the findings that are only advice.

import { Text } from './command.mjs';
import { Glyph, html, masterLink } from './parts.mjs';

export const Finding = ({ code, level, address = '', text, commands }) => html`<p class="finding ${level} ${code}"><${Glyph} shape=${level === 'info' ? level : 'triangle'} />
  <span><span class="vh">${level} </span><b>${code}</b>: ${!text.includes(address) && address + ': '}<${Text} text=${text} commands=${commands} /></span></p>`;

export const Problem = ({ master, code, codes, cause, consequences, step, commands }) => html`<div class="finding warning problem ${code}"><${Glyph} shape="triangle" /><div>
  <p><span class="vh">warning </span><b>${(codes || [code]).join(', ')}</b>${master && html` in <a href=${masterLink(master)}>${master}</a>`}: <${Text} text=${cause} commands=${commands} /></p>
  ${consequences?.map(c => html`<p class="effect">Effect: ${c.code && c.code + ': '}<${Text} ...${c} /></p>`)}
  <p class="step"><b>Next step:</b> <${Text} text=${step} commands=${commands} />.</p></div></div>`;

export const Outage = ({ text, commands }) => text && html`<p class="outage" role="alert"><${Glyph} shape="square" tone="bad" /> <${Text} text=${text[0].toUpperCase() + text.slice(1)} commands=${commands} />.</p>`;

/** The findings that the diagnosis does not cover follow it, warnings first. A cluster's summary has the problems of its shards. */
export function Problems({ m, isInSummary }) {
  const others = m.finding_list?.filter(f => !m.problems?.some(p => p.code === f.code)).sort((a, b) => (a.level === 'info') - (b.level === 'info'));
  return html`${!isInSummary && m.diagnosis?.problems.map(p => html`<${Problem} ...${p} />`)}${others?.map(f => html`<${Finding} ...${f} />`)}`;
}
