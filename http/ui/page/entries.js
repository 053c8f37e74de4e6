// The list of what the node holds, page by page.

import { Asking } from "./asking.js";
import { NodeLink } from "./members.js";
import { Alert, Choice, Empty, html, Name, Search, Section, State, Table } from "./parts.js";
import { EntryState, states, variantOf } from "./responses.js";
import { link, state, vary } from "./state.js";
import { bytes, count, duration, plural } from "./text.js";

/** @import { Entry, FoundEntries, Summary } from "../types" */
/** @import { Column, Mood } from "./parts.js" */

/** @type {Record<string, [Mood, string]>} */
const healths = {
  critical: ["bad", "none healthy"], warning: ["warn", "some healthy"], passing: ["good", "all healthy"],
  unknown: ["idle", "not checked"], empty: ["idle", "no instances"],
};

/** @param {Record<string, [Mood, string]>} all */
const choices = (all) => [["", "any"], ...Object.entries(all).map(([value, [, title]]) => [value, title])];

const pageSize = 50;
const mostOffset = 10000; // as in the API
const every = 10000;

/** @param {Summary} s */
const health = (s) => html`<${State} mood=${healths[s.health][0]}>${s.health === "warning" ? `${count(s.healthy)} healthy` : healths[s.health][1]}<//>`;

/** @param {Summary} s */
const tags = (s) => s.tags && html`<span class="tags">
  ${s.tags.map((tag) => html`<a href=${link("/entries", { q: tag })}><${Name}>${tag}<//></a>`)}${s.more_tags && html`<span title="and more">…</span>`}</span>`;

/** @param {Entry} e */
const pageOf = ({ registry, name, url }) => (url ? link("/url", { registry, url }) : link("/entry", { registry, name }));

/** @type {Column<Entry>[]} */
const columns = [
  { title: "Name", sort: "name", cell: (e) => html`<a href=${pageOf(e)}><${Name}>${e.url ?? e.name}<//></a>
    ${e.variant && html`<small class="variant"><${Name}>${variantOf(e)}<//></small>`}` },
  { title: "Registry", sort: "registry", cell: (e) => html`<${Name}>${e.registry}<//>` },
  { title: "Instances", sort: "-instances", number: true, only: (e) => e.summary, cell: (e) => e.summary && count(e.summary.instances) },
  { title: "Health", sort: "health", only: (e) => e.summary, cell: (e) => e.summary && health(e.summary) },
  { title: "Tags", wide: true, only: (e) => e.summary?.tags, cell: (e) => e.summary && tags(e.summary) },
  { title: "State", sort: "state", cell: (e) => html`<${EntryState} entry=${e} />` },
  { title: "Owner", minor: true, only: (e) => e.owner, cell: (e) => e.owner && html`<${NodeLink} name=${e.owner} />` },
  { title: "In", only: (e) => e.tier !== "memory", cell: (e) => e.tier },
  { title: "Age", sort: "-age", number: true, cell: (e) => duration(e.age_ms) },
  { title: "Reads", sort: "-hits", number: true, minor: true, cell: (e) => count(e.hits) },
  { title: "Size", sort: "-bytes", number: true, minor: true, cell: (e) => bytes(e.bytes) },
];

/** @param {{rows: Entry[], sort?: string}} props */
function Rows({ rows, sort }) {
  if (rows.length > 0) {
    return html`<${Table} label="Entries" columns=${columns} rows=${rows} sort=${sort}
      id=${(/** @type {Entry} */ e) => `${e.registry} ${e.name}`} />`;
  }
  const narrowed = [...state.place.searchParams.keys()].some((key) => key !== "in" && key !== "sort");
  return html`<${Empty}>${narrowed ? "The node holds nothing like that." : "The node holds nothing yet. Entries come with the first lookups."}<//>`;
}

/** A token with rules gets no list of registries, so it can only leave the one to which a link has led. */
function RegistryChoice() {
  const names = state.registries?.map((r) => r.name) ?? state.place.searchParams.getAll("registry");
  return names.length > 0 && html`<${Choice} title="Registry" field="registry" options=${[["", "any"], ...names.map((name) => [name, name])]} />`;
}

/** @param {FoundEntries} found */
function total({ matching, total, complete }) {
  const all = `${complete ? "" : "at least "}${plural(total, "entry", "entries")} in memory`;
  return matching === total ? all : `${count(matching)} of ${all}`;
}

/** @param {{found: FoundEntries, offset: number}} props */
function Pages({ found, offset }) {
  const next = offset + pageSize;
  if (offset === 0 && found.matching <= pageSize) return null;
  return html`<nav class="pages" aria-label="Pages">
    ${found.entries.length > 0 && html`<span>${count(offset + 1)} to ${count(offset + found.entries.length)}</span>`}
    ${offset > 0 && html`<a href=${vary({ offset: offset > pageSize ? String(offset - pageSize) : "" })}>Previous page</a>`}
    ${next < found.matching && (next <= mostOffset ? html`<a href=${vary({ offset: String(next) })}>Next page</a>` : html`<span>Narrow the search to see the rest.</span>`)}
  </nav>`;
}

/** The entries in memory, which the node can search, sort and count. */
function InMemory() {
  const { q, registry, state: only, health, sort, offset } = Object.fromEntries(state.place.searchParams);
  const path = link("v1/entries/search", { q, registry, state: only, health, sort, offset, limit: String(pageSize) }).slice(1);
  return html`<${Asking} path=${path} every=${every} draw=${(/** @type {FoundEntries | undefined} */ found, /** @type {string} */ problem) => html`
    <${Section} title="Entries" hint=${html`${found && total(found)}${(state.status?.store || state.refused) && html` <a href=${link("/entries", { in: "disk", registry, prefix: q })}>Include the disk</a>`}`}>
      <${Search} title="Search names, URLs and tags" field="q">
        <${RegistryChoice} />
        <${Choice} title="State" field="state" options=${choices(states)} />
        ${!found?.bare && html`<${Choice} title="Health" field="health" options=${choices(healths)} />`}
      <//>
      ${problem && html`<${Alert}><${Name}>${problem}<//><//>`}
      ${found && !found.complete && html`<${Alert}>The node stopped before it had seen all entries, so this list is about a part of them.<//>`}
      ${found?.bare && html`<${Empty}>This node has filters, so only a token with the scope admin sees health, instances and tags here.<//>`}
      ${found && html`<${Rows} rows=${found.entries} sort=${sort ?? "name"} /><${Pages} found=${found} offset=${Number(offset ?? 0)} />`}
    <//>`} />`;
}

/** All entries. The disk has them in the order of their names, and only that is cheap to read. */
function WithDisk() {
  const { prefix, registry, state: only, cursor } = Object.fromEntries(state.place.searchParams);
  const path = link("v1/entries", { prefix, registry, state: only, cursor, limit: String(pageSize) }).slice(1);
  return html`<${Asking} path=${path} every=${every} draw=${(/** @type {{entries: Entry[], cursor?: string} | undefined} */ page, /** @type {string} */ problem) => html`
    <${Section} title="Entries" hint=${html`in memory and on disk, by name <a href=${link("/entries", { registry, q: prefix })}>Search the memory</a>`}>
      <${Search} title="Names and URLs that begin with" field="prefix">
        <${RegistryChoice} />
        <${Choice} title="State" field="state" options=${choices(states)} />
      <//>
      ${problem && html`<${Alert}><${Name}>${problem}<//><//>`}
      ${page && html`<${Rows} rows=${page.entries} />`}
      <nav class="pages" aria-label="Pages">
        ${cursor && html`<a href=${vary({})}>First page</a>`}
        ${page?.cursor && html`<a href=${vary({ cursor: page.cursor })}>Next page</a>`}
      </nav>
    <//>`} />`;
}

export function Entries() {
  const given = state.place.searchParams;
  return given.has("in") || given.has("prefix") ? html`<${WithDisk} />` : html`<${InMemory} />`;
}
