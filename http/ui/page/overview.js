// The first view: what clients get, and then how the node, its cluster and its registries are.

import { AbsentNotice } from "./absent.js";
import { Asking } from "./asking.js";
import { Busiest } from "./busiest.js";
import { Clients } from "./clients.js";
import { Causes } from "./coverage.js";
import { ParentSection } from "./leaves.js";
import { isMember, isWell, Members } from "./members.js";
import { Faults, Outage } from "./outages.js";
import { html, Name, Section, State, Table } from "./parts.js";
import { Registries } from "./registries.js";
import { Services } from "./services.js";
import { link, state } from "./state.js";
import { ago, bytes, count, duration, micros, plural } from "./text.js";
import { Traffic } from "./traffic.js";

/** @import { Coverage, Feed, Member, Plugin, Status } from "../types" */
/** @import { Mood } from "./parts.js" */

/** @param {{members: Member[]}} props */
function Cluster({ members }) {
  const now = members.filter(isMember);
  const hint = now.length > 1 ? `${now.filter(isWell).length} of ${plural(now.length, "node")} in sync` : "This node is the only member.";
  const leaves = state.status?.leaves?.connected;
  const more = !!leaves && html` <a href=${link("/fleet")}>${plural(leaves, "leaf", "leaves")} connected here</a>`;
  return html`<${Section} title="Cluster" hint=${html`${hint}${more}`}><${Members} members=${members} /><//>`;
}

/** @type {Record<string, Mood>} */
const feedMoods = { following: "good", starting: "warn", down: "bad", standby: "idle" };

/** @param {{feeds: Feed[]}} props */
const Feeds = ({ feeds }) => html`<${Section} title="Feeds">
  <${Table} label="Feeds" rows=${feeds} id=${(/** @type {Feed} */ f) => f.name} note=${(/** @type {Feed} */ f) => f.state !== "down" && f.last_error && html`<${Name}>${f.last_error}<//>`}
    columns=${/** @type {import("./parts.js").Column<Feed>[]} */ ([
      { title: "Feed", cell: (f) => html`<${Name}>${f.name}<//>` },
      { title: "State", cell: (f) => html`<${State} mood=${feedMoods[f.state] ?? "warn"}>${f.state}<//>` },
      { title: "Changes", number: true, cell: (f) => count(f.changes) },
      { title: "Unreadable", number: true, cell: (f) => count(f.skipped) },
      { title: "Gaps", number: true, cell: (f) => count(f.lost) },
      { title: "Delay", number: true, cell: (f) => f.changes > 0 && duration(f.delay_ms) },
      { title: "Last contact", number: true, cell: (f) => f.last_ok && ago(f.last_ok, state.now) },
    ])} />
<//>`;

/** @param {Plugin} p */
const failures = (p) => Object.values(p.failures).reduce((sum, n) => sum + n, 0);

/** @param {Plugin} p */
function pluginNote(p) {
  const why = [p.state !== "ok" && p.last_failure, p.error && `an older module runs: ${p.error}`].filter(Boolean).join("; ");
  return why && html`<${Name}>${why}<//>`;
}

/** @param {{plugins: Plugin[]}} props */
const Plugins = ({ plugins }) => html`<${Section} title="Plugins">
  <${Table} label="Plugins" rows=${plugins} id=${(/** @type {Plugin} */ p) => `${p.kind} ${p.name}`} note=${pluginNote}
    columns=${/** @type {import("./parts.js").Column<Plugin>[]} */ ([
      { title: "Plugin", cell: (p) => html`<${Name}>${p.name}<//> <small>${p.kind}</small>` },
      { title: "State", cell: (p) => html`<${State} mood=${p.breaker === "open" ? "bad" : p.state === "ok" && !p.error ? "good" : "warn"}>${p.breaker === "open" ? "switched off" : p.state}<//>` },
      { title: "Calls", number: true, cell: (p) => count(p.calls) },
      { title: "Cached results", number: true, cell: (p) => count(p.memoized) },
      { title: "Time of a call", number: true, cell: (p) => p.latency_us > 0 && micros(p.latency_us) },
      { title: "Over the CPU limit", number: true, only: (p) => p.failures.fuel, cell: (p) => count(p.failures.fuel ?? 0) },
      { title: "Failures", number: true, cell: (p) => count(failures(p)) },
      { title: "Module", minor: true, cell: (p) => html`<code><${Name}>${p.plugin}<//></code>` },
    ])} />
<//>`;

/** @param {{title: string, used: number, limit: number, children?: any}} props */
const Use = ({ title, used, limit, children }) => html`<div class="use"><span>${title}</span>
  <strong>${bytes(used)}</strong>${limit > 0 && html` of ${bytes(limit)}<meter aria-label=${title} value=${used / limit} high="0.95">${Math.round((100 * used) / limit)} %</meter>`}
  <small>${children}</small></div>`;

/** @param {NonNullable<Status["copies"]>} c */
const pendingCopies = (c) => (c.queued > 0 ? `, ${plural(c.queued, "copy", "copies")} queued` : "")
  + (c.without_room > 0 ? `, ${plural(c.without_room, "copy", "copies")} without room` : "");

/** @param {{status: Status}} props */
const Room = ({ status: { memory, store, copies } }) => html`<div class="room">
  <${Use} title="Memory" used=${memory.bytes} limit=${memory.limit}>${plural(memory.entries, "entry", "entries")}<//>
  ${store ? html`<${Use} title="Disk" used=${store.bytes} limit=${store.limit}>
      ${plural(store.entries, "entry", "entries")}, ${plural(store.journal, "invalidation")}${copies && pendingCopies(copies)}${store.state !== "ok" && html`, <${State} mood="bad">${store.state}<//>`}<//>`
    : html`<div class="use"><span>Disk</span> none<small>Nothing outlasts a restart.</small></div>`}
</div>`;

export const Overview = () => html`<${Asking} path="v1/coverage" every=${5000} draw=${draw} />`;

/** @param {{coverage: Coverage[]} | undefined} answer @param {string} [problem] */
function draw(answer, problem) {
  const coverage = (!problem && answer?.coverage) || [];
  const { status, members, registries, plugins, history } = state;
  if (!status) return null;
  const outages = status.outages ?? [];
  // The figures of an outage come before its banners, which fill a phone's screen. Each view begins with the banner about a parent.
  const clients = html`<${Clients} coverage=${coverage} />`, inOutage = outages.some((o) => o.of !== "feed" && o.of !== "filter");
  return html`
    ${inOutage && clients}
    ${outages.filter((o) => o.of !== "parent").map((o) => html`<${Outage} key="${o.of} ${o.name}" outage=${o} />`)}
    <${Faults} status=${status} />
    ${status.leaves && html`<${AbsentNotice} />`}
    ${!inOutage && clients}
    ${history && html`<${Traffic} history=${history} />`}
    <${Causes} coverage=${coverage} />
    ${registries && html`<${Registries} registries=${registries} />`}
    ${registries && !status.parent && html`<${Services} registries=${registries} />`}
    ${status.parent ? html`<${ParentSection} parent=${status.parent} />` : members && html`<${Cluster} members=${members} />`}
    ${status.feeds && html`<${Feeds} feeds=${status.feeds} />`}
    ${plugins && plugins.length > 0 && html`<${Plugins} plugins=${plugins} />`}
    ${!!state.busiest?.reads && html`<${Busiest} busiest=${state.busiest} />`}
    <${Section} title="Memory and disk"><${Room} status=${status} /><//>`;
}
