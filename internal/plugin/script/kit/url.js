// URL and URLSearchParams, for addresses that have a host.
import { host } from "./host.js";

/** @param {string} text */
function fromForm(text) {
  return text.replaceAll("+", " ").replace(/(?:%[0-9a-f]{2})+/gi, (run) =>
    host.decode(Uint8Array.from(run.slice(1).split("%"), (hex) => parseInt(hex, 16))),
  );
}

/** @param {string} text */
function toForm(text) {
  return encodeURIComponent(text.toWellFormed())
    .replace(/[!'()~]/g, (c) => "%" + c.charCodeAt(0).toString(16).toUpperCase())
    .replaceAll("%20", "+");
}

/**
 * Returns the pairs of an object, a list or another collection, as strings.
 * @param {any} source
 * @returns {[string, string][]}
 */
export function pairsOf(source) {
  return Array.from(Symbol.iterator in source ? source : Object.entries(source), ([name, value]) => [String(name), String(value)]);
}

/**
 * @param {string} query
 * @returns {[string, string][]}
 */
function parseQuery(query) {
  return query.replace(/^\?/, "").split("&").filter(Boolean).map((pair) => {
    const [name, ...value] = pair.split("=");
    return [fromForm(name), fromForm(value.join("="))];
  });
}

export class URLSearchParams {
  #pairs;
  #changed;

  /**
   * @param {string | object} source
   * @param {(query: string) => void} [changed] keeps a URL in step
   */
  constructor(source = "", changed) {
    this.#pairs = typeof source === "string" ? parseQuery(source) : pairsOf(source);
    this.#changed = changed;
  }

  /** @param {[string, string][]} pairs */
  #become(pairs) {
    this.#pairs = pairs;
    this.#changed?.(String(this));
  }

  /** @type {(name: string, value: unknown) => void} */
  append(name, value) { this.#become([...this.#pairs, [String(name), String(value)]]); }

  /** @type {(name: string, value: unknown) => void} */
  set(name, value) {
    const first = this.#pairs.findIndex(([its]) => its === name);
    const others = this.#pairs.filter(([its]) => its !== name);
    this.#become(others.toSpliced(first < 0 ? others.length : first, 0, [String(name), String(value)]));
  }

  /** @param {string} name */
  delete(name) { this.#become(this.#pairs.filter(([its]) => its !== name)); }
  /** @param {string} name */
  getAll(name) { return this.#pairs.filter(([its]) => its === name).map(([, value]) => value); }
  /** @param {string} name */
  get(name) { return this.getAll(name)[0] ?? null; }
  /** @param {string} name */
  has(name) { return this.get(name) !== null; }
  sort() { this.#become(this.#pairs.toSorted(([a], [b]) => Number(a > b) - Number(a < b))); }
  /** @param {(value: string, name: string) => void} visit */
  forEach(visit) { this.#pairs.forEach(([name, value]) => visit(value, name)); }
  get size() { return this.#pairs.length; }
  keys() { return this.#pairs.map(([name]) => name).values(); }
  values() { return this.#pairs.map(([, value]) => value).values(); }
  entries() { return pairsOf(this.#pairs).values(); }
  [Symbol.iterator]() { return this.entries(); }
  toString() { return this.#pairs.map(([name, value]) => `${toForm(name)}=${toForm(value)}`).join("&"); }
}

/** @type {(text: string, characters: RegExp) => string} */
const escaped = (text, characters) => text.toWellFormed().replace(characters, encodeURIComponent);

/**
 * Returns a path without the segments . and .., as in RFC 3986, section 5.2.4.
 * @param {string} path
 */
function withoutDots(path) {
  if (path.startsWith("/") && !path.includes("/.") && !path.includes("/%2")) return path;
  const segments = path.replace(/^\//, "").split("/"), kept = [];
  for (const [at, segment] of segments.entries()) {
    const dots = segment.replace(/%2e/gi, ".");
    if (dots === "..") kept.pop();
    if (dots !== "." && dots !== "..") kept.push(segment);
    else if (at === segments.length - 1) kept.push("");
  }
  return "/" + kept.join("/");
}

/** @type {Record<string, string>} */
const usualPorts = { "http:": "80", "https:": "443" };

export class URL {
  protocol = "";
  username = "";
  password = "";
  hostname = "";
  port = "";
  hash = "";
  #path = "/";
  #query = "";
  /** @type {URLSearchParams | undefined} */
  #parameters;

  /**
   * @param {string | URL} reference
   * @param {string | URL} [base]
   */
  constructor(reference, base) {
    const from = base === undefined ? undefined : new URL(base);
    const [, scheme, authority, path, query, hash] = /^([a-z][a-z0-9+.-]*:)?(?:\/\/([^/?#]*))?([^?#]*)(\?[^#]*)?(#.*)?$/is.exec(String(reference).trim()) ?? [];
    const relative = from && scheme === undefined && authority === undefined;
    const place = /^(?:([^:]*?)(?::(.*))?@)?(\[[0-9a-f:.]+\]|[^\s:@[\]]+)(?::(\d{0,5}))?$/i.exec(relative ? from.#authority : authority ?? "");
    this.protocol = (scheme ?? from?.protocol ?? "").toLowerCase();
    if (!place || !this.protocol) throw new TypeError(`${JSON.stringify(String(reference))} is no URL: scheme://host/path expected`);
    const [, username = "", password = "", hostname, port = ""] = place;
    Object.assign(this, { username, password, hostname: hostname.toLowerCase(), port: port === usualPorts[this.protocol] ? "" : port });
    this.hash = hash ?? "";
    if (relative && path === "") {
      this.pathname = from.pathname;
      this.search = query ?? from.search;
      return;
    }
    this.pathname = relative && !path.startsWith("/") ? from.pathname.replace(/[^/]*$/, "") + path : path;
    this.search = query ?? "";
  }

  /** @type {(reference: string, base?: string) => boolean} */
  static canParse(reference, base) {
    try {
      return Boolean(new URL(reference, base));
    } catch {
      return false;
    }
  }

  get #authority() {
    const login = this.username + (this.password && ":" + this.password);
    return (login && login + "@") + this.host;
  }

  get pathname() { return this.#path; }
  set pathname(path) { this.#path = withoutDots(escaped(String(path), /[^!-~]+|["#<>?`{}]/g)); }
  get search() { return this.#query && "?" + this.#query; }

  set search(query) {
    this.#query = escaped(String(query).replace(/^\?/, ""), /[^!-~]+|["#<>]/g);
    this.#parameters = undefined;
  }

  get searchParams() { return (this.#parameters ??= new URLSearchParams(this.#query, (query) => (this.#query = query))); }
  get host() { return this.hostname + (this.port && ":" + this.port); }
  get origin() { return `${this.protocol}//${this.host}`; }
  get href() { return `${this.protocol}//${this.#authority}${this.pathname}${this.search}${this.hash}`; }
  toString() { return this.href; }
  toJSON() { return this.href; }
}
