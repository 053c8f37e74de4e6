// The members with the leaves below them. One branch is open at a time, so the page asks once for each level.

import { Asking } from "./asking.js";
import { LeafState, leavesBelow, problems } from "./leaves.js";
import { hasProblem, isMember, isSelf, MemberState, NodeLink, problemsOf } from "./members.js";
import { Alert, Empty, html, Name, Section, Short, Table } from "./parts.js";
import { link, state, update, vary } from "./state.js";
import { duration } from "./text.js";

/** @import { Fleet, FleetMember, Leaf } from "../types" */

/**
 * A row is a member, a leaf, or a link to all leaves of the node that is named in rest.
 * @typedef {{key: string, depth: number, member?: FleetMember, leaf?: Leaf, rest?: string}} Row
 */

const shown = 10; // leaves of one parent

/** @param {Row} row */
const nodeOf = (row) => row.member ?? row.leaf;

/** @param {Row} row */
const isOpen = (row) => !!nodeOf(row)?.below?.leaves && state.branch[row.depth] === nodeOf(row)?.name;

/** @param {Row} row */
function title(row) {
  const { depth, member, rest } = row;
  const node = nodeOf(row);
  if (!node) return html`<span class="twig" data-depth=${depth}><span class="fold"></span><a class="rest" href=${link("/fleet", { parent: rest })}>All leaves of <${Name}>${rest}<//></a></span>`;
  const toggle = () => update({ branch: [...state.branch.slice(0, depth), ...(isOpen(row) ? [] : [node.name])] });
  return html`<span class="twig" data-depth=${depth}>
    ${node.below?.leaves ? html`<button class="plain fold" aria-expanded=${isOpen(row)} aria-label="Leaves of ${node.name}" onClick=${toggle}></button>` : html`<span class="fold"></span>`}
    <span>${member ? html`<${NodeLink} name=${member.name} id=${member.id} />` : html`<${Name}>${node.name}<//>`}
      ${member && isSelf(member) ? html` <small>this node</small>` : node.zone && html` <small><${Short} text=${node.zone} /></small>`}</span></span>`;
}

/** @type {import("./parts.js").Column<Row>[]} */
const columns = [
  { title: "Node", cell: title },
  { title: "State", cell: ({ member, leaf }) => (member ? html`<${MemberState} member=${member} />` : leaf && html`<${LeafState} leaf=${leaf} />`) },
  { title: "Below it", only: (r) => nodeOf(r)?.below?.leaves, cell: (r) => leavesBelow(nodeOf(r)?.name ?? "", nodeOf(r)?.below) },
  { title: "Delay", number: true, cell: (r) => (r.leaf || r.member?.state === "alive") && !!nodeOf(r)?.delay_ms && duration(nodeOf(r)?.delay_ms ?? 0) },
  { title: "Address", minor: true, cell: (r) => nodeOf(r)?.address && html`<code><${Short} text=${nodeOf(r)?.address} /></code>` },
  { title: "Version", cell: (r) => nodeOf(r)?.version && html`<code><${Short} text=${nodeOf(r)?.version} /></code>` },
];

/**
 * Returns the rows of one level, each followed by those below it if it is open. Of several nodes with one name, only the
 * first opens, since the node finds leaves by the name of their parent.
 * @param {Row[]} level @param {(parent: string, depth: number) => Row[]} below @returns {Row[]}
 */
function unfold(level, below) {
  const open = level.find(isOpen);
  return level.flatMap((row) => (row === open ? [row, ...unfold(below(state.branch[row.depth], row.depth + 1), below)] : [row]));
}

/** @param {{members: FleetMember[], every: number}} props */
export function Tree({ members, every }) {
  const self = state.status?.parent && state.status.node; // on a leaf, the tree begins with its own leaves
  const parents = self ? [self, ...state.branch] : state.branch;
  const path = parents.map((parent) => link("v1/fleet", { parent, limit: String(shown) }).slice(1));
  const few = state.place.searchParams.get("members") === "problems";
  const choice = !self && html`<a href=${vary({ members: few ? "" : "problems" })}>${few ? "Show all members" : "Show only members with problems"}</a>`;
  return html`<${Asking} path=${path} every=${every} draw=${(/** @type {Fleet[] | undefined} */ pages, /** @type {string} */ problem) => {
    /** @type {(parent: string, depth: number) => Row[]} */
    const below = (parent, depth) => {
      const page = pages?.[self ? depth : depth - 1];
      const leaves = (page?.leaves ?? []).filter((leaf) => leaf.parent === parent); // the page may still be that of another branch
      return [...leaves.map((leaf) => ({ key: `${depth} ${leaf.id}`, depth, leaf })), ...(leaves.length > 0 && page?.next ? [{ key: `${depth}`, depth, rest: parent }] : [])];
    };
    const top = self ? below(self, 0) : members.filter((m) => isMember(m) && (!few || hasProblem(m))).map((member) => ({ key: member.id ?? member.name, depth: 0, member }));
    return html`<${Section} title=${self ? "Its leaves, by site" : "Members and sites"} hint=${choice}>
      ${problem && html`<${Alert}><${Name}>${problem}<//><//>`}
      ${!self && few && top.length === 0 ? html`<${Empty}>No member has a problem.<//>` : html`<div class="tree"><${Table} label="Members and sites" columns=${columns} rows=${unfold(top, below)} id=${(/** @type {Row} */ r) => r.key}
        note=${(/** @type {Row} */ r) => {
          const list = problems(r.member ? problemsOf(r.member) : r.leaf?.problems);
          return list && html`<div class="twig"><span class="fold"></span>${list}</div>`;
        }} /></div>`}
    <//>`;
  }} />`;
}
