// What the node does not reach, what its clients get meanwhile, and what to do.

import { html, Prose } from "./parts.js";
import { state } from "./state.js";
import { withLocalTimes } from "./text.js";

/** @param {{outage: import("../types").Outage}} props */
export const Outage = ({ outage: o }) => html`<div class="alert explained" role="status">
  <p><strong><${Prose} text=${o.what} /></strong> <${Prose} text=${withLocalTimes(o.clients_get, state.now)} /></p>
  <dl><dt>What to do</dt><dd><${Prose} text=${o.remedy} /></dd></dl>
  ${o.reasons.length > 0 && html`<details><summary>Details</summary><ul>${o.reasons.map((why) => html`<li><${Prose} text=${why} /></li>`)}</ul></details>`}
</div>`;

/** @param {import("../types").Fault} f */
const withRemedy = (f) => (f.remedy && !f.text.endsWith(f.remedy) ? `${f.text}; ${f.remedy}` : f.text);

/**
 * The faults that no banner explains.
 * @param {{status: import("../types").Status}} props
 */
export function Faults({ status }) {
  const explained = new Set((status.outages ?? []).flatMap((o) => o.reasons));
  const faults = (status.faults ?? []).filter((f) => !explained.has(f.text) && !(f.kind === "unsynced" && status.unsynced));
  if (faults.length === 0) return null;
  return html`<ul class="degraded" aria-label="What is wrong">${faults.map((f) => html`<li key=${f.text}><${Prose} text=${withRemedy(f)} /></li>`)}</ul>`;
}
