// The option `cf` of a handler's fetch, as lines for the host.
import { about } from "./host.js";

/** Under this key of `cf`, the kit's own requests have their lines. */
export const LINES = Symbol("lines");

const honoured = ["cacheKey", "cachePost", "cacheTags", "cacheTtl", "cacheTtlByStatus", "purgeTags", "stripEtags", "stripLastModified"];

/** These tune Cloudflare's network, or ask for what a mirror does anyway. */
const harmless = ["apps", "cacheEverything", "cacheReserveEligible", "cacheReserveMinimumFileSize", "minify", "mirage", "originRangeRequests", "polish", "r2",
  "respectStrongEtag", "scrapeShield", "vary"];

/** To ignore these would give another response than Workers do. Each has what to do instead. */
const unsupported = new Map([
  ["cacheControl", "use cacheTtl, and set Cache-Control on the response"],
  ["cacheDeceptionArmor", "give cacheTtl only to paths that have no personal pages"],
  ["grpcWeb", "fetch from a mirror of a proxy that converts it"],
  ["image", "fetch from a mirror of a service that resizes images"],
  ["resolveOverride", "fetch from a mirror of that host"],
]);

/** Unknown options join it once they are logged. Cloudflare takes any, so they are no error. A fetch that is made of a request has the fields of its `cf`. */
const quiet = new Set([...honoured, ...harmless, ...Object.keys(about.cf?.fields ?? {})]);
const MOST_QUIET = 100;

/** @param {Record<string, unknown>} cf */
function checkOptions(cf) {
  for (const name of Object.keys(cf)) {
    if (quiet.has(name) || (cf[name] ?? false) === false || (name === "grpcWeb" && cf[name] === "passthrough")) continue;
    if (unsupported.has(name)) throw new TypeError(`cf.${name} is not supported; ${unsupported.get(name)}`);
    if (quiet.size === MOST_QUIET) continue;
    quiet.add(name);
    console.warn(`cf.${name} is unknown, and has no effect`);
  }
}

/** @type {(name: string, text: unknown) => string} */
export const line = (name, text) => `:${name}: ${encodeURIComponent(`${text}`)}\n`;

/** @type {(option: string, value: unknown) => number} */
function seconds(option, value) {
  const number = typeof value === "string" && value !== "" ? Number(value) : value;
  if (typeof number !== "number" || Number.isNaN(number)) throw new TypeError(`cf.${option}: a number of seconds expected`);
  return Math.floor(Math.min(Math.max(number, -1), 2 ** 31 - 1));
}

/** @type {(option: string, name: string, tags: unknown) => string} */
function tagLines(option, name, tags) {
  if (tags === undefined || tags === null) return "";
  if (!Array.isArray(tags) || tags.some((tag) => typeof tag !== "string" || tag === "")) throw new TypeError(`cf.${option}: a list of strings that are not empty expected`);
  return tags.map((tag) => line(name, tag)).join("");
}

/** @param {any} cf */
function ttlLine({ cacheTtl, cacheTtlByStatus }) {
  const ttls = Object.entries(cacheTtlByStatus ?? {}).map(([statuses, ttl]) => {
    if (!/^\d{3}(-\d{3})?$/.test(statuses)) throw new TypeError(`cf.cacheTtlByStatus: ${JSON.stringify(statuses)}: statuses such as "200-299" or "404" expected`);
    return `${statuses}=${seconds("cacheTtlByStatus", ttl)}`;
  });
  if (cacheTtl !== undefined && cacheTtl !== null) ttls.push(`200-299=${seconds("cacheTtl", cacheTtl)}`);
  return ttls.length > 0 ? `:ttl: ${ttls.join(" ")}\n` : "";
}

/** @param {any} key the text of a promise or of a plain object would be one key for all */
function keyLine(key) {
  const text = `${key?.url ?? key ?? ""}`;
  if (typeof key === "object" && text.startsWith("[object ")) throw new TypeError(`cf.cacheKey: a string expected, not ${text}`);
  return text && key !== false ? line("key", text) : "";
}

let warned = false;

/**
 * Cloudflare ignores the TTL of a POST, so a Worker may give one to a POST that writes. Only a key shows that it means to read.
 * @type {(cf: any, method: string) => string}
 */
function meantTTL(cf, method) {
  const ttl = ttlLine(cf);
  if (!about.worker || method !== "POST" || cf.cachePost || cf.cacheKey) return ttl;
  if (ttl && !warned) console.warn("the TTL of a POST is ignored, as on Cloudflare; if the POST only reads, add cachePost: true to cf");
  warned ||= ttl !== "";
  return "";
}

/**
 * @param {import("./request.js").Message} message
 * @param {boolean} redirected the request is another one than the script has meant, so only its TTL and its tags still fit
 */
export function linesOfCF({ method, options: { cf } }, redirected) {
  checkOptions(cf);
  const lasting = (cf[LINES] ?? "") + meantTTL(cf, method) + tagLines("cacheTags", "tag", cf.cacheTags);
  const key = keyLine(cf.cacheKey), post = cf.cachePost ? ":post: read\n" : "";
  return redirected ? lasting : lasting + key + post + tagLines("purgeTags", "purge", cf.purgeTags);
}

/** @type {(response: import("./response.js").Response, cf: Record<string, unknown>) => void} */
export function strip(response, { stripEtags, stripLastModified }) {
  if (stripEtags) response.headers.delete("etag");
  if (stripLastModified) response.headers.delete("last-modified");
}
