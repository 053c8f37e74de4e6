// The whole fleet. However many leaves there are, the node sends their totals and one page of them.

import { Absent } from "./absent.js";
import { Asking } from "./asking.js";
import { LeafState, leavesBelow, parentOf, ParentSection, problems } from "./leaves.js";
import { hasProblem, isMember, isWell } from "./members.js";
import { Alert, Empty, html, Name, Search, Section, Short, Table } from "./parts.js";
import { link, state, vary } from "./state.js";
import { duration } from "./text.js";
import { Tree } from "./tree.js";
import { Versions } from "./versions.js";

/** @import { Fleet as Answer, Leaf } from "../types" */

const pageSize = 25;
const every = 5000;

/** @param {{title: string, n: number, of?: number, mood?: string}} props */
const Total = ({ title, n, of, mood }) => html`<div><dt>${title}</dt>
  <dd><strong class=${mood ?? ""}>${n.toLocaleString("en")}</strong>${of !== undefined && ` of ${of}`}</dd></div>`;

/** @param {{fleet: Answer}} props */
function Totals({ fleet: { members, totals, missing } }) {
  const now = (members ?? []).filter(isMember);
  const well = now.filter(isWell).length;
  const troubled = now.filter(hasProblem).length;
  const versions = new Map(Object.entries(totals.versions ?? {}));
  for (const { version } of now) if (version) versions.set(version, (versions.get(version) ?? 0) + 1);
  const unsynced = totals.leaves - totals.synced;
  return html`<${Section} title=${state.status?.parent ? "Below this node" : "Fleet"} hint=${totals.leaves === 0 && "No leaf is connected."}>
    <dl class="totals">
      ${now.length > 0 && html`<${Total} title="Members in sync" n=${well} of=${now.length} mood=${well < now.length ? "warn" : ""} />
        <${Total} title="Members with problems" n=${troubled} mood=${troubled > 0 ? "warn" : ""} />`}
      <${Total} title="Leaves" n=${totals.leaves} />
      ${!!totals.lost && html`<${Total} title="Lost" n=${totals.lost} mood="bad" />`}
      ${!!totals.refused && html`<${Total} title="Refused" n=${totals.refused} mood="warn" />`}
      <${Total} title="Leaves not in sync" n=${unsynced} mood=${unsynced > 0 ? "bad" : ""} />
      <${Total} title="Leaves with problems" n=${totals.problems} mood=${totals.problems > 0 ? "warn" : ""} />
      ${versions.size > 0 && html`<div class="versions"><dt>Versions</dt><dd><ul>${[...versions].sort((a, b) => b[1] - a[1]).map(([version, n]) =>
        html`<li key=${version}><code><${Short} text=${version} /></code> <small>× ${n.toLocaleString("en")}</small></li>`)}</ul></dd></div>`}
    </dl>
    ${missing && html`<p class="degraded">These nodes did not answer, so their leaves may be missing here: <${Name}>${missing.join(", ")}<//></p>`}
  <//>`;
}

/** @type {import("./parts.js").Column<Leaf>[]} */
const columns = [
  { title: "Leaf", cell: (l) => html`<${Name}>${l.name}<//>${l.zone && html` <small><${Short} text=${l.zone} /></small>`}` },
  { title: "State", cell: (l) => html`<${LeafState} leaf=${l} />` },
  { title: "Parent", cell: parentOf },
  { title: "Below it", only: (l) => l.below, cell: (l) => leavesBelow(l.name, l.below) },
  { title: "Delay", number: true, cell: (l) => l.delay_ms > 0 && duration(l.delay_ms) },
  { title: "Round trip", number: true, minor: true, cell: (l) => duration(l.round_trip_ms) },
  { title: "Connected", number: true, minor: true, cell: (l) => duration(l.connected_ms) },
  { title: "Address and token", minor: true, cell: (l) => html`<code><${Short} text=${l.address} /></code>${l.token && html` <small title="the name of its token"><${Short} text=${l.token} /></small>`}` },
  { title: "Version", cell: (l) => html`<code><${Short} text=${l.version} /></code>` },
];

/** @param {{fleet: Answer}} props */
function Leaves({ fleet: { leaves, next } }) {
  const { parent, cursor } = Object.fromEntries(state.place.searchParams);
  return html`<${Section} title=${parent ? `Leaves of ${parent}` : "All leaves"} hint="the worst first">
    <${Search} title="Search names" field="q" />
    ${leaves?.length ? html`<${Table} label="Leaves" rows=${leaves} columns=${columns}
        id=${(/** @type {Leaf} */ l) => `${l.parent} ${l.id}`} note=${(/** @type {Leaf} */ l) => problems(l.problems)} />`
      : html`<${Empty}>No such leaf is connected.<//>`}
    ${(cursor || next) && html`<nav class="pages" aria-label="Pages">
      ${cursor && html`<a href=${vary({})}>First page</a>`}
      ${next && html`<a href=${vary({ cursor: next })}>Next page</a>`}
    </nav>`}
  <//>`;
}

/**
 * On a leaf, the tree would only repeat the list, unless some of its leaves are parents.
 * @param {Answer} fleet
 */
const hasTree = (fleet) => !state.status?.parent || fleet.totals.leaves > (state.status.leaves?.connected ?? 0);

export function Fleet() {
  const { q, parent, cursor } = Object.fromEntries(state.place.searchParams);
  const above = state.status?.parent;
  const path = link("v1/fleet", { q, parent, after: cursor, limit: String(pageSize) }).slice(1);
  const whole = !parent && !cursor;
  return html`<${Asking} path=${path} every=${every} draw=${(/** @type {Answer | undefined} */ fleet, /** @type {string} */ problem) => html`
    ${!whole && html`<p class="up"><a href=${link("/fleet")}>The whole fleet</a></p>`}
    ${problem && html`<${Alert}><${Name}>${problem}<//><//>`}
    ${whole && above && html`<${ParentSection} parent=${above} />`}
    ${whole && fleet && (above && fleet.totals.leaves === 0 ? html`<${Section} title="Leaves"><${Empty}>No leaf is connected to this node. A member shows the whole fleet.<//><//>`
      : html`<${Totals} fleet=${fleet} />`)}
    ${fleet && html`<${Absent} fleet=${fleet} />`}
    ${whole && fleet && hasTree(fleet) && html`<${Tree} members=${fleet.members ?? []} every=${every} />`}
    ${whole && fleet && html`<${Versions} totals=${fleet.totals} every=${every} />`}
    ${fleet && (!whole || fleet.totals.leaves > 0) && html`<${Leaves} fleet=${fleet} />`}`} />`;
}
