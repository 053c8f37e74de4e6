// What changes and what is invalidated, as it happens.

import { NodeLink } from "./members.js";
import { Empty, html, Name, Section, State, Table } from "./parts.js";
import { link, state, update } from "./state.js";
import { clock, count } from "./text.js";

/** @import { Change } from "../types" */

const shown = 100;

/** @param {Change} c */
function what(c) {
  if (c.lost) return "Changes before this one may be missing here.";
  if (c.name) return c.registry ? html`<a href=${link("/entry", { registry: c.registry, name: c.name })}><${Name}>${c.name}<//></a>` : html`<a href=${link("/entries", { q: c.name })}><${Name}>${c.name}<//></a>`;
  if (c.url) return html`<a href=${link("/entries", { registry: c.registry, q: c.url })}><${Name}>${c.url}<//></a>`;
  if (c.prefix) return html`all that begins with <${Name}>${c.prefix}<//>`;
  if (c.tag) return html`all with the tag <${Name}>${c.tag}<//>`;
  return c.registry ? html`all of <${Name}>${c.registry}<//>` : "everything";
}

/**
 * Only the node that issued an invalidation knows which client or feed asked for it.
 * @param {Change} c
 */
function author({ by }) {
  if (!by) return "";
  const node = html`<${NodeLink} name=${by.node} id=${by.id} />`;
  if (!by.id && by.cause) return html`<${Name}>${by.cause}<//>`;
  return by.cause ? html`<${Name}>${by.cause}<//>, seen by ${node}` : html`sent by ${node}`;
}

/** @type {import("./parts.js").Column<Change>[]} */
const columns = [
  { title: "What", cell: (c) => html`${what(c)}${c.host && html` <small>only for <${Name}>${c.host}<//></small>`}` },
  { title: "Event", cell: (c) => !c.lost && (c.mode ? html`<${State} mood="warn">invalidated (${c.mode})<//>` : html`<${State} mood="good">changed<//>`) },
  { title: "Registry", cell: (c) => !c.lost && (c.registry ? html`<${Name}>${c.registry}<//>` : html`<span class="idle">any</span>`) },
  { title: "By", wide: true, cell: author },
  { title: "Time", number: true, cell: (c) => clock(c.at) },
];

export function Changes() {
  const { changes, live, paused, minute } = state;
  return html`<${Section} title="Changes" hint=${paused ? "paused" : live ? `live, ${count(minute)} in the last minute` : "connecting…"}>
    <p class="buttons"><button aria-pressed=${paused} onClick=${() => update({ paused: !paused })}>${paused ? "Go on" : "Pause"}</button></p>
    ${changes.length === 0 ? html`<${Empty}>Nothing has changed since this page was opened.<//>`
      : html`<${Table} label="Changes, the newest first" columns=${columns} rows=${changes.slice(0, shown)} />`}
  <//>`;
}
