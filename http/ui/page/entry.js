// One entry: its age, where it comes from, and the record.

import { Component } from "./lib/preact.js";
import { NodeLink } from "./members.js";
import { Alert, Empty, html, Name, Section, State, Table } from "./parts.js";
import { Readers } from "./readers.js";
import { isMirror, Response, titleOf } from "./responses.js";
import { link, state } from "./state.js";
import { invalidate, Orders, refresh } from "./invalidate.js";
import { ask, send } from "./node.js";
import { duration, plainLines, plural } from "./text.js";

/** @import { Account, Instance, Service } from "../types" */

const shownInstances = 100;
const shownText = 100000;
const headers = { "Cache-Control": "only-if-cached" };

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

/** @typedef {{service?: Service, account?: Account, cacheStatus?: string, problem?: string, at: number, all: boolean, text?: string}} Held */

/** The properties registry and name say which entry. */
export class Entry extends Component {
  /** @type {Held} */
  state = { at: 0, all: false };
  seen = state.changes[0]?.key ?? -1;

  componentDidMount() {
    this.load();
  }

  /** @param {{registry: string, name: string}} before */
  componentDidUpdate(before) {
    const { registry, name } = this.props;
    if (before.registry !== registry || before.name !== name) this.load();
    const news = state.changes.filter((c) => c.key > this.seen);
    this.seen = state.changes[0]?.key ?? this.seen;
    if (news.some((c) => c.name === name || (!c.name && !c.lost))) this.load();
  }

  path = () => `v1/registries/${encodeURIComponent(this.props.registry)}/services/${encodeURIComponent(this.props.name)}`;

  /** Reads what the node holds. It asks no registry for that. */
  async load() {
    if (isMirror(this.props.registry)) return this.setState({ service: undefined });
    try {
      const response = await send(`${this.path()}?health=any`, { headers });
      const service = await response.json();
      this.setState({ service, cacheStatus: response.headers.get("Cache-Status") ?? "", problem: undefined, at: Date.now() });
      const { registry, name } = this.props;
      const why = await ask(`v1/explanations/${encodeURIComponent(name)}?registry=${encodeURIComponent(registry)}`, { headers }).catch(() => undefined);
      this.setState({ account: why?.registries.find((/** @type {Account} */ a) => a.registry === registry) });
    } catch (/** @type {any} */ error) {
      this.setState({ service: undefined, problem: error.message });
    }
  }

  /** @param {Event & {currentTarget: HTMLDetailsElement}} event */
  open = async (event) => {
    if (!event.currentTarget.open) return;
    try {
      const response = await send(`${this.path()}?view=document`, { headers });
      this.setState({ text: await response.text() });
    } catch (/** @type {any} */ error) {
      this.setState({ text: error.message });
    }
  };

  render() {
    const { registry, name } = this.props;
    const { service, account, cacheStatus, problem, at, all, text } = this.state;
    const [shown, ...hidden] = name.split("[not shown]"); // a URL with a secret can only be selected by what comes before that
    const selected = hidden.length ? { prefixes: [shown], registry } : { services: [{ name, registry }] };
    const instances = service?.instances ?? [];
    const mirrored = isMirror(registry);
    const age = service && service.age_ms + Math.max(state.now - at, 0);
    return html`<p class="up"><a href=${link("/entries", { registry })}>All entries of <${Name}>${registry}<//></a></p>
      <${Section} title=${titleOf(registry, name)} hint=${service && html`<${State} mood=${service.stale ? "warn" : "good"}>${service.stale ? "stale" : "fresh"}<//>`}>
        ${mirrored ? html`<${Response} registry=${registry} name=${name} /><${Empty}>This is a response of a mirror. It may be for one client only, so nothing but the mirror's own port shows its content.<//>`
          : problem && html`<${Alert}><${Name}>${problem}<//><//>`}
        ${service && html`<dl>
          <div><dt>Registry</dt><dd><${Name}>${service.registry}<//></dd></div>
          <div><dt>Confirmed</dt><dd>${duration(Math.floor((age ?? 0) / 1000) * 1000)} ago</dd></div>
          ${account?.because && html`<div><dt>Not fresh, because</dt><dd><${Name}>${account.because}<//></dd></div>`}
          ${account?.owner && html`<div><dt>Owner</dt><dd><${NodeLink} name=${account.owner} /> <small>asks the registry for all</small></dd></div>`}
          <div><dt>Kind</dt><dd>${service.kind}</dd></div>
          ${service.revision && html`<div><dt>Revision</dt><dd><${Name}>${service.revision}<//></dd></div>`}
          <div><dt>Answer</dt><dd><code>${cacheStatus}</code></dd></div>
          ${service.tags && html`<div><dt>Tags</dt><dd><${Name}>${service.tags.join(", ")}<//></dd></div>`}
          ${service.versions && html`<div><dt>Versions</dt><dd><${Name}>${service.versions.slice(0, 20).map((v) => v.version).join(", ")}<//></dd></div>`}
          ${Object.entries(service.metadata ?? {}).map(([key, value]) => html`<div key=${key}><dt><${Name}>${key}<//></dt><dd><${Name}>${value}<//></dd></div>`)}
        </dl>`}
        <p class="buttons">
          <button class="main" onClick=${() => invalidate(selected, titleOf(registry, name), "verify")}>Invalidate on all nodes</button>
          ${!mirrored && html`<button onClick=${() => refresh(selected, name).then(() => this.load())}>Fetch again on this node</button>`}
        </p>
        <${Orders} />
      <//>
      ${!mirrored && html`<${Readers} title="Readers" of=${{ service: name, registry }} />`}
      ${service && html`<${Section} title="Instances" hint=${plural(instances.length, "instance")}>
        ${instances.length === 0 ? html`<${Empty}>The service exists, but has no instances.<//>`
          : html`<${Table} label="Instances" columns=${columns} rows=${all ? instances : instances.slice(0, shownInstances)} id=${(/** @type {Instance} */ i) => `${i.id} ${i.address} ${i.port}`} />`}
        ${!all && instances.length > shownInstances && html`<p class="buttons"><button onClick=${() => this.setState({ all: true })}>Show all ${plural(instances.length, "instance")}</button></p>`}
        <details><summary>The record as JSON</summary><pre tabindex="0">${shorten(JSON.stringify(service, null, 2))}</pre></details>
        <details onToggle=${this.open}><summary>The document as the registry has it</summary><pre tabindex="0">${text === undefined ? "…" : shorten(text)}</pre></details>
      <//>`}`;
  }
}

/** @param {string} text */
const shorten = (text) => plainLines(text.slice(0, shownText)) + (text.length > shownText ? `\n… and ${plural(text.length - shownText, "character")} more` : "");
