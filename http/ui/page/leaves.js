// What the views say about leaves. All their texts come from the leaves themselves.

import { isMember, NodeLink } from "./members.js";
import { html, Name, Prose, Section, Short, State } from "./parts.js";
import { link, state } from "./state.js";
import { count, duration, plural } from "./text.js";

/** @import { Leaf, Parent, Totals } from "../types" */

const shownProblems = 6;

/** @param {{leaf: Leaf}} props */
export function LeafState({ leaf }) {
  if (!leaf.synced) return html`<${State} mood="bad">not in sync<//>`;
  return leaf.problems ? html`<${State} mood="warn">${plural(leaf.problems.length, "problem")}<//>` : html`<${State} mood="good">in sync<//>`;
}

/** @param {string[]} [told] */
export function problems(told = []) {
  const all = told.filter((text) => text !== "unsynced"); // the state says that
  return all.length > 0 && html`<ul class="problems">
    ${all.slice(0, shownProblems).map((text) => html`<li><${Prose} text=${text} /></li>`)}
    ${all.length > shownProblems && html`<li>and ${count(all.length - shownProblems)} more</li>`}</ul>`;
}

/**
 * How many leaves are below a node, at any depth, and how many of them are not well.
 * @param {string} name @param {Totals} [below]
 */
export const leavesBelow = (name, below) => !!below?.leaves && html`<span class="below">
  <a href=${link("/fleet", { parent: name })}>${plural(below.leaves, "leaf", "leaves")}</a>
  ${below.synced < below.leaves && html`<small><${State} mood="bad">${count(below.leaves - below.synced)} not in sync<//></small>`}
  ${below.synced === below.leaves && below.problems > 0 && html`<small><${State} mood="warn">${count(below.problems)} with problems<//></small>`}</span>`;

/** @param {Leaf} leaf */
export function parentOf({ parent, depth }) {
  if (depth === 1 && !state.status?.parent && state.members?.some((m) => m.name === parent && isMember(m))) return html`<${NodeLink} name=${parent} />`;
  return html`<a href=${link("/fleet", { parent })}><${Short} text=${parent} /></a>`;
}

/**
 * The connection of this node, which is a leaf.
 * @param {{parent: Parent}} props
 */
export function ParentSection({ parent: p }) {
  const since = duration(Math.floor(p.since_ms / 1000) * 1000);
  // The overview has the problem among all that is wrong, and each view tells of a lost connection.
  return html`<${Section} title="Parent" hint=${html`<${State} mood=${p.connected ? "good" : "bad"}>${p.connected ? "connected" : "not connected"}<//> for ${since}`}>
    ${p.connected && p.problem && state.place.pathname !== "/" && html`<p class="degraded"><${Prose} text=${p.problem} /></p>`}
    ${p.chain && html`<ol class="chain" aria-label="The way from the cluster to this node">
      ${p.chain.map((name, i) => html`<li><b><${Name}>${name}<//></b> <small>${i === 0 ? "member" : "leaf"}</small></li>`)}
      <li><b><${Name}>${state.status?.node}<//></b> <small>this node</small></li></ol>`}
    <dl class="brief">
      ${p.address && html`<div><dt>Address</dt><dd><code><${Name}>${p.address}<//></code></dd></div>`}
      ${p.version && html`<div><dt>Its version</dt><dd><code><${Name}>${p.version}<//></code></dd></div>`}
      ${p.token && html`<div><dt>Token</dt><dd><${Name}>${p.token}<//></dd></div>`}
      ${p.connected && html`<div><dt>Round trip</dt><dd>${duration(p.round_trip_ms)}</dd></div>`}
      ${p.connected && p.delay_ms > 0 && html`<div><dt>Delay of invalidations</dt><dd>${duration(p.delay_ms)}</dd></div>`}
      ${!!p.outbox && html`<div><dt>Invalidations in the outbox</dt><dd>${p.outbox}</dd></div>`}
    </dl>
  <//>`;
}
