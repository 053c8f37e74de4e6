// Invalidations and refreshes, and how they go on.

import { Component } from "./lib/preact.js";
import { Alert, Empty, html, Name, Section, State } from "./parts.js";
import { state, update } from "./state.js";
import { ask } from "./node.js";
import { clock, count, duration, plural } from "./text.js";

/** @import { Confirmation, Report, Selection } from "../types" */

/**
 * @typedef {object} Order what the user asked for
 * @property {number} key
 * @property {string} verb
 * @property {string} what
 * @property {number} at
 * @property {string} [problem]
 * @property {Confirmation} [confirmation]
 * @property {Report} [report]
 */

/** @type {Order[]} the newest first */
const orders = [];
const keptOrders = 20;

/** @param {string} verb @param {string} what @returns {Order} */
function order(verb, what) {
  const made = { key: (orders[0]?.key ?? 0) + 1, verb, what, at: Date.now() };
  orders.unshift(made);
  orders.length = Math.min(orders.length, keptOrders);
  update({});
  return made;
}

/** @param {number} ms */
const sleep = (ms) => new Promise((done) => setTimeout(done, ms));

// Most nodes confirm within milliseconds. One that is away may take much longer, and is not asked for more often.
const pauses = [30, 70, 200, 400, 800, 1500, ...Array(15).fill(2000)];

/** @param {Selection} selection @param {string} what @param {string} mode */
export async function invalidate(selection, what, mode) {
  const made = order(`Invalidate (${mode})`, what);
  try {
    const { id } = await ask("v1/invalidate", { body: { ...selection, mode, wait: "quorum" } });
    for (const pause of pauses) {
      made.confirmation = /** @type {Confirmation} */ (await ask(`v1/invalidations/${id}`));
      update({});
      if (made.confirmation.pending.length === 0) return;
      await sleep(pause);
    }
  } catch (/** @type {any} */ error) {
    made.problem = error.message;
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
const answers = [["confirmed", "good", ""], ["fenced", "warn", "is cut off, and serves nothing as fresh"], ["pending", "idle", "not yet"]];

/** @param {{confirmation: Confirmation}} props */
function Nodes({ confirmation }) {
  const { members, confirmed, pending } = confirmation;
  const nodes = answers.flatMap(([field, mood, what]) => /** @type {string[]} */ (confirmation[field]).map((name) => ({ name, mood, what })));
  nodes.sort((a, b) => (a.name < b.name ? -1 : 1)); // so that none moves when it confirms
  const lacksMajority = confirmed.length <= members / 2 || pending.includes("(members)");
  return html`<p>${pending.length > 0 ? `${confirmed.length} of ${plural(members, "member")} confirmed` : members > 1 ? `All ${members} members have it.` : "The node has it."}</p>
    ${lacksMajority && html`<${Alert}>No majority of the members has it yet, so it may be lost with this node.<//>`}
    <ul class="nodes">${nodes.map(({ name, mood, what }) => html`<li key=${name}><${State} mood=${mood}><${Name}>${name}<//> <small>${what}</small><//></li>`)}</ul>`;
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

/** What was asked for on this page, and what became of it. */
export const Orders = () => html`<div class="orders" role="status">
  ${orders.map((o) => html`<article key=${o.key}>
    <h3>${o.verb}: <${Name}>${o.what}<//> <small>${clock(o.at)}</small></h3>
    ${o.confirmation && html`<${Nodes} confirmation=${o.confirmation} />`}
    ${o.report && html`<${Results} report=${o.report} />`}
    ${o.problem ? html`<${Alert}><${Name}>${o.problem}<//><//>` : !o.confirmation && !o.report && html`<p>…</p>`}
  </article>`)}
</div>`;

const selectors = /** @type {const} */ ([
  ["service", "one service"], ["prefix", "names that begin with"], ["tag", "services with the tag"], ["registry", "all of a registry"], ["all", "everything"],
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
    case "service": return [{ services: [{ name: text, ...within }] }, text + where];
    case "prefix": return [{ prefixes: [text], ...within }, `names that begin with ${text}${where}`];
    case "tag": return [{ tags: [text], ...within }, `services with the tag ${text}${where}`];
    case "registry": return [within, `all of ${registry}`];
  }
  return [{ all: true }, "everything"];
}

/** The form for any invalidation. */
export class Invalidate extends Component {
  constructor() {
    super();
    const given = state.place.searchParams;
    this.state = { by: given.get("by") ?? "service", text: given.get("text") ?? "", registry: given.get("registry") ?? "", mode: "verify", sure: false };
  }

  /** @param {SubmitEvent} event */
  submit = (event) => {
    event.preventDefault();
    const { by, text, registry, mode, sure } = this.state;
    const [selected, what] = selection(by, text, registry);
    if (event.submitter?.getAttribute("value") === "refresh") {
      refresh(selected, what);
    } else if ((by === "all" || by === "registry") && !sure) {
      this.setState({ sure: true });
      return;
    } else {
      invalidate(selected, what, mode);
    }
    this.setState({ sure: false });
  };

  render() {
    const { by, text, registry, mode, sure } = this.state;
    /** @param {string} field */
    const set = (field) => (/** @type {{currentTarget: HTMLInputElement}} */ event) => this.setState({ [field]: event.currentTarget.value, sure: false });
    const named = by !== "registry" && by !== "all";
    return html`<${Section} title="Invalidate or refresh" hint="if a registry has changed and does not say so">
      <form class="order" onSubmit=${this.submit}>
        <label>What <select value=${by} onChange=${set("by")}>${selectors.map(([value, title]) => html`<option value=${value}>${title}</option>`)}</select></label>
        ${named && html`<label>${by === "tag" ? "Tag" : "Name"} <input required autocomplete="off" autocapitalize="off" spellcheck=${false} value=${text} onInput=${set("text")} /></label>`}
        ${by !== "all" && html`<label>Registry <select required=${!named} value=${registry} onChange=${set("registry")}>
          <option value="">${named ? "any" : "choose one"}</option>${(state.registries ?? []).map((r) => html`<option value=${r.name}>${r.name}</option>`)}</select></label>`}
        <fieldset><legend>After an invalidation, the next lookup gets</legend>
          ${modes.map(([value, title]) => html`<label><input type="radio" name="mode" value=${value} checked=${mode === value} onChange=${set("mode")} /> <span><b>${value}</b> ${title}</span></label>`)}
        </fieldset>
        <p class="buttons"><button class="main" value="invalidate">${sure ? `Yes, invalidate ${by === "all" ? "everything" : `all of ${registry}`}` : "Invalidate on all nodes"}</button>
          <button value="refresh">Fetch again on this node</button></p>
      </form>
    <//>
    <${Section} title="Asked for on this page">${orders.length === 0 ? html`<${Empty}>Nothing yet.<//>` : html`<${Orders} />`}<//>`;
  }
}
