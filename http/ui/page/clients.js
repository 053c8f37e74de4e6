// What clients get from each source: its forecast while it works, and the answers and failures during an outage.

import { share } from "./coverage.js";
import { html, Name, Prose, Section, State } from "./parts.js";
import { state } from "./state.js";
import { count, duration, percent } from "./text.js";

/** @import { Coverage } from "../types" */

/** A feed or a filter may have the name of a source. @param {import("../types").Outage} o */
const isOfSource = (o) => o.of === "registry" || o.of === "mirror";

/** A leaf without its parent has lost all sources. @param {string} name */
const isDown = (name) => !!state.status?.outages?.some((o) => o.of === "parent" || (isOfSource(o) && o.name === name));

/**
 * Returns how many requests had one of some outcomes while the page has watched, for a minute at most.
 * @param {string} name @param {string[]} outcomes
 */
function recent(name, outcomes) {
  const [before, now] = [state.samples[0], state.samples.at(-1)].map((sample) => outcomes.reduce((sum, o) => sum + (sample?.requests[name]?.[o] ?? 0), 0));
  return Math.max(now - before, 0); // a reload may replace the counters
}

/** @param {{name: string}} props */
function DuringOutage({ name }) {
  const watched = (state.samples.at(-1)?.uptime ?? 0) - (state.samples[0]?.uptime ?? 0);
  const answered = recent(name, ["hit", "stale", "revalidated", "miss", "negative"]);
  const failed = recent(name, ["error"]);
  const relayed = recent(name, ["pass", "write"]); // the source's answer may be a refusal, so these count for neither side
  const all = answered + failed;
  const span = `in the last ${duration(watched)}`;
  return html`<article class="source down">
    <h3><${Name}>${name}<//> <${State} mood="bad">outage<//></h3>
    <dl class="totals">
      <div><dt>Answered</dt><dd><strong>${watched > 0 ? count(answered) : "–"}</strong></dd></div>
      <div><dt>Failed</dt><dd><strong class=${failed > 0 ? "bad" : ""}>${watched > 0 ? count(failed) : "–"}</strong></dd></div>
    </dl>
    <${Bar} part=${answered} whole=${all} rest="bad" />
    <p><small>${watched === 0 ? "Counting the requests…" : all === 0 ? `No request was answered or failed ${span}.` : `${percent(answered, all)} of the requests ${span} were answered.`}
      ${relayed > 0 && ` ${count(relayed)} more bypassed the cache, and got the upstream's own answer.`}</small></p>
  </article>`;
}

/** @param {{part: number, whole: number, rest: string}} props */
const Bar = ({ part, whole, rest }) => html`<div class="bar ${part < whole ? rest : ""}" aria-hidden="true"><div style=${{ width: `${whole > 0 ? (100 * part) / whole : 0}%` }} /></div>`;

/** @param {{name: string, of?: Coverage}} props */
function Forecast({ name, of: c }) {
  const worst = c?.groups.find((g) => g.unanswered > 0);
  return html`<article class="source">
    <h3><${Name}>${name}<//></h3>
    <dl class="totals"><div><dt>Would be answered in an outage</dt><dd><strong>${c?.reads ? share(c.answered, c.reads) || "0 %" : "–"}</strong></dd></div></dl>
    <${Bar} part=${c?.answered ?? 0} whole=${c?.reads ?? 0} rest="warn" />
    <p><small><${Name}>${c?.summary ?? "There is no forecast just now."}<//>${!!c?.reads && worst && html` Main cause of failures: <${Prose} text=${worst.text} />.`}</small></p>
  </article>`;
}

/** @param {{coverage: Coverage[]}} props */
export function Clients({ coverage }) {
  const all = state.registries?.map((r) => r.name) ?? [];
  const down = all.filter(isDown);
  // Some sources never have a forecast. While there is none at all, each keeps its place.
  const up = (coverage.length > 0 ? coverage.map((c) => c.registry) : all).filter((name) => !isDown(name));
  if (down.length + up.length === 0) return null;
  return html`<${Section} title=${down.length > 0 ? "What clients get now" : "Outage coverage"} hint=${state.status?.parent ? "from this leaf's own entries" : "at this node"}>
    <div class="sources">
      ${down.map((name) => html`<${DuringOutage} key=${name} name=${name} />`)}
      ${up.map((name) => html`<${Forecast} key=${name} name=${name} of=${coverage.find((c) => c.registry === name)} />`)}
    </div>
  <//>`;
}
