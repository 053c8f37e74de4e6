// The page of a mirror's URL, with a response for each variant.

import { Asking } from "./asking.js";
import { acted, invalidate, Orders } from "./invalidate.js";
import { Alert, Empty, html, Name, Section, State, Table } from "./parts.js";
import { link, state } from "./state.js";
import { bytes, count, duration, moment } from "./text.js";

/** @import { Entry } from "../types" */
/** @import { Column, Mood } from "./parts.js" */

/** An entry that nobody has read since its TTL is stale, which is no fault. @type {Record<string, [Mood, string]>} */
export const states = { fresh: ["good", "fresh"], stale: ["idle", "stale"], negative: ["idle", "no such name"] };

/** @param {{entry: Entry}} props */
export const EntryState = ({ entry: e }) => (e.frozen ? html`<${State} mood="warn">frozen<//>`
  : html`<${State} mood=${states[e.state][0]}>${states[e.state][1]}<//>${e.state === "fresh" && html` <small>for ${duration(e.ttl_ms)}</small>`}`);

/** Returns the request's headers by which a response differs from others of its URL. @param {Entry} entry */
export function variantOf({ variant = "" }) {
  return [...new URLSearchParams(variant.replaceAll("+", "%2B"))].map(([key, value]) => {
    if (key.startsWith("@")) return "for one credential";
    return key === ":headers" ? `other headers ${value.slice(0, 6)}` : `${key}: ${value}`;
  }).join(", ");
}

/** @param {Entry} entry */
function ttl({ age_ms: age, account: { fresh } = {} }) {
  return fresh && html`${duration(Math.max(Math.round((age + fresh.left_ms) / 1000), 0) * 1000)} ${fresh.source && html`<small>set by <${Name}>${fresh.source}<//></small>`}`;
}

/** @type {Column<Entry>[]} */
const columns = [
  { title: "Variant", cell: (e) => html`<${Name}>${variantOf(e) || "no headers"}<//>` },
  { title: "URL", wide: true, only: (e) => e.url !== state.place.searchParams.get("url"), cell: (e) => html`<${Name}>${e.url}<//>` },
  { title: "State", cell: (e) => html`<${EntryState} entry=${e} />` },
  { title: "Age", number: true, cell: (e) => duration(e.age_ms) },
  { title: "TTL", wide: true, only: (e) => e.account?.fresh, cell: ttl },
  { title: "In an outage", wide: true, only: (e) => e.account?.served, cell: (e) => e.account?.served && `served until ${moment(e.account.served.until, state.now)}` },
  { title: "Reads", number: true, cell: (e) => count(e.hits) },
  { title: "Size", number: true, minor: true, cell: (e) => bytes(e.bytes) },
];

/** @param {{entries: Entry[], cursor?: string, hint?: string} | undefined} page @param {string} [problem] */
const draw = (page, problem) => html`
  ${problem && html`<${Alert}><${Name}>${problem}<//><//>`}
  ${page?.entries.length === 0 && html`<${Empty}>This node holds no response for this URL. The next request goes to the origin, or to a member that has one.<//>`}
  ${!!page?.entries.length && html`<${Table} label="Variants" columns=${columns} rows=${page.entries}
    note=${(/** @type {Entry} */ e) => e.account?.because && html`Not fresh, because <${Name}>${e.account.because}<//>.`} />`}
  ${page?.cursor && html`<${Empty}>There are more variants.<//>`}
  ${page?.hint && html`<${Empty}>Note: <${Name}>${page.hint}<//>.<//>`}`;

/** @param {{registry: string, url: string}} props */
export const Responses = ({ registry, url }) => html`<p class="up"><a href=${link("/entries", { registry })}>All entries of <${Name}>${registry}<//></a></p>
  <${Section} title=${url} hint="only the mirror's own port shows the content">
    <${Asking} path=${`v1/entries?${new URLSearchParams({ registry, url, explain: "true", limit: "50" })}`} every=${2000} after=${acted()} draw=${draw} />
    <p class="buttons"><button class="main" onClick=${() => invalidate({ urls: [url], registry }, url, "verify")}>Invalidate on all nodes</button></p>
    <${Orders} here />
  <//>`;
