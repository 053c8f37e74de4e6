// Headers. Those of a handler's client and responses stay in the host, which notes each one that is read.
import { host } from "./host.js";
import { checkOwner } from "./loop.js";

/**
 * @typedef {object} Base a message in the host
 * @property {import("./loop.js").Call} call
 * @property {number} handle
 * @property {Headers} [original] only of the client's request: the headers of which all others are copies
 * @property {Headers} [unsent] the copy of those that was changed last, until the script sends or lists it
 */

export const TOKEN = /^[\w!#$%&'*+.^`|~-]+$/;

const MOST_KNOWN = 256, LONGEST_KNOWN = 64;

/** @type {Map<unknown, string>} the first valid names in lower case, since a regular expression takes microseconds */
const known = new Map();

/** @param {unknown} name */
function checkedName(name) {
  const key = known.get(name);
  if (key !== undefined) return key;
  const text = `${name}`;
  if (!TOKEN.test(text)) throw new TypeError(`${JSON.stringify(text)} is not the name of a header`);
  if (known.size < MOST_KNOWN && text.length <= LONGEST_KNOWN) known.set(text, text.toLowerCase());
  return text.toLowerCase();
}

/** @type {(name: string, value: unknown) => string} */
function checkedValue(name, value) {
  if (host.isPlainValue(value)) return value;
  let text = `${value}`;
  if (text.trim() !== text) text = text.replace(/^[ \t\r\n]+|[ \t\r\n]+$/g, "");
  if (text.includes("\n") || text.includes("\r") || text.includes("\0")) throw new TypeError(`the value of the header ${name} has a line break or a zero`);
  return text;
}

/** @type {(name: string, lines: string[]) => string} */
const joined = (name, lines) => (lines.length === 1 ? lines[0] : lines.join(name === "cookie" ? "; " : ", "));

/** @this {Map<string, string[]>} @param {string[]} lines @param {string} name */
function copyLines(lines, name) { this.set(name, lines); }

/** @param {string} text lines `Name: value` */
function parse(text) {
  /** @type {Map<string, string[]>} */
  const all = new Map();
  for (let lines = text.split("\n"), i = 0; i < lines.length; i++) {
    const line = lines[i], colon = line.indexOf(":");
    if (colon <= 0) continue;
    const name = line.slice(0, colon).toLowerCase(), value = line.slice(colon + 2);
    if (all.has(name)) all.get(name)?.push(value);
    else all.set(name, [value]);
  }
  return all;
}

/**
 * Returns what `linesOf(new Headers(record))` would, with a Content-Type unless it has one.
 * Returns undefined if that needs the care of Headers.
 * @type {(record: any, type: string | undefined) => string | undefined}
 */
export function linesOfRecord(record, type) {
  if (record?.constructor !== Object || record[Symbol.iterator]) return undefined;
  let lines = "";
  for (let names = Object.keys(record), i = 0; i < names.length; i++) {
    const start = checkedName(names[i]) + ": ", value = record[names[i]], mayRepeat = i > 0 && lines.includes(start);
    if (mayRepeat || !host.isPlainValue(value)) return undefined;
    if (start === "content-type: ") type = undefined;
    lines += start + value + "\n";
  }
  return type ? `${lines}content-type: ${type}\n` : lines;
}

/** @type {(source: Base | string) => Headers} returns the headers of a message in the host, or of lines `Name: value` */
export let headersOf;

/** @type {(headers: Headers) => string} returns the lines for a head of the ABI, and reads nothing */
export let linesOf;

/**
 * Returns the changes to the client's headers, and those to a copy that has gone nowhere. It reads nothing.
 * @type {(headers: Headers) => {made: Map<string, string[]>, lost: Map<string, string[]>}}
 */
export let editsIn;

/** @type {((name: string) => void) | undefined} */
let onAbsent;

/** @param {(name: string) => void} judge hears of each header that `get` misses among the client's, and may throw */
export const whenAbsent = (judge) => void (onAbsent = judge);

/** The handle of a handler's client. */
export const CLIENT = 1;

export class Headers {
  /** @type {Base | undefined} */
  #base;
  /** @type {Map<string, string[]> | undefined} they replace those of the base; a name without lines is deleted */
  #own;
  /** @type {[string, string][] | undefined} for iterators, until the next change */
  #sorted;

  static {
    headersOf = (source) => {
      const headers = new Headers();
      if (typeof source === "string") headers.#own = parse(source);
      else headers.#base = source;
      if (headers.#base?.handle === CLIENT) headers.#base.original = headers;
      return headers;
    };
    editsIn = (headers) => ({ made: new Map(headers.#own), lost: new Map(headers.#base?.unsent && headers.#base.unsent.#own) });
    linesOf = (headers) => {
      const base = headers.#base;
      checkOwner(base?.call);
      if (base?.unsent === headers) base.unsent = undefined;
      let first = base ? `:headers: ${base.handle}\n` : "", rest = "";
      headers.#own?.forEach((lines, name) => {
        if (base && lines.length === 0) first += `:drop: ${name}\n`;
        for (let i = 0; i < lines.length; i++) rest += `${name}: ${lines[i]}\n`;
      });
      return first + rest;
    };
  }

  /** @param {any} [source] */
  constructor(source) {
    if (source === undefined) return;
    if (Object(source) !== source) throw new TypeError("headers: an object, or a list of names and values, expected");
    if (#own in source) {
      this.#base = source.#base;
      if (this.#base && this.#base.unsent === source) this.#base.unsent = this;
      source.#own?.forEach(copyLines, (this.#own = new Map()));
    } else if (source[Symbol.iterator] === undefined) {
      for (let names = Object.keys(source), i = 0; i < names.length; i++) this.append(names[i], source[names[i]]);
    } else {
      for (const pair of source) {
        const parts = typeof pair === "object" ? [...pair] : [];
        if (parts.length !== 2) throw new TypeError("headers: each entry of a list has a name and a value");
        this.append(parts[0], parts[1]);
      }
    }
  }

  /** @type {(name: string) => string[]} */
  #lines(name) {
    const own = this.#own?.get(name), base = this.#base;
    if (own || !base) return own ?? [];
    checkOwner(base.call);
    return host.httpHeader(base.handle, name)?.split("\n") ?? [];
  }

  /** @type {(name: string, lines: string[]) => void} */
  #put(name, lines) {
    (this.#own ??= new Map()).set(name, lines);
    this.#sorted = undefined;
    if (this.#base?.original && this.#base.original !== this) this.#base.unsent = this;
  }

  /** @returns {[string, string][]} */
  #pairs() {
    const all = this.#base ? parse(host.httpHeader(this.#base.handle, "") ?? "") : this.#own;
    if (!all) return [];
    if (this.#base?.unsent === this) this.#base.unsent = undefined;
    if (this.#base) this.#own?.forEach(copyLines, all);
    /** @type {[string, string][]} */
    const pairs = [];
    for (let names = [...all.keys()].sort(), i = 0; i < names.length; i++) {
      const name = names[i], lines = /** @type {string[]} */ (all.get(name));
      if (name === "set-cookie") for (const line of lines) pairs.push([name, line]);
      else if (lines.length > 0) pairs.push([name, joined(name, lines)]);
    }
    return pairs;
  }

  /** @type {(name: string, value: unknown) => void} */
  append(name, value) {
    if (arguments.length < 2) throw new TypeError("append needs a name and a value");
    const key = checkedName(name), text = checkedValue(key, value), lines = this.#lines(key);
    if (lines.length === 0) this.#put(key, [text]);
    else this.#put(key, key === "set-cookie" ? [...lines, text] : [joined(key, [...lines, text])]);
  }

  /** @type {(name: string, value: unknown) => void} */
  set(name, value) {
    if (arguments.length < 2) throw new TypeError("set needs a name and a value");
    const key = checkedName(name);
    this.#put(key, [checkedValue(key, value)]);
  }

  /** @param {string} name */
  get(name) {
    const key = checkedName(name), lines = this.#lines(key);
    if (lines.length > 0) return joined(key, lines);
    if (onAbsent && this.#base?.handle === CLIENT) onAbsent(key);
    return null;
  }

  /** @type {(visit: (value: string, name: string, headers: Headers) => void, self?: unknown) => void} */
  forEach(visit, self) {
    for (const [name, value] of this) visit.call(self, value, name, this);
  }

  /** As in the standard, it sees changes that are made meanwhile. */
  *entries() {
    checkOwner(this.#base?.call);
    for (let i = 0; i < (this.#sorted ??= this.#pairs()).length; i++) yield [this.#sorted[i][0], this.#sorted[i][1]];
  }

  /** @param {string} name */
  delete(name) { this.#put(checkedName(name), []); }
  /** @param {string} name */
  has(name) { return this.#lines(checkedName(name)).length > 0; }
  getSetCookie() { return [...this.#lines("set-cookie")]; }
  keys() { return this.entries().map(([name]) => name); }
  values() { return this.entries().map(([, value]) => value); }
  [Symbol.iterator]() { return this.entries(); }
  toJSON() { return Object.fromEntries(this); }
  get [Symbol.toStringTag]() { return "Headers"; }
}
