// URL and URLSearchParams of the WHATWG standard. The engine parses URLs with ada.
import { host } from "./host.js";

/** @typedef {[string, string]} Pair */

// engine/url.cc has the same numbers.
const HREF = 0, PROTOCOL = 1, USERNAME = 2, PASSWORD = 3, HOST = 4, HOSTNAME = 5, PORT = 6, PATHNAME = 7, SEARCH = 8, HASH = 9, ORIGIN = 10;

/** @param {unknown} value */
const textFrom = (value) => `${value}`.toWellFormed();

/** @param {string} text */
function fromForm(text) {
  text = text.replaceAll("+", " ");
  if (!text.includes("%")) return text;
  return text.replace(/(?:%[0-9a-f]{2})+/gi, (run) => host.decode(Uint8Array.fromHex(run.replaceAll("%", ""))));
}

/** @param {string} text */
function toForm(text) {
  return encodeURIComponent(text)
    .replace(/[!'()~]/g, (c) => "%" + c.charCodeAt(0).toString(16).toUpperCase())
    .replaceAll("%20", "+");
}

/**
 * Returns the pairs of an object, a list or another collection, as strings.
 * @param {any} source
 * @returns {Pair[]}
 */
export function pairsOf(source) {
  return Array.from(source[Symbol.iterator] ? source : Object.entries(source), (/** @type {any} */ pair) => {
    const parts = typeof pair === "object" ? [...pair] : [];
    if (parts.length !== 2) throw new TypeError("pairs of a name and a value expected");
    return [textFrom(parts[0]), textFrom(parts[1])];
  });
}

/** @param {string} query */
function parseQuery(query) {
  /** @type {Pair[]} */
  const pairs = [];
  for (const pair of query.slice(query[0] === "?" ? 1 : 0).split("&")) {
    const equals = pair.indexOf("=");
    if (equals >= 0) pairs.push([fromForm(pair.slice(0, equals)), fromForm(pair.slice(equals + 1))]);
    else if (pair) pairs.push([fromForm(pair), ""]);
  }
  return pairs;
}

/** @type {(given: IArguments, least: number) => void} */
function expectArguments(given, least) {
  if (given.length < least) throw new TypeError(least === 1 ? "an argument expected" : "a name and a value expected");
}

/** @type {(name: unknown, value?: unknown) => (pair: Pair) => boolean} */
function matching(name, value) {
  const itsName = textFrom(name), itsValue = value === undefined ? undefined : textFrom(value);
  return (pair) => pair[0] === itsName && (itsValue === undefined || pair[1] === itsValue);
}

/** @type {(parameters: URLSearchParams, url: import("./host.js").ParsedURL) => URLSearchParams} */
let follow;

export class URLSearchParams {
  /** @type {Pair[]} */
  #pairs;
  /** @type {import("./host.js").ParsedURL | undefined} */
  #url;

  static {
    follow = (parameters, url) => {
      parameters.#url = url;
      parameters.#pairs = parseQuery(host.urlPart(url, SEARCH));
      return parameters;
    };
  }

  /** @param {unknown} source */
  constructor(source = null) {
    if (source === null) this.#pairs = [];
    else this.#pairs = Object(source) === source ? pairsOf(source) : parseQuery(textFrom(source));
  }

  #changed() {
    if (this.#url) host.setURLPart(this.#url, SEARCH, this.#text());
  }

  #text() { return this.#pairs.map((pair) => `${toForm(pair[0])}=${toForm(pair[1])}`).join("&"); }

  /** @type {(name: string, value: unknown) => void} */
  append(name, value) {
    expectArguments(arguments, 2);
    this.#pairs.push([textFrom(name), textFrom(value)]);
    this.#changed();
  }

  /** @type {(name: string, value: unknown) => void} */
  set(name, value) {
    expectArguments(arguments, 2);
    const named = matching(name), first = this.#pairs.findIndex(named), others = this.#pairs.filter((pair) => !named(pair));
    this.#pairs = others.toSpliced(first < 0 ? others.length : first, 0, [textFrom(name), textFrom(value)]);
    this.#changed();
  }

  /** @type {(name: string, value?: unknown) => void} */
  delete(name, value) {
    expectArguments(arguments, 1);
    const matches = matching(name, value);
    this.#pairs = this.#pairs.filter((pair) => !matches(pair));
    this.#changed();
  }

  sort() {
    this.#pairs.sort((a, b) => Number(a[0] > b[0]) - Number(a[0] < b[0]));
    this.#changed();
  }

  /** @param {string} name */
  get(name) {
    expectArguments(arguments, 1);
    return this.#pairs.find(matching(name))?.[1] ?? null;
  }

  /** @param {string} name */
  getAll(name) {
    expectArguments(arguments, 1);
    return this.#pairs.filter(matching(name)).map((pair) => pair[1]);
  }

  /** @type {(name: string, value?: unknown) => boolean} */
  has(name, value) {
    expectArguments(arguments, 1);
    return this.#pairs.some(matching(name, value));
  }

  /** @type {(visit: (value: string, name: string, all: URLSearchParams) => void, self?: unknown) => void} */
  forEach(visit, self) {
    for (const [name, value] of this.entries()) visit.call(self, value, name, this);
  }

  /**
   * An iterator sees the changes that are made while it runs.
   * @returns {Generator<Pair>}
   */
  *entries() {
    for (let i = 0; i < this.#pairs.length; i++) yield [this.#pairs[i][0], this.#pairs[i][1]];
  }

  *keys() { for (const pair of this.entries()) yield pair[0]; }
  *values() { for (const pair of this.entries()) yield pair[1]; }
  [Symbol.iterator]() { return this.entries(); }
  get size() { return this.#pairs.length; }
  toString() { return this.#text(); }
  get [Symbol.toStringTag]() { return "URLSearchParams"; }
}

/** @type {(reference: unknown, base?: unknown) => import("./host.js").ParsedURL | undefined} */
function parsed(reference, base) {
  if (base === undefined) return host.parseURL(`${reference}`);
  const text = `${reference}`, from = host.parseURL(`${base}`);
  return from && host.parseURL(text, from);
}

/** @param {unknown} reference */
function invalid(reference) {
  return Object.assign(new TypeError(`${JSON.stringify(`${reference}`)} is no URL: scheme://host/path expected`), { code: "ERR_INVALID_URL" });
}

export class URL {
  #url;
  /** @type {URLSearchParams | undefined} */
  #parameters;

  /**
   * @param {string | URL} reference
   * @param {string | URL} [base]
   */
  constructor(reference, base) {
    const url = parsed(reference, base);
    if (!url) throw invalid(reference);
    this.#url = url;
  }

  /** @type {(reference: string | URL, base?: string | URL) => boolean} */
  static canParse(reference, base) {
    expectArguments(arguments, 1);
    return parsed(reference, base) !== undefined;
  }

  /** @type {(reference: string | URL, base?: string | URL) => URL | null} */
  static parse(reference, base) {
    expectArguments(arguments, 1);
    return parsed(reference, base) ? new URL(reference, base) : null;
  }

  get href() { return host.urlPart(this.#url, HREF); }

  set href(value) {
    this.#url = new URL(value).#url;
    if (this.#parameters) follow(this.#parameters, this.#url);
  }

  get search() { return host.urlPart(this.#url, SEARCH); }

  set search(value) {
    host.setURLPart(this.#url, SEARCH, `${value}`);
    if (this.#parameters) follow(this.#parameters, this.#url);
  }

  get searchParams() { return (this.#parameters ??= follow(new URLSearchParams(), this.#url)); }
  get origin() { return host.urlPart(this.#url, ORIGIN); }
  get protocol() { return host.urlPart(this.#url, PROTOCOL); }
  set protocol(value) { host.setURLPart(this.#url, PROTOCOL, `${value}`); }
  get username() { return host.urlPart(this.#url, USERNAME); }
  set username(value) { host.setURLPart(this.#url, USERNAME, `${value}`); }
  get password() { return host.urlPart(this.#url, PASSWORD); }
  set password(value) { host.setURLPart(this.#url, PASSWORD, `${value}`); }
  get host() { return host.urlPart(this.#url, HOST); }
  set host(value) { host.setURLPart(this.#url, HOST, `${value}`); }
  get hostname() { return host.urlPart(this.#url, HOSTNAME); }
  set hostname(value) { host.setURLPart(this.#url, HOSTNAME, `${value}`); }
  get port() { return host.urlPart(this.#url, PORT); }
  set port(value) { host.setURLPart(this.#url, PORT, `${value}`); }
  get pathname() { return host.urlPart(this.#url, PATHNAME); }
  set pathname(value) { host.setURLPart(this.#url, PATHNAME, `${value}`); }
  get hash() { return host.urlPart(this.#url, HASH); }
  set hash(value) { host.setURLPart(this.#url, HASH, `${value}`); }
  toString() { return host.urlPart(this.#url, HREF); }
  toJSON() { return host.urlPart(this.#url, HREF); }
  get [Symbol.toStringTag]() { return "URL"; }
}

// The members of the standard's classes are enumerable, and libraries copy a URL with for…in.
for (const { prototype } of [URL, URLSearchParams]) {
  for (const name of Object.getOwnPropertyNames(prototype)) Object.defineProperty(prototype, name, { enumerable: name !== "constructor" });
}
