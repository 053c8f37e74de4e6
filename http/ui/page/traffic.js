// The charts of the requests in the last hour.

import { html, Section } from "./parts.js";
import { Savings } from "./savings.js";
import { state, update } from "./state.js";
import { clock, duration, minute, rate } from "./text.js";

/** @import { History } from "../types" */
/** @typedef {readonly ["hits" | "stale" | "misses" | "passed" | "negative" | "errors", string, string]} Series its field, title and meaning */

const leastSteps = 30; // A young node has a chart of five minutes, which grows to an hour.

/** @type {Series[]} */
const answered = [
  ["hits", "Hits", "answered from the cache, fresh"],
  ["stale", "Stale", "answered from the cache, past the TTL"],
  ["misses", "Misses", "waited for the upstream"],
  ["passed", "Bypassed", "went to the upstream without the cache"],
  ["negative", "Not found", "no registry has the name"],
];

/** Failures have a chart and a scale of their own, so that a few still show beside many hits. @type {Series[]} */
const failed = [["errors", "Failed", "got no answer, or a server error"]];

/** @param {number[]} counts */
const width = (counts) => Math.max(counts.length, leastSteps);

/** Returns a round number for the top of a chart. @param {number} n */
export function roundUp(n) {
  const power = 10 ** Math.floor(Math.log10(n));
  return power * ([1, 1.5, 2, 3, 4, 5, 6, 8].find((factor) => factor * power >= n) ?? 10);
}

/**
 * Returns the outline of the steps from zero up to their values. The youngest step is at the right edge, and the chart is 1 high.
 * @param {number[]} values @param {number} top
 */
function outline(values, top) {
  const first = width(values) - values.length;
  return `M${first} 1${values.map((n) => `V${(1 - n / top).toFixed(3)}h1`).join("")}V1Z`;
}

/** Returns the whole minutes that the time axis names, six at most, each with its place from 0 to 1. @param {History} history */
function ticks({ until, step_ms, hits }) {
  const end = Date.parse(until), span = width(hits) * step_ms;
  const every = 60000 * ([1, 2, 5, 10].find((minutes) => span <= 6 * 60000 * minutes) ?? 10);
  const all = [];
  for (let at = end - (end % every); at > end - span; at -= every) all.push({ at, place: 1 - (end - at) / span });
  return all;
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

/** Returns the requests a second in the step that the user points at. @param {History} history @param {Series[0]} field */
const rateOf = (history, field) => rate((history[field].at(-1 - (state.moment ?? 0)) ?? 0) / (history.step_ms / 1000));

/** Draws series on top of each other. @param {{history: History, series: Series[], kind: string}} props */
function Chart({ history, series, kind }) {
  const steps = width(history.hits);
  let sums = history.hits.map(() => 0);
  const layers = series.map(([field]) => ({ field, upTo: (sums = sums.map((sum, i) => sum + history[field][i] / (history.step_ms / 1000))) }));
  const most = Math.max(...sums, 0), top = roundUp(Math.max(most, 1));
  return html`<figure class=${kind}>
    <figcaption>${series.map(([field, title, meaning]) => html`<span class="${field} ${history[field].some((n) => n > 0) ? "" : "unseen"}" title=${meaning}>
      ${title} <strong>${rateOf(history, field)}</strong></span>`)}</figcaption>
    <small>${most > 0 ? rate(top) : "none"}</small>
    <svg viewBox="0 0 ${steps} 1" preserveAspectRatio="none" aria-hidden="true" onPointerMove=${point} onPointerDown=${point} onPointerLeave=${() => aim(undefined)}>
      ${ticks(history).map(({ place }) => html`<path class="tick" d="M${place * steps} 0V1" />`)}
      ${layers.reverse().map(({ field, upTo }) => html`<path class=${field} d=${outline(upTo, top)} />`)}
      ${state.moment !== undefined && html`<path class="moment" d="M${steps - 0.5 - state.moment} 0V1" />`}
    </svg>
  </figure>`;
}

/** @param {{history: History}} props */
export function Traffic({ history }) {
  const known = history.hits.length;
  const at = state.moment ?? 0;
  const time = clock(Date.parse(history.until) - at * history.step_ms);
  const words = [...answered, ...failed].map(([field, title]) => `${title} ${rateOf(history, field)}`).join(", ");
  const hint = known === 0 ? "The first numbers come after ten seconds." : state.moment === undefined ? `in the last ${duration(width(history.hits) * history.step_ms)}` : `at ${time}`;
  return html`<${Section} title="Requests" hint=${hint}>
    <${Savings} history=${history} />
    <div class="charts" role="slider" tabindex="0" aria-label="Requests in the last hour; the arrow keys choose a time" aria-orientation="horizontal"
      aria-valuemin=${1 - Math.max(known, 1)} aria-valuemax="0" aria-valuenow=${-at} aria-valuetext="${time}: ${words}" onKeyDown=${step} onBlur=${() => aim(undefined)}>
      <${Chart} history=${history} series=${answered} kind="answered" />
      <${Chart} history=${history} series=${failed} kind="failed" />
      <div class="axis">${ticks(history).map(({ at, place }) => place < 0.97 && html`<small key=${at} style=${{ left: `${100 * place}%` }}>${minute(at)}</small>`)}</div>
    </div>
  <//>`;
}
