// The clients and the keys with the most reads.

import { html, Name, Section, Short, Table } from "./parts.js";
import { link } from "./state.js";
import { count, percent } from "./text.js";

/** @import { BusyClient, BusyKey, ReadCounts } from "../types" */
/** @import { Column } from "./parts.js" */

/** @type {Column<ReadCounts>[]} */
const counts = [
  { title: "Reads", number: true, cell: (n) => count(n.reads) },
  { title: "Cached", number: true, cell: (n) => percent(n.cached, n.reads) },
  { title: "Errors", number: true, cell: (n) => count(n.errors) },
];

/** @type {Column<BusyClient>} */
const client = {
  title: "Client",
  cell: (c) => html`<a href=${link("/client", { address: c.address, token: c.token })}><${Name}>${c.address}<//></a> <small><${Name}>${c.token} ${c.way}<//></small>`,
};

/** @type {Column<BusyKey>} */
const key = { title: "Key", cell: (k) => html`<${Short} text=${k.name || "(lists)"} /> <small><${Name}>${k.registry}<//></small>` };

/** @param {{busiest: import("../types").BusiestReads}} props */
export const Busiest = ({ busiest: b }) => html`<${Section} title="Busiest clients and keys" hint="in the last hour${b.exact ? "" : ", estimated from a sample"}">
  <div class="pair">
    <${Table} label="Busiest clients" rows=${b.clients} columns=${[client, ...counts]} />
    <${Table} label="Busiest keys" rows=${b.keys} columns=${[key, ...counts]} />
  </div>
<//>`;
