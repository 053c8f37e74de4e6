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

/** A key or a name at the beginning keeps its spelling. @param {string} text */
const sentence = (text) => text.replace(/^[a-z](?=[a-z]* )/, (first) => first.toUpperCase()).replace(/[^.?!]$/, "$&.");

/** @param {{fault: import("../types").Fault}} props */
function Fault({ fault: { text, remedy } }) {
  const what = remedy && text.endsWith(`; ${remedy}`) ? text.slice(0, -`; ${remedy}`.length) : text;
  return html`<li><p><${Prose} text=${withLocalTimes(sentence(what), state.now)} /></p>
    ${remedy && !what.endsWith(remedy) && html`<dl><dt>What to do</dt><dd><${Prose} text=${sentence(remedy)} /></dd></dl>`}</li>`;
}

/**
 * The faults that no banner explains.
 * @param {{status: import("../types").Status}} props
 */
export function Faults({ status }) {
  const explained = new Set((status.outages ?? []).flatMap((o) => o.reasons));
  const faults = (status.faults ?? []).filter((f) => !explained.has(f.text) && !(f.kind === "unsynced" && status.unsynced));
  if (faults.length === 0) return null;
  return html`<ul class="degraded explained" aria-label="What is wrong">${faults.map((f) => html`<${Fault} key=${f.text} fault=${f} />`)}</ul>`;
}
