// Who reads a service, and what a client reads.

import { Component } from "./lib/preact.js";
import { Alert, Empty, html, Name, Section, Table } from "./parts.js";
import { link } from "./state.js";
import { ask } from "./node.js";
import { plural, rate } from "./text.js";

/** @import { Reader, Readers as Answer } from "../types" */

const shown = 50;
const pause = 2000; // after a look that failed, or while the page is hidden

/** @type {Record<string, string>} */
const ways = { blocking: "blocking lookup", consul: "Consul's API", prometheus: "Prometheus' API", mcp: "MCP registry API", a2a: "A2A", dns: "DNS", catalog: "catalogue" };

/** @typedef {import("./parts.js").Column<Reader>} Column */

/** @type {Column} */
const client = {
  title: "Client",
  cell: (r) => html`<a href=${link("/client", { address: r.address, token: r.token })}><${Name}>${r.address}<//></a>${r.token && html` <small><${Name}>${r.token}<//></small>`}`,
};

/** @param {Reader} r */
const many = (r) => (r.prefix ? html`names that begin with <${Name}>${r.prefix}<//>` : "all names");

/** @param {Reader} r */
function service(r) {
  if (r.service === undefined) return many(r);
  return html`<a href=${r.registry && r.way !== "mirror" ? link("/entry", { registry: r.registry, name: r.service }) : link("/entries", { registry: r.registry, q: r.service })}><${Name}>${r.service}<//></a>`;
}

/** @type {Column} */
const way = { title: "By", cell: (r) => ways[r.way] ?? r.way };

/** @type {Column[]} */
const figures = [
  { title: "Reads", number: true, cell: (r) => r.per_second > 0 && rate(r.per_second) },
  { title: "Waiting", number: true, cell: (r) => r.waiting > 0 && r.waiting },
];

/** @type {Column[]} */
const byClient = [{ title: "Name", cell: service }, way, ...figures];

/** @type {Column[]} */
const byService = [client, { ...way, cell: (r) => html`${way.cell(r)}${r.service === undefined && html` of ${many(r)}`}` }, ...figures];

/** The property of says whose readers, or what of a client: the parameters of the request. */
export class Readers extends Component {
  /** @type {{answer?: Answer, problem?: string}} */
  state = {};
  /** @type {AbortController | undefined} */
  asking;

  componentDidMount() {
    this.look();
  }

  /** @param {{of: Record<string, string | undefined>}} before */
  componentDidUpdate(before) {
    if (link("", before.of) === link("", this.props.of)) return;
    this.setState({ answer: undefined, problem: undefined });
    this.look();
  }

  componentWillUnmount() {
    this.asking?.abort();
  }

  /** The node counts while it is asked, so one request follows the other. */
  async look() {
    this.asking?.abort();
    const { signal } = (this.asking = new AbortController());
    while (!signal.aborted) {
      let idle = document.hidden;
      try {
        if (!idle) {
          const answer = await ask(`v1/readers${link("", this.props.of).slice(1)}`, { signal });
          if (!signal.aborted) this.setState({ answer, problem: undefined });
        }
      } catch (/** @type {any} */ error) {
        if (!signal.aborted) this.setState({ problem: error.message });
        idle = true;
      }
      if (idle) await new Promise((done) => setTimeout(done, pause));
    }
  }

  render() {
    const { answer, problem } = this.state;
    const { title, of } = this.props;
    const rows = answer?.readers ?? [];
    const columns = of.service ? byService : byClient;
    return html`<${Section} title=${title} hint=${answer ? "right now, on this node" : "looking…"}>
      ${problem && html`<${Alert}><${Name}>${problem}<//><//>`}
      ${answer && rows.length === 0 && html`<${Empty}>${of.service ? "Nobody reads it at the moment." : "This client reads nothing at the moment."}<//>`}
      ${rows.length > 0 && html`<${Table} label=${title} columns=${columns} rows=${rows.slice(0, shown)}
        id=${(/** @type {Reader} */ r) => [r.address, r.token, r.way, r.registry, r.service, r.prefix].join("\n")} />`}
      ${rows.length > shown && html`<p class="empty">and ${answer?.complete ? "" : "at least "}${plural(rows.length - shown, "more", "more")}</p>`}
    <//>`;
  }
}

/** @param {{address: string, token: string}} props */
export const Client = ({ address, token }) => html`<p class="up"><a href=${link("/entries")}>All entries</a></p>
  <${Readers} title=${`What ${[address, token].filter(Boolean).join(" ")} reads`} of=${{ address, token }} />`;
