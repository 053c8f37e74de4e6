// Why reads would fail in an outage, or miss the cache, and the settings that help.

import { html, Name, Prose, Section, Table } from "./parts.js";
import { count, plural } from "./text.js";

/** @import { Coverage, CoverageGroup } from "../types" */

const maxGroups = 5;

/** Like the node, it says 100 % only of all. @param {number} part @param {number} whole */
export const share = (part, whole) => part > 0 && `${part >= whole ? 100 : Math.min(Math.max(Math.round((100 * part) / whole), 1), 99)} %`;

/** The number of the reads that the groups describe. @param {Coverage} c */
const described = (c) => c.reads || c.too_few || 0;

/** @param {{of: Coverage}} props */
const Source = ({ of: c }) => html`<div class="coverage">
  <h3><${Name}>${c.registry}<//></h3>
  ${c.groups.length > 0 && html`<${Table} label="Reads that would fail or have missed" rows=${c.groups.slice(0, maxGroups)} id=${(/** @type {CoverageGroup} */ g) => g.cause + g.text}
    note=${(/** @type {CoverageGroup} */ g) => g.remedy && html`→ <${Prose} text=${g.remedy} />`}
    columns=${/** @type {import("./parts.js").Column<CoverageGroup>[]} */ ([
      { title: "Cause", cell: (g) => html`<${Name}>${g.text}<//>` },
      { title: "Example", wide: true, cell: (g) => g.example && html`<code><${Name}>${g.example}<//></code>` },
      { title: "Would fail", number: true, cell: (g) => share(g.unanswered, described(c)) },
      { title: "Missed", number: true, cell: (g) => share(g.misses, described(c)) },
    ])} />`}
  ${c.uncounted?.map((g) => html`<p key=${g.cause}><small>Not counted, but ${share(g.unanswered, c.requests ?? 0)} of the last hour's requests would
    fail: <${Name}>${g.text}<//>${g.example && html` (<code><${Name}>${g.example}<//></code>)`}${g.remedy && html` → <${Prose} text=${g.remedy} />`}.</small></p>`)}
  ${c.absent > 0 && c.reads > 0 && html`<p><small>Not counted: ${plural(c.absent, "read")} of names that do not exist.</small></p>`}
  ${c.names && html`<p><small>Holds ${c.names.estimated && "about "}${count(c.names.held)} of ${plural(c.names.listed, "name")}${c.names.remedy && html`; <${Prose} text=${c.names.remedy} />`}.</small></p>`}
</div>`;

/** @param {Coverage} c */
const hasCauses = (c) => c.groups.length > 0 || !!c.uncounted || !!c.names || (c.absent > 0 && c.reads > 0);

/** @param {{coverage: Coverage[]}} props */
export const Causes = ({ coverage }) => coverage.some(hasCauses) && html`<${Section} title="Why reads would fail, or miss the cache">
  ${coverage.filter(hasCauses).map((c) => html`<${Source} key=${c.registry} of=${c} />`)}
<//>`;
