// The registries and mirrors: what their clients have got, and how they answer the node.

import { Empty, html, Name, Section, State, Table } from "./parts.js";
import { link, state } from "./state.js";
import { ago, count, duration, percent, plural } from "./text.js";

/** @import { Mirror, Registry } from "../types" */
/** @import { Column, Mood } from "./parts.js" */

/** @type {Record<string, Mood>} */
const registryMoods = { up: "good", degraded: "warn", down: "bad", disabled: "idle" };

/** @param {Registry} r */
function registryNote(r) {
  const wait = r.state === "down" && r.next_try ? Date.parse(r.next_try) - state.now : 0;
  if (wait < 1000 && r.left_out === 0) return null;
  const flaws = r.flaws ?? [];
  return html`${wait >= 1000 && html`<p>The next try is in ${duration(wait)}.</p>`}
    ${r.left_out > 0 && html`<details><summary>${plural(r.left_out, "name")}: unreadable or held back, wholly or in part</summary>
      <ul>${flaws.map((flaw) => html`<li key=${flaw}><${Name}>${flaw}<//></li>`)}</ul>
      ${r.left_out > flaws.length && html`<p>and ${count(r.left_out - flaws.length)} more</p>`}</details>`}`;
}

/** @param {Mirror} m */
function mirrorNote(m) {
  const listed = (/** @type {Record<string, number>} */ counts) =>
    Object.entries(counts).filter(([, n]) => n > 0).sort((a, b) => b[1] - a[1]).map(([what, n]) => `${what} ${count(n)}`).join(", ");
  const why = listed(m.passed);
  const servers = m.servers ?? [], leftOut = servers.filter((s) => s.state !== "up").length;
  return (why || m.stranger_banned || m.fetches || m.changing_headers || m.advised_profile || m.servers) && html`${why && html`<p>Bypassed the cache, by cause: <${Name}>${why}<//></p>`}
    ${m.servers && html`<details><summary>${m.service ? html`Instances of <${Name}>${m.service}<//>` : "Servers"}: ${count(servers.length - leftOut)} up, ${count(leftOut)} left out</summary>
      <ul>${servers.map((s) => html`<li key=${s.address}><${Name}>${s.address}<//>: ${s.state === "up" ? "up" : "left out"}, requests ${count(s.requests)}</li>`)}</ul></details>`}
    ${m.fetches && html`<p>Fetches of handlers: <${Name}>${listed(m.fetches)}<//></p>`}
    ${m.stranger_banned && html`<p>The origin limits the node's stranger, so pages get no new copies for an outage.</p>`}
    ${m.missing_vary && html`<p>Requests bypass the cache until <code>vary</code> has <${Name}>${m.missing_vary.join(", ")}<//>.</p>`}
    ${m.credential_headers && html`<p>Requests with <${Name}>${m.credential_headers.join(", ")}<//> bypass the cache, because that is named like a credential.</p>`}
    ${m.changing_headers && html`<p>Each request has a new <${Name}>${m.changing_headers.join(", ")}<//>, and so misses. If responses do not depend on it, add it to <code>forward</code>.</p>`}
    ${m.advised_profile && html`<p><code>profile: <${Name}>${m.advised_profile}<//></code> is made for such requests, and keeps more of them through an outage.</p>`}`;
}

/** @param {Registry} r */
const mirrorOf = (r) => state.status?.mirrors?.find((m) => m.name === r.name);

/** @param {Registry} r */
function note(r) {
  const mirror = mirrorOf(r);
  const notes = [registryNote(r), mirror && mirrorNote(mirror)].filter(Boolean);
  return notes.length > 0 && notes;
}

/** Returns the number of requests with these outcomes, or with any. @param {Registry} r @param {string[]} [outcomes] */
function requests(r, outcomes) {
  const counts = state.status?.requests?.[r.name] ?? {};
  return (outcomes ?? Object.keys(counts)).reduce((sum, o) => sum + (counts[o] ?? 0), 0);
}

/** @param {Registry} r */
function hitRatio(r) {
  const cached = requests(r, ["hit", "stale"]);
  const all = cached + requests(r, ["revalidated", "miss", "pass", "error"]);
  return all > 0 && percent(cached, all);
}

/** @param {string} title @param {string[]} outcomes @returns {Column<Registry>} */
const ifAny = (title, outcomes) => ({ title, number: true, minor: true, only: (r) => requests(r, outcomes), cell: (r) => count(requests(r, outcomes)) });

/** @type {Column<Registry>[]} */
const columns = [
  { title: "Registry", cell: (r) => html`<${Name}>${r.name}<//> <small><${Name}>${mirrorOf(r)?.listen || (r.type === r.name ? "" : r.type)}<//></small>` },
  { title: "State", cell: (r) => html`<${State} mood=${registryMoods[r.state] ?? "warn"}>${r.state}<//>` },
  { title: "Requests", number: true, cell: (r) => count(requests(r)) },
  { title: "Hit ratio", number: true, cell: hitRatio },
  ifAny("Stale", ["stale"]),
  ifAny("Bypassed", ["pass"]),
  ifAny("Refused", ["refused", "denied"]),
  { title: "Errors", number: true, cell: (r) => count(requests(r, ["error"])) },
  { title: "Entries", number: true, cell: (r) => html`<a href=${link("/entries", { registry: r.name })} aria-label="${count(r.services)} entries">${count(r.services)}</a>` },
  { title: "Watches", number: true, minor: true, cell: (r) => count(r.watch.live) },
  { title: "Upstream calls", number: true, cell: (r) => count(r.calls) },
  { title: "Failed calls", number: true, cell: (r) => count(r.failures) },
  { title: "Last answer", number: true, cell: (r) => r.last_ok && ago(r.last_ok, state.now) },
];

/** @param {{registries: Registry[]}} props */
export function Registries({ registries }) {
  const none = state.status?.parent ? "No parent has told this leaf of a registry." : "The configuration has no registries.";
  return html`<${Section} title=${state.status?.mirrors ? "Registries and mirrors" : "Registries"} hint="since the node started">
    ${registries.length === 0 ? html`<${Empty}>${none}<//>` : html`<${Table} label="Registries" rows=${registries} id=${(/** @type {Registry} */ r) => r.name} note=${note} columns=${columns} />`}
  <//>`;
}
