// What all other parts are made of.

import { h } from 'preact';
import htm from 'htm';
import { when } from './format.mjs';

/** Markup: text in it is always text, never markup of its own. */
export const html = htm.bind(h);

export const Glyph = ({ shape, tone = '' }) => html`<svg class=${'g ' + tone} aria-hidden="true"><use href=${'#' + shape} /></svg>`;

export const Chip = ({ shape, tone, children }) => html`<span class=${'chip ' + tone}>${shape && html`<${Glyph} shape=${shape} />`}${children}</span>`;

/** A time in the reader's zone; UTC when pointed at. */
export const Time = ({ at, exact }) => html`<time datetime=${at} title=${new Date(at).toISOString().replace('T', ' ').replace('Z', ' UTC')}>${when(at, exact)}</time>`;

/** A panel with its heading; `right` stands at the other end of that. */
export const Panel = ({ id, title, right, kind = '', children }) => html`
  <section class=${'panel ' + kind} id=${id} aria-label=${title}>
    <div class="hd"><h2>${title}</h2>${right && html`<span class="r">${right}</span>`}</div>
    ${children}
  </section>`;

/** What may be wider than its place: it scrolls, by keys too. */
export const Wide = ({ label, kind = '', children }) => html`<div class=${'wide ' + kind} tabindex="0" role="group" aria-label=${label}>${children}</div>`;

/** Shows an API error. A NOPERM error names the missing permission (O-55). */
export const Refused = ({ error }) => error && html`<p class="note refused">${error.status === 403 || error.status === 401 ? 'Access denied: ' : 'Currently unavailable: '}${error.message}</p>`;

export const masterLink = (name, part) => '#/m/' + encodeURIComponent(name) + (part ? '/' + part : '');
