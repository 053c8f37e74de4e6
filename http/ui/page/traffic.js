// The charts of the requests in the last hour.

import { html, Section } from "./parts.js";
import { Savings } from "./savings.js";
import { state, update } from "./state.js";
import { clock, duration, rate } from "./text.js";

/** @import { History } from "../types" */

const leastSteps = 30; // A young node has a chart of five minutes, which grows to an hour.
const height = 56;

const lines = /** @type {const} */ ([
  ["hits", "Hits", "answered from memory, fresh"],
  ["stale", "Stale", "answered with an old record"],
  ["misses", "Misses", "waited for a registry"],
  ["passed", "Passed", "went past the cache"],
  ["negative", "Not found", "no registry has the name"],
  ["errors", "Errors", "got no answer, or a server error"],
]);

/** @param {number[]} counts */
const width = (counts) => Math.max(counts.length, leastSteps);

/**
 * Returns the outline of a chart, the youngest step at the right edge. All charts have one scale, which is that of square
 * roots, so that a few errors still show beside many hits.
 * @param {number[]} counts @param {number} most
 */
function outline(counts, most) {
  const first = width(counts) - counts.length;
  return counts.map((n, i) => `${i ? "L" : "M"}${first + i + 0.5} ${(height - 1 - Math.sqrt(n / most) * (height - 4)).toFixed(1)}`).join("");
}

/** @param {PointerEvent & {currentTarget: Element}} event */
function point(event) {
  const box = event.currentTarget.getBoundingClientRect();
  const steps = width(state.history?.hits ?? []);
  aim(steps - 1 - Math.floor(((event.clientX - box.left) / box.width) * steps));
}

/** @param {number | undefined} moment */
function aim(moment) {
  const known = state.history?.hits.length ?? 0;
  update({ moment: moment === undefined || known === 0 ? undefined : Math.min(Math.max(moment, 0), known - 1) });
}

/** @param {KeyboardEvent} event */
function step(event) {
  const at = state.moment ?? 0;
  const to = { ArrowLeft: at + 1, ArrowRight: at - 1, PageUp: at + 30, PageDown: at - 30, Home: Infinity, End: 0, Escape: undefined };
  if (!(event.key in to)) return;
  event.preventDefault();
  aim(to[/** @type {keyof typeof to} */ (event.key)]);
}

/** @param {{counts: number[], top: number, perSecond: number, title: string, hint: string, kind: string}} props */
function Chart({ counts, top, perSecond, title, hint, kind }) {
  const most = Math.max(...counts, 1);
  const line = outline(counts, top);
  const at = counts.length - 1 - (state.moment ?? 0);
  const steps = width(counts);
  const x = steps - 0.5 - (state.moment ?? 0);
  return html`<figure class=${kind}>
    <figcaption title=${hint}><span>${title}</span> ${" "}<strong>${rate((counts[at] ?? 0) / perSecond)}</strong></figcaption>
    <svg viewBox="0 0 ${steps} ${height}" preserveAspectRatio="none" aria-hidden="true" onPointerMove=${point} onPointerDown=${point} onPointerLeave=${() => aim(undefined)}>
      ${counts.length > 0 && html`<path class="area" d="${line}V${height}H${steps - counts.length + 0.5}Z" /><path class="line" d=${line} />`}
      ${state.moment !== undefined && html`<path class="moment" d="M${x} 0V${height}" />`}
    </svg>
    <small>${counts.some((n) => n > 0) ? `at most ${rate(most / perSecond)}` : "none"}</small>
  </figure>`;
}

/** @param {{history: History}} props */
export function Traffic({ history }) {
  const perSecond = history.step_ms / 1000;
  const known = history.hits.length;
  const at = state.moment ?? 0;
  const time = clock(Date.parse(history.until) - at * history.step_ms);
  const words = lines.map(([field, title]) => `${title} ${rate((history[field][known - 1 - at] ?? 0) / perSecond)}`).join(", ");
  const top = Math.max(...lines.flatMap(([field]) => history[field]), 1);
  const hint = known === 0 ? "The first numbers come after ten seconds." : state.moment === undefined ? `in the last ${duration(width(history.hits) * history.step_ms)}` : `at ${time}`;
  return html`<${Section} title="Requests" hint=${hint}>
    <${Savings} history=${history} />
    <div class="charts" role="slider" tabindex="0" aria-label="Requests in the last hour; the arrow keys choose a time" aria-orientation="horizontal"
      aria-valuemin=${1 - Math.max(known, 1)} aria-valuemax="0" aria-valuenow=${-at} aria-valuetext="${time}: ${words}" onKeyDown=${step} onBlur=${() => aim(undefined)}>
      ${lines.map(([field, title, what]) => html`<${Chart} key=${field} kind=${field} title=${title} hint=${what} counts=${history[field]} top=${top} perSecond=${perSecond} />`)}
    </div>
  <//>`;
}
