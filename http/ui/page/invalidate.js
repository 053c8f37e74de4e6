// Invalidations and refreshes, and how they go on.

import { Component } from "./lib/preact.js";
import { Alert, Empty, html, Name, Section, State } from "./parts.js";
import { link, state, update } from "./state.js";
import { ask } from "./node.js";
import { clock, count, duration, plural } from "./text.js";

/** @import { Confirmation, Covered, Hint, Report, Selection } from "../types" */

/**
 * @typedef {object} Order what the user asked for
 * @property {number} key
 * @property {string} verb
 * @property {string} what
 * @property {number} at
 * @property {string} place where it was asked for
 * @property {Confirmation} [first] the answer to the invalidation, which alone says what it has matched
 * @property {string} [problem]
 * @property {Confirmation} [confirmation]
 * @property {Report} [report]
 */

const keptOrders = 20;

/** @param {string} verb @param {string} what @returns {Order} */
function order(verb, what) {
  const made = { key: (state.orders[0]?.key ?? 0) + 1, verb, what, at: Date.now(), place: state.place.href };
  update({ orders: [made, ...state.orders].slice(0, keptOrders) });
  return made;
}

/** Returns a number that changes when the node has carried out an order. */
export const acted = () => state.orders.find((o) => o.confirmation || o.report)?.key;

/** @param {number} ms */
const sleep = (ms) => new Promise((done) => setTimeout(done, ms));

// Most nodes confirm within milliseconds. One that is away may take much longer, and is not asked for more often.
const firstPause = 30, longestPause = 2000;

/** @param {Selection} selection @param {string} what @param {string} mode */
export async function invalidate(selection, what, mode) {
  const made = order(`Invalidate (${mode})`, what);
  try {
    made.confirmation = made.first = await ask("v1/invalidate", { body: { ...selection, mode, wait: "quorum" }, headers: { Prefer: "count" } });
  } catch (/** @type {any} */ error) {
    made.problem = error.message;
  }
  update({});
  await followUp(made);
}

/** Asks who has confirmed for as long as the node waits for somebody, and the page keeps the order. @param {Order} made */
async function followUp(made) {
  for (let pause = firstPause; made.confirmation?.pending.length && !made.confirmation.refused && !made.problem; pause = Math.min(2 * pause, longestPause)) {
    await sleep(pause);
    if (!state.orders.includes(made)) return;
    try {
      made.confirmation = await ask(`v1/invalidations/${made.confirmation.id}`);
    } catch (/** @type {any} */ error) {
      if (error.status === 404) made.problem = error.message; // other failures may pass
    }
    update({});
  }
}

/** @param {Selection} selection @param {string} what */
export async function refresh(selection, what) {
  const made = order("Fetch again", what);
  try {
    made.report = await ask("v1/refresh", { body: { ...selection, timeout: "2s" } });
    while (made.report?.running) {
      update({});
      await sleep(2000);
      if (!state.orders.includes(made)) return;
      const report = /** @type {Report} */ (await ask("v1/report"));
      if (report.id !== made.report.id) break; // another one has begun meanwhile
      made.report = report;
    }
  } catch (/** @type {any} */ error) {
    made.problem = error.message;
  }
  update({});
}

/** @type {[keyof Confirmation, import("./parts.js").Mood, string][]} */
const answers = [["confirmed", "good", ""], ["fenced", "warn", "lacks it, and serves nothing as fresh until it has it"], ["pending", "warn", "has not confirmed it yet"]];

/** @param {{confirmation: Confirmation, matched?: number}} props */
function Nodes({ confirmation, matched }) {
  const { members, confirmed, advice, refused } = confirmation;
  const nodes = answers.flatMap(([field, mood, what]) => /** @type {string[]} */ (confirmation[field]).map((name) => ({ name, mood, what })));
  nodes.sort((a, b) => (a.name < b.name ? -1 : 1)); // so that none moves when it confirms
  return html`${refused || advice ? html`<${Alert}>Not confirmed: <${Name}>${refused ?? advice}<//>.<//>`
      : html`<p>Confirmed by ${confirmed.length} of ${plural(members, "member")}.</p>`}
    <ul class="nodes">${nodes.map(({ name, mood, what }) => html`<li><${State} mood=${mood}><${Name}>${name}<//><//> <small>${what}</small></li>`)}</ul>
    ${matched !== undefined && html`<p class=${matched ? "" : "warn"}>It has matched ${matched ? plural(matched, "entry", "entries") : "nothing"} in this node's memory.</p>`}`;
}

/** What the node has made of the URLs. @param {{covered: Covered[]}} props */
const Scope = ({ covered }) => html`<p>It has covered:</p><ul>${covered.map(({ registry, host, url, prefix }) => html`<li>
  ${url ? "" : "all that begins with "}<${Name}>${url ?? prefix}<//> of ${host ? html`<${Name}>${host}<//>` : "every host"} in <${Name}>${registry}<//></li>`)}</ul>`;

/** The node's hint, with a link that fills in the form. @param {{hint: Hint}} props */
function Suggestion({ hint: { text, instead } }) {
  const { name, url, prefix, registry = "", all } = instead ?? {};
  const [by, value] = Object.entries({ name, url, prefix }).find(([, given]) => given) ?? [registry || !all ? "registry" : "all"];
  return html`<p>Note: <${Name}>${text}<//>.${instead && html` Did you mean ${" "}
    <a href=${link("/invalidate", { by, text: value, registry })}><${Name}>${selection(by, value ?? "", registry)[1]}<//></a>?`}</p>`;
}

/** @param {{report: Report}} props */
function Results({ report }) {
  /** @type {Record<string, number>} */
  const totals = {};
  for (const { result } of report.services) totals[result] = (totals[result] ?? 0) + 1;
  const words = Object.entries(totals).map(([result, n]) => `${count(n)} ${result}`).join(", ");
  const failed = report.services.filter((s) => s.error).slice(0, 10);
  return html`<p>${report.running ? "This takes longer: " : ""}${words || "nothing to fetch"}${report.running ? "" : `, in ${duration(report.elapsed_ms)}`}</p>
    ${failed.length > 0 && html`<ul>${failed.map((s) => html`<li key=${`${s.registry} ${s.name}`}><${Name}>${s.name}<//>: <${Name}>${s.error}<//></li>`)}</ul>`}`;
}

/** What was asked for, and what became of it. With here, only what was asked for at this place. @param {{here?: boolean}} props */
export const Orders = ({ here }) => html`<div class="orders" role="status">
  ${state.orders.filter((o) => !here || o.place === state.place.href).map((o) => html`<article key=${o.key}>
    <h3>${o.verb}: <${Name}>${o.what}<//> <small>${clock(o.at)}</small></h3>
    ${o.confirmation && html`<${Nodes} confirmation=${o.confirmation} matched=${o.first?.matched} />`}
    ${o.first?.covered && html`<${Scope} covered=${o.first.covered} />`}
    ${o.first?.hint && html`<${Suggestion} hint=${o.first.hint} />`}
    ${o.report && html`<${Results} report=${o.report} />`}
    ${o.problem ? html`<${Alert}><${Name}>${o.problem}<//><//>` : !o.confirmation && !o.report && html`<p>…</p>`}
  </article>`)}
</div>`;

const selectors = /** @type {const} */ ([
  ["name", "a name", "Name"], ["url", "a URL of a mirror", "URL"], ["prefix", "names or URLs that begin with", "Beginning"], ["tag", "all with the tag", "Tag"],
  ["registry", "all of a registry", ""], ["all", "everything", ""],
]);

const modes = /** @type {const} */ ([
  ["soft", "the old answer at once, while the node fetches the new one"],
  ["verify", "the new answer; the old one only if the registry cannot be reached"],
  ["hard", "the new answer or an error, never the old answer"],
]);

/** @param {string} by @param {string} text @param {string} registry @returns {[Selection, string]} */
function selection(by, text, registry) {
  const within = registry ? { registry } : {};
  const where = registry && ` in ${registry}`;
  switch (by) {
    case "name": return [{ services: [{ name: text }], ...within }, text + where];
    case "url": return [{ urls: [text], ...within }, `the URL ${text}${where}`];
    case "prefix": return [{ prefixes: [text], ...within }, `all that begins with ${text}${where}`];
    case "tag": return [{ tags: [text], ...within }, `all with the tag ${text}${where}`];
    case "registry": return [within, `all of ${registry}`];
  }
  return [{ all: true }, "everything"];
}

/** Reports whether a choice may cover all of a registry or of a host. @param {string} by @param {string} text */
function isWhole(by, text) {
  const target = text.replace(/^https?:\/\/[^/?#]*\/?/i, "/");
  return by === "all" || by === "registry" || (by === "prefix" && target === "/") || ((by === "prefix" || by === "url") && target === "/*");
}

/** The form for any invalidation. */
export class Invalidate extends Component {
  constructor() {
    super();
    const given = state.place.searchParams;
    const by = selectors.find(([value]) => value === given.get("by"))?.[0] ?? "name";
    this.state = { by, text: given.get("text") ?? "", registry: given.get("registry") ?? "", mode: "verify", asks: false };
  }

  /** The answer to the question has a button of its own, so that neither a double click nor a repeated key gives it. @param {SubmitEvent} event */
  submit = (event) => {
    event.preventDefault();
    const { by, text, registry, mode } = this.state;
    const [selected, what] = selection(by, text, registry);
    const button = event.submitter?.getAttribute("value");
    const asks = button === "invalidate" && (isWhole(by, text) || mode === "hard");
    this.setState({ asks });
    if (button === "refresh") refresh(selected, what);
    else if (!asks) invalidate(selected, what, mode);
  };

  render() {
    const { by, text, registry, mode, asks } = this.state;
    /** @param {string} field */
    const set = (field) => (/** @type {{currentTarget: HTMLInputElement}} */ event) => this.setState({ [field]: event.currentTarget.value, asks: false });
    const field = selectors.find(([value]) => value === by)?.[2];
    const typed = { autocomplete: "off", autocapitalize: "off", spellcheck: false };
    return html`<${Section} title="Invalidate or refresh" hint="if a registry or an origin has changed and does not say so">
      <form class="order" onSubmit=${this.submit}>
        <label>What <select value=${by} onChange=${set("by")}>${selectors.map(([value, title]) => html`<option value=${value}>${title}</option>`)}</select></label>
        ${field && html`<label>${field} <input required ...${typed} placeholder=${by === "url" ? "/price?id=1" : ""} value=${text} onInput=${set("text")} /></label>`}
        ${by !== "all" && html`<label>Registry ${state.registries ? html`<select required=${!field} value=${registry} onChange=${set("registry")}>
            <option value="">${field ? "any" : "choose one"}</option>${state.registries.map((r) => html`<option value=${r.name}>${r.name}</option>`)}</select>`
          : html`<input required=${!field} ...${typed} placeholder=${field ? "any" : ""} value=${registry} onInput=${set("registry")} />`}</label>`}
        <fieldset><legend>After an invalidation, the next lookup gets</legend>
          ${modes.map(([value, title]) => html`<label><input type="radio" name="mode" value=${value} checked=${mode === value} onChange=${set("mode")} /> <span><b>${value}</b> ${title}</span></label>`)}
        </fieldset>
        <p class="buttons"><button class="main" value="invalidate">Invalidate on all nodes</button>
          <button value="refresh">Fetch again on this node</button></p>
        ${asks && html`<div class="alert" role="alert">
          <p>Invalidate <strong><${Name}>${selection(by, text, registry)[1]}<//></strong> (${mode}) on all nodes?</p>
          <p class="buttons"><button value="confirm">Yes, invalidate</button>
            <button type="button" onClick=${() => this.setState({ asks: false })}>Cancel</button></p></div>`}
      </form>
    <//>
    <${Section} title="Asked for in this tab">${state.orders.length === 0 ? html`<${Empty}>Nothing yet.<//>` : html`<${Orders} />`}<//>`;
  }
}
