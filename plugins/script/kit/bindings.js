// What the operator has bound to a name in a handler's `env`. It reads as a KV namespace or a service of Workers does.
import { LINES } from "./caching.js";
import { fetch } from "./mirror.js";
import { messageIn, Request } from "./request.js";

/** @type {Record<string, ((response: any) => unknown) | undefined>} */
const readers = { text: (r) => r.text(), json: (r) => r.json(), arrayBuffer: (r) => r.arrayBuffer(), stream: (r) => r.body };

/** @type {(key: unknown, read: (key: unknown) => Promise<unknown>) => Promise<unknown>} a list of keys gives a Map */
const oneOrEach = (key, read) => (Array.isArray(key) ? Promise.all(key.map(read)).then((values) => new Map(values.map((value, i) => [key[i], value]))) : read(key));

export class Binding {
  #name;
  #line;

  /** @param {string} name */
  constructor(name) {
    this.#name = name;
    this.#line = `:binding: ${name}\n`;
  }

  /** @type {(key?: any, options?: any) => Promise<any>} */
  async get(key, options) {
    return oneOrEach(key, async (one) => (await this.#read(one, options)).value);
  }

  /** @type {(key?: any, options?: any) => Promise<any>} */
  async getWithMetadata(key, options) {
    return oneOrEach(key, (one) => this.#read(one, options));
  }

  /**
   * `stale` is a getter, since a result depends on it only if the script looks.
   * @type {(key?: unknown, options?: any) => Promise<{value: unknown, metadata: null, stale: boolean}>}
   */
  async #read(key = "", options = undefined) {
    const type = (typeof options === "string" ? options : options?.type) ?? "text", read = Object.hasOwn(readers, type) && readers[type];
    if (!read) throw new TypeError(`${this.#name}.get: the type ${Object.keys(readers).join(", ")} expected`);
    // A URL would lose the key "..", even with escapes, so the key stands for the query.
    /** @type {any} */
    const response = await fetch(`/?${encodeURIComponent(`${key}`)}`, { cf: { [LINES]: this.#line } });
    if (!response.ok && response.status !== 404) throw new Error(`${this.#name}.get: ${await response.text()}`);
    return { value: response.ok ? await read(response) : null, metadata: null, get stale() { return response.headers.has("edgecache-stale"); } };
  }

  /** @param {unknown} [service] */
  async instances(service) { return (await this.get(service, "json")) ?? []; }

  /** @type {(input: unknown, init?: any) => Promise<unknown>} */
  async fetch(input, init) {
    const request = new Request(input, init), { redirect, asksToFollow, cf } = messageIn(request)?.options ?? {};
    // The binding would get the next request too, whatever its host is. So only a script that asks for that follows.
    return fetch(request, { redirect: redirect === "follow" && !asksToFollow ? "manual" : redirect, cf: { ...cf, [LINES]: this.#line } });
  }

  put() { return this.#refuse("put"); }
  delete() { return this.#refuse("delete"); }
  list() { return this.#refuse("list"); }

  /** @param {string} method */
  async #refuse(method) { throw new Error(`${this.#name}.${method} is not supported: a binding only gets the values of a registry`); }
}
