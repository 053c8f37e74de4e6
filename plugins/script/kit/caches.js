// The Cache API of a handler. Each operation is a request to the host, which keeps the entries in the node's cache.
import { line, LINES } from "./caching.js";
import { fetch } from "./mirror.js";
import { messageIn } from "./request.js";
import { replyIn } from "./response.js";

const NO_ENTRY = 504;
const INTERNAL = Symbol();

/** @param {string} what */
const unsupported = (what) => Promise.reject(new Error(`${what} is not supported, as in Workers`));

export class Cache {
  #line;

  /** @param {symbol} internal @param {string} name */
  constructor(internal, name) {
    if (internal !== INTERNAL) throw new TypeError("Illegal constructor");
    this.#line = line("cache", name);
  }

  /** @type {(method: string, key: any, lines?: string, body?: unknown) => Promise<any>} */
  #send(method, key, lines = "", body = undefined) {
    const request = messageIn(key), { cacheKey, cacheTags } = request?.options.cf ?? {};
    return fetch(request?.url ?? `${key}`, { method, headers: request?.headers, body, redirect: "manual", cf: { cacheKey, cacheTags, [LINES]: this.#line + lines } });
  }

  /** @type {(key: unknown, options?: {ignoreMethod?: boolean}) => Promise<unknown>} */
  async match(key, options) {
    if (!mayMatch(key, options)) return undefined;
    const response = await this.#send("GET", key);
    return response.status === NO_ENTRY ? undefined : response;
  }

  /** @type {(key: unknown, response: any) => Promise<void>} */
  async put(key, response) {
    if (!replyIn(response)) throw new TypeError("cache.put: a Response expected");
    if (!isGet(key)) throw new TypeError("Cannot cache response to non-GET request.");
    if (response.status === 206) throw new TypeError("Cannot cache response to a range request (206 Partial Content).");
    if (response.headers.get("vary")?.includes("*")) throw new TypeError("Cannot cache response with 'Vary: *' header.");
    let lines = `:status: ${response.status}\n`;
    for (const [name, value] of response.headers) lines += `:stored: ${name}: ${value}\n`;
    await this.#send("PUT", key, lines, response.body);
  }

  /** @type {(key: unknown, options?: {ignoreMethod?: boolean}) => Promise<boolean>} */
  async delete(key, options) {
    if (!mayMatch(key, options)) return false;
    return (await this.#send("DELETE", key)).status !== NO_ENTRY;
  }

  add() { return unsupported("cache.add"); }
  addAll() { return unsupported("cache.addAll"); }
  keys() { return unsupported("cache.keys"); }
  matchAll() { return unsupported("cache.matchAll"); }
  get [Symbol.toStringTag]() { return "Cache"; }
}

/** @param {unknown} key */
const isGet = (key) => (messageIn(key)?.method ?? "GET") === "GET";

/** @type {(key: unknown, options?: Record<string, unknown>) => boolean} */
function mayMatch(key, options) {
  const refused = ["cacheName", "ignoreSearch", "ignoreVary"].find((name) => options?.[name]);
  if (refused) throw new Error(`the option ${refused} is not supported, as in Workers`);
  return isGet(key) || Boolean(options?.ignoreMethod);
}

export class CacheStorage {
  default = new Cache(INTERNAL, "default");

  /** @param {unknown} name */
  async open(name) { return new Cache(INTERNAL, `named ${name}`); }
  delete() { return unsupported("caches.delete"); }
  has() { return unsupported("caches.has"); }
  keys() { return unsupported("caches.keys"); }
  match() { return unsupported("caches.match"); }
  get [Symbol.toStringTag]() { return "CacheStorage"; }
}

export const caches = new CacheStorage();
