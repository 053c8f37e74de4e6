// What the cache has achieved in the time that the charts show.

import { html } from "./parts.js";
import { count, micros, percent, plural } from "./text.js";

/** @param {number[]} counts */
const sum = (counts) => counts.reduce((all, n) => all + n, 0);

/**
 * Returns the time within which a share of the lookups was answered.
 * @param {number[]} buckets bucket i counts those below 2^i µs @param {number} share
 */
function within(buckets, share) {
  let left = share * sum(buckets);
  const bucket = buckets.findIndex((n) => (left -= n) <= 0);
  if (bucket === buckets.length - 1) return `over ${micros(2 ** (bucket - 1))}`;
  return `under ${micros(2 ** bucket)}`;
}

/** @param {{title: string, value: string | false, children?: any}} props */
const Figure = ({ title, value, children }) => html`<div><dt>${title}</dt><dd><strong>${value || "–"}</strong><small>${children}</small></dd></div>`;

/** @param {{history: import("../types").History}} props */
export function Savings({ history: h }) {
  const cached = sum(h.hits) + sum(h.stale);
  const named = cached + sum(h.misses) + sum(h.passed) + sum(h.errors); // unknown names are not counted by where the answer came from
  const answered = cached + sum(h.misses) + sum(h.passed) + sum(h.negative);
  const { calls = 0, latency = [] } = h;
  const timed = sum(latency) > 0;
  return html`<dl class="totals savings">
    <${Figure} title="Hit ratio" value=${named > 0 && percent(cached, named)}>${named > 0 ? `${count(cached)} from the cache, fresh or stale` : "no requests"}<//>
    <${Figure} title="Upstream calls" value=${count(calls)}>for ${plural(answered, "answer")} to clients<//>
    ${timed && html`<${Figure} title="Median lookup, without mirrors" value=${within(latency, 0.5)}>99 % ${within(latency, 0.99)}, inside the node<//>`}
  </dl>`;
}
