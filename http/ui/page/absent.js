// The leaves that are lost or refused. Anybody may have chosen the name of a refused one.

import { Asking } from "./asking.js";
import { html, Name, Prose, Section, Short, State, Table } from "./parts.js";
import { link, state } from "./state.js";
import { ago, count, plural } from "./text.js";

/** @import { Fleet, LostLeaf, RefusedLeaf } from "../types" */
/** @import { Column } from "./parts.js" */

/** @typedef {LostLeaf & {awaited?: boolean}} AbsentLeaf */

/** @type {Column<AbsentLeaf>[]} */
const lostColumns = [
  { title: "Leaf", cell: (l) => html`<${Name}>${l.name}<//>` },
  { title: "State", cell: (l) => html`<${State} mood=${l.awaited ? "warn" : "bad"}>${l.awaited ? "missing" : "lost"}<//>` },
  { title: "Last seen", cell: (l) => html`<time title=${l.last_seen}>${ago(l.last_seen, state.now)}</time>` },
  { title: "Behind it", only: (l) => l.behind, cell: (l) => l.behind > 0 && plural(l.behind, "leaf", "leaves") },
  { title: "Parent", cell: (l) => html`<${Short} text=${l.parent} />` },
  { title: "Address", minor: true, cell: (l) => html`<code><${Short} text=${l.address} /></code>` },
];

/** @type {Column<RefusedLeaf>[]} */
const refusedColumns = [
  { title: "Leaf", cell: (r) => html`<${Name}>${r.name || "(no name)"}<//>` },
  { title: "State", cell: (r) => html`<${State} mood=${r.known ? "bad" : "warn"}>refused<//>` },
  { title: "First try", cell: (r) => html`<time title=${r.since}>${ago(r.since, state.now)}</time>` },
  { title: "Parent", cell: (r) => html`<${Short} text=${r.parent} />` },
  { title: "Address", cell: (r) => html`<code><${Short} text=${r.address} /></code>` },
];

/** @param {unknown[]} rows @param {number} [total] */
const partOf = (rows, total = 0) => total > rows.length && `${count(rows.length)} of ${count(total)}`;

/** @param {{fleet: Fleet}} props */
export const Absent = ({ fleet: { lost, awaited, refused, totals } }) => html`
  ${lost && html`<${Section} title="Lost leaves" hint=${partOf(lost, totals.lost)}>
    <${Table} label="Lost leaves" rows=${lost} columns=${lostColumns}
      note=${(/** @type {AbsentLeaf} */ l) => html`<${Name}>${l.reason}<//>; if it is gone for good, run <code><${Name}>${l.command ?? `edgecache forget ${l.forget}`}<//></code>`} />
  <//>`}
  ${awaited && html`<${Section} title="Missing leaves">
    <${Table} label="Missing leaves" rows=${awaited.map((l) => ({ ...l, awaited: true }))} columns=${lostColumns}
      note=${(/** @type {AbsentLeaf} */ l) => html`<${Name}>${l.reason}<//>`} />
  <//>`}
  ${refused && html`<${Section} title="Refused leaves" hint=${partOf(refused, totals.refused)}>
    <${Table} label="Refused leaves" rows=${refused} columns=${refusedColumns}
      note=${(/** @type {RefusedLeaf} */ r) => html`<${Name}>${r.reason}<//>; <${Prose} text=${r.remedy} />`} />
  <//>`}`;

/** A line for the overview. No leaf is asked for it. */
export const AbsentNotice = () => html`<${Asking} path="v1/fleet?absent=true&limit=1" every=${5000} draw=${(/** @type {Fleet | undefined} */ fleet) => {
  const { lost = 0, refused = 0 } = fleet?.totals ?? {};
  return lost + refused > 0 && html`<p class="absent">
    ${lost > 0 && html`<${State} mood="bad">${plural(lost, "leaf or site is", "leaves or sites are")} lost<//>`}
    ${refused > 0 && html`<${State} mood="warn">${plural(refused, "leaf is", "leaves are")} refused<//>`}
    <a href=${link("/fleet")}>Show them</a></p>`;
}} />`;
