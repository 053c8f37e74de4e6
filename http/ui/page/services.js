// The healthy instances of each registry by the minute, and its freezes.

import { Asking } from "./asking.js";
import { html, Name, Section } from "./parts.js";
import { state } from "./state.js";
import { count, minute, moment } from "./text.js";
import { roundUp } from "./traffic.js";

/** @import { Registry, ServiceHistory } from "../types" */

/** @param {{history: ServiceHistory}} props */
function Chart({ history: { registry, minutes, freezes } }) {
  const first = Date.parse(minutes[0].at), last = minutes[minutes.length - 1];
  const span = Math.max(Date.parse(last.at) - first, 1) * 1.02; // so that the present has a width
  const top = roundUp(Math.max(1, ...minutes.map((m) => m.healthy), ...freezes.map((f) => f.healthy)));
  const x = (/** @type {string} */ at) => Math.max((Date.parse(at) - first) / span, 0).toFixed(4);
  const y = (/** @type {number} */ healthy) => (1 - healthy / top).toFixed(3);
  const words = `${registry} had ${count(minutes[0].healthy)} healthy instances at ${minute(first)}, and has ${count(last.healthy)} now`;
  return html`<figure class="instances">
    <figcaption><span class="hits"><${Name}>${registry}<//> <strong>${count(last.healthy)}</strong></span>
      ${freezes.map((f) => html`<span key=${f.id} class="stale"><${Name}>${f.service ?? (f.prefix ? `${f.prefix}*` : "all")}<//> frozen as of ${moment(f.at, state.now)} until ${moment(f.until, state.now)} <strong>${count(f.healthy)}</strong></span>`)}</figcaption>
    <small>${count(top)}</small>
    <svg viewBox="0 0 1 1" preserveAspectRatio="none" role="img" aria-label=${words}>
      <path class="hits" d="M0 1${minutes.map((m) => `H${x(m.at)}V${y(m.healthy)}`).join("")}H1V1Z" />
      ${freezes.map((f) => html`<path key=${f.id} class="stale frozen" d="M${x(f.at)} 1V${y(f.healthy)}H1" />`)}
    </svg>
    <p><small>${minute(first)}</small><small>now</small></p>
  </figure>`;
}

/** @param {ServiceHistory[] | undefined} answers */
function draw(answers) {
  const shown = (answers ?? []).filter((h) => h.freezes.length > 0 || h.minutes.length > 1 && h.minutes.some((m) => m.healthy > 0));
  return shown.length > 0 && html`<${Section} title="Healthy instances" hint="as the registries have reported them">
    <div class="charts">${shown.map((h) => html`<${Chart} key=${h.registry} history=${h} />`)}</div>
  <//>`;
}

/** @param {{registries: Registry[]}} props */
export function Services({ registries }) {
  const paths = registries.filter((r) => r.kind === "service" && r.type !== "merge").map((r) => `v1/service-history?${new URLSearchParams({ registry: r.name })}`);
  return paths.length > 0 && html`<${Asking} path=${paths} every=${10000} draw=${draw} />`;
}
