// Which versions of plugins the fleet runs. Nodes that say the same share a row.

import { Asking } from "./asking.js";
import { html, Name, Prose, Section, State, Table } from "./parts.js";
import { count, plural } from "./text.js";

/** @import { PluginGroup, PluginVersion, Totals } from "../types" */

/** @typedef {PluginGroup & {members?: boolean}} Row */

const shownNames = 3;

/** @type {Record<string, [import("./parts.js").Mood, string]>} */
const states = {
  follows: ["good", "runs it"],
  rollout: ["warn", "in a rollout"],
  lags: ["warn", "behind"],
  refuses: ["bad", "cannot run it"],
  own: ["idle", "its own"],
};

/** @param {PluginVersion} v */
function stateOf(v) {
  if (v.error) return "lags";
  if (v.from === "rollout") return "rollout";
  return v.sequence ? "follows" : "own";
}

/** @param {PluginVersion[]} versions */
function memberRows(versions) {
  /** @type {Map<string, Row>} */
  const rows = new Map();
  for (const v of versions) {
    if (!v.plugin) continue; // The member did not answer, which the tree shows.
    const key = JSON.stringify([v.plugin, v.runs, v.from, v.sequence, v.error]);
    const row = rows.get(key) ?? { ...v, plugin: v.plugin, runs: v.runs ?? "", state: stateOf(v), leaves: 0, names: [], members: true };
    rows.set(key, { ...row, leaves: row.leaves + 1, names: [...row.names, v.node].slice(0, shownNames) });
  }
  return [...rows.values()];
}

/** @param {Row} row */
function nodesOf({ names, leaves, members }) {
  const more = leaves > names.length ? ` and ${count(leaves - names.length)} more` : "";
  return html`<${Name}>${names.join(", ")}<//>${more}${!members && html` <small>${plural(leaves, "leaf", "leaves")}</small>`}`;
}

/** @param {Row} row */
function stateCell(row) {
  const [mood, text] = states[row.state] ?? states.own;
  const neverDeployed = !row.sequence && row.from === "file" && mood !== "warn";
  return neverDeployed ? html`<${State} mood="idle">as configured<//>` : html`<${State} mood=${mood}>${text}<//>`;
}

/** @type {import("./parts.js").Column<Row>[]} */
const columns = [
  { title: "Plugin", cell: (r) => html`<${Name}>${r.plugin}<//>` },
  { title: "Nodes", wide: true, cell: nodesOf },
  { title: "State", cell: stateCell },
  { title: "Runs", wide: true, cell: (r) => html`<code><${Name}>${r.runs}<//></code>` },
  { title: "From", minor: true, cell: (r) => r.from && html`<${Name}>${r.from}<//>` },
  { title: "Sequence", number: true, only: (r) => r.sequence, cell: (r) => r.sequence },
];

/** @param {{totals: Totals, every: number}} props */
export function Versions({ totals, every }) {
  return html`<${Asking} path="v1/plugin-versions" every=${every} draw=${(/** @type {{versions: PluginVersion[]} | undefined} */ answer) => {
    const rows = [...memberRows(answer?.versions ?? []), ...totals.plugins ?? []].sort((a, b) => a.plugin.localeCompare(b.plugin));
    const unknown = totals.leaves - (totals.tell_plugins ?? 0);
    return rows.length > 0 && html`<${Section} title="Versions of plugins" hint=${unknown > 0 && `without ${plural(unknown, "leaf", "leaves")} at or below an older release`}>
      <${Table} label="Versions of plugins" rows=${rows} columns=${columns} note=${(/** @type {Row} */ r) => r.error && html`<${Prose} text=${r.error} />`} />
    <//>`;
  }} />`;
}
