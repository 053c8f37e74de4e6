// The entries of mirrors, which are HTTP responses.

import { Asking } from "./asking.js";
import { Alert, html, Name, State } from "./parts.js";
import { link, state } from "./state.js";
import { bytes, count, duration, moment } from "./text.js";

/** @import { Entry } from "../types" */

/** @param {string} registry */
export const isMirror = (registry) => !!state.registries?.some((r) => r.name === registry && r.kind === "response");

/** Returns the URL of a response, and the name of any other entry. @param {string} registry @param {string} name */
export const titleOf = (registry, name) => (isMirror(registry) ? `/${name.split("#")[0]}` : name);

/** Returns the request's headers by which a response differs from others of its URL. @param {string} name */
export function variantOf(name) {
  return [...new URLSearchParams((name.split("#")[1] ?? "").replaceAll("+", "%2B"))].map(([key, value]) => {
    if (key === "@") return "for one credential";
    return key === ":headers" ? `other headers ${value.slice(0, 6)}` : `${key}: ${value}`;
  }).join(", ");
}

/** @param {{entry: Entry}} props */
function Facts({ entry: e }) {
  const { fresh, served } = e.account ?? {};
  return html`<dl>
    <div><dt>State</dt><dd><${State} mood=${e.state === "fresh" ? "good" : "warn"}>${e.state}<//>${e.state === "fresh" && html` <small>for ${duration(e.ttl_ms)}</small>`}</dd></div>
    <div><dt>Age</dt><dd>${duration(e.age_ms)}</dd></div>
    ${fresh && html`<div><dt>TTL</dt><dd>${duration(Math.max(Math.round((e.age_ms + fresh.left_ms) / 1000), 0) * 1000)} ${fresh.source && html`<small>set by <${Name}>${fresh.source}<//></small>`}</dd></div>`}
    ${served && html`<div><dt>In an outage</dt><dd>served until ${moment(served.until, state.now)}</dd></div>`}
    ${variantOf(e.name) && html`<div><dt>Variant</dt><dd><${Name}>${variantOf(e.name)}<//></dd></div>`}
    <div><dt>Reads</dt><dd>${count(e.hits)}</dd></div>
    <div><dt>Size</dt><dd>${bytes(e.bytes)}</dd></div>
  </dl>`;
}

/** @param {{registry: string, name: string}} props */
export function Response({ registry, name }) {
  const path = link("v1/entries", { registry, prefix: name.split("[not shown]")[0], explain: "true", limit: "50" }).slice(1);
  return html`<${Asking} path=${path} every=${5000} draw=${(/** @type {{entries: Entry[]} | undefined} */ page, /** @type {string} */ problem) => {
    const entry = page?.entries.find((e) => e.name === name);
    return html`${problem && html`<${Alert}><${Name}>${problem}<//><//>`}${entry && html`<${Facts} entry=${entry} />`}`;
  }} />`;
}
