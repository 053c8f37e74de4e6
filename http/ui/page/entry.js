// One entry: its age, where it comes from, and the record.

import { Component } from "./lib/preact.js";
import { Asking } from "./asking.js";
import { acted, invalidate, Orders, refresh } from "./invalidate.js";
import { NodeLink } from "./members.js";
import { Alert, Empty, html, Name, Section, State, Table } from "./parts.js";
import { Readers } from "./readers.js";
import { link, state } from "./state.js";
import { duration, plainLines, plural } from "./text.js";

/** @import { Explanation, Instance, Service } from "../types" */

const shownInstances = 100;
const shownText = 100000;

/** @type {Record<string, import("./parts.js").Mood>} */
const healths = { passing: "good", warning: "warn", draining: "warn", critical: "bad", maintenance: "idle", unknown: "idle" };

/** @type {import("./parts.js").Column<Instance>[]} */
const columns = [
  { title: "Instance", cell: (i) => html`<${Name}>${i.id ?? ""}<//>` },
  { title: "Address", cell: (i) => html`<code><${Name}>${i.url ?? (i.port ? `${i.address?.includes(":") ? `[${i.address}]` : i.address}:${i.port}` : i.address)}<//></code>` },
  { title: "Health", cell: (i) => i.health && html`<${State} mood=${healths[i.health] ?? "idle"}>${i.health}<//>` },
  { title: "Zone", only: (i) => i.zone, cell: (i) => i.zone && html`<${Name}>${i.zone}<//>` },
  { title: "Version", only: (i) => i.version, cell: (i) => i.version && html`<${Name}>${i.version}<//>` },
  { title: "Tags", only: (i) => i.tags, cell: (i) => i.tags && html`<${Name}>${i.tags.join(", ")}<//>` },
];

/** A lookup that is repeated, so that the page shows what clients get now. @param {object} props those of Asking */
const Lookup = (props) => html`<${Asking} ...${props} every=${2000} cheap after=${acted()} />`;

/** @param {{service: Service, why: Explanation}} props */
function Facts({ service, why }) {
  const frozen = why.details.includes("frozen");
  const account = why.registries.length === 1 ? why.registries[0] : undefined; // a merge has one for each part
  return html`<dl>
    <div><dt>State</dt><dd><${State} mood=${service.stale ? "warn" : "good"}>${frozen ? "frozen" : service.stale ? "stale" : "fresh"}<//></dd></div>
    <div><dt>Confirmed</dt><dd>${duration(Math.floor(service.age_ms / 1000) * 1000)} ago</dd></div>
    ${!frozen && account?.because && html`<div><dt>Not fresh, because</dt><dd><${Name}>${account.because}<//></dd></div>`}
    ${account?.owner && html`<div><dt>Owner</dt><dd><${NodeLink} name=${account.owner} /> <small>asks the registry for all</small></dd></div>`}
    <div><dt>Kind</dt><dd>${service.kind}</dd></div>
    ${service.revision && html`<div><dt>Revision</dt><dd><${Name}>${service.revision}<//></dd></div>`}
    ${why.details.length > 0 && html`<div><dt>Details</dt><dd><code>${why.details.join(", ")}</code></dd></div>`}
    ${service.tags && html`<div><dt>Tags</dt><dd><${Name}>${service.tags.join(", ")}<//></dd></div>`}
    ${service.versions && html`<div><dt>Versions</dt><dd><${Name}>${service.versions.slice(0, 20).map((v) => v.version).join(", ")}<//></dd></div>`}
    ${Object.entries(service.metadata ?? {}).map(([key, value]) => html`<div key=${key}><dt><${Name}>${key}<//></dt><dd><${Name}>${value}<//></dd></div>`)}
  </dl>`;
}

/** @param {Explanation} why */
function whyNoRecord({ outcome, registries: [account] }) {
  if (!account) return "A lookup gets nothing of this name. Only its own protocol may serve it.";
  if (outcome === "absent") return "The registry has no such name.";
  return `This node holds nothing that it may serve, so the next lookup asks for it.${account.error ? ` The last fetch has failed: ${account.error}` : ""}`;
}

/** The properties are the record, and the path of its lookup. */
class Content extends Component {
  state = { all: false, open: false };

  render() {
    const { service, path } = /** @type {{service: Service, path: string}} */ (this.props);
    const { all, open } = this.state;
    const instances = service.instances ?? [];
    const document = html`<${Lookup} path="${path}?view=document" text
      draw=${(/** @type {string | undefined} */ text, /** @type {string | undefined} */ problem) => html`<pre tabindex="0">${shorten(problem ?? text ?? "…")}</pre>`} />`;
    if (service.kind === "value") return html`<${Section} title="Value">${document}<//>`;
    const hasInstances = service.kind === "service" || instances.length > 0;
    return html`<${Section} title=${hasInstances ? "Instances" : "Record"} hint=${hasInstances && plural(instances.length, "instance")}>
      ${instances.length === 0 ? hasInstances && html`<${Empty}>The service exists, but has no instances.<//>`
        : html`<${Table} label="Instances" columns=${columns} rows=${all ? instances : instances.slice(0, shownInstances)} />`}
      ${!all && instances.length > shownInstances && html`<p class="buttons"><button onClick=${() => this.setState({ all: true })}>Show all ${plural(instances.length, "instance")}</button></p>`}
      <details><summary>The record as JSON</summary><pre tabindex="0">${shorten(JSON.stringify(service, null, 2))}</pre></details>
      <details onToggle=${(/** @type {{currentTarget: HTMLDetailsElement}} */ event) => this.setState({ open: event.currentTarget.open })}>
        <summary>The document as the registry has it</summary>${open && document}</details>
    <//>`;
  }
}

/** @param {{registry: string, name: string}} props */
export function Entry({ registry, name }) {
  const path = `v1/registries/${encodeURIComponent(registry)}/services/${encodeURIComponent(name)}`;
  const selected = { services: [{ name, registry }] };
  /** @param {Explanation} [why] @param {Service} [service] @param {string} [problem] */
  const page = (why, service, problem) => html`
    <${Section} title=${name}>
      ${problem && html`<${Alert}><${Name}>${problem}<//><//>`}
      ${why && (isServed(why) ? service && html`<${Facts} service=${service} why=${why} />` : html`<${Empty}><${Name}>${whyNoRecord(why)}<//><//>`)}
      <p class="buttons">
        <button class="main" onClick=${() => invalidate(selected, name, "verify")}>Invalidate on all nodes</button>
        <button onClick=${() => refresh(selected, name)}>Fetch again on this node</button>
      </p>
      <${Orders} here />
    <//>
    ${!state.refused && html`<${Readers} title="Readers" of=${{ service: name, registry }} />`}
    ${why && isServed(why) && service && html`<${Content} service=${service} path=${path} />`}`;
  return html`<p class="up"><a href=${link("/entries", { registry })}>All entries of <${Name}>${registry}<//></a></p>
    <${Lookup} path="v1/explanations/${encodeURIComponent(name)}?${new URLSearchParams({ registry })}" draw=${(/** @type {Explanation | undefined} */ why, /** @type {string | undefined} */ problem) => html`
      <${Lookup} path=${why && isServed(why) ? [`${path}?health=any`] : []}
        draw=${(/** @type {Service[] | undefined} */ found, /** @type {string | undefined} */ lack) => page(why, found?.[0], problem ?? lack)} />`} />`;
}

/** @param {Explanation} why */
const isServed = (why) => why.outcome === "fresh" || why.outcome === "stale";

/** @param {string} text */
const shorten = (text) => plainLines(text.slice(0, shownText)) + (text.length > shownText ? `\n… and ${plural(text.length - shownText, "character")} more` : "");
