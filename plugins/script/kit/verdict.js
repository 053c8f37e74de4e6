// What a guard returns to let a request go on.
import { editsIn, Headers } from "./headers.js";

/** @type {(value: any, sawURL: boolean | undefined, headers: Headers | undefined) => string | undefined} returns the head for the host, and undefined for anything but a Verdict */
export let headOf;

export class Verdict {
  #end;
  #changes;

  static {
    headOf = (value, sawURL, headers) => {
      if (Object(value) !== value || !(#end in value)) return undefined;
      return `admit\n${sawURL ? "" : ":urls: all\n"}${value.#end}${linesOfChanges(headers, value.#changes)}`;
    };
  }

  /** @param {any} [options] */
  constructor(options = {}) {
    if (!isPlain(options)) throw new TypeError("admit: an object such as { until, headers } expected");
    const { until, headers = {}, ...rest } = options, [unknown] = Object.keys(rest);
    if (unknown) throw new TypeError(`admit: there is no option ${unknown}; until or headers expected`);
    this.#end = "until" in options ? lineOfEnd(until) : "";
    this.#changes = changesOf(headers);
  }

  // Middleware that copies a response would otherwise make an empty one with status 200.
  get body() { return refuse(); }
  get headers() { return refuse(); }
  get status() { return refuse(); }
  get [Symbol.toStringTag]() { return "Verdict"; }
}

function refuse() {
  throw new TypeError("the result of ctx.admit is no Response: return it as it is, and change responses in a further handler");
}

/** @param {unknown} value */
const isPlain = (value) => Object(value) === value && [Object.prototype, null].includes(Object.getPrototypeOf(value));

/** @param {unknown} until undefined is refused, since it may be the end that a token lacks */
function lineOfEnd(until) {
  const ms = until instanceof Date ? until.getTime() : until;
  if (typeof ms !== "number" || Number.isNaN(ms)) throw new TypeError("admit: until: a Date, or milliseconds since 1970, expected");
  return `:until: ${Math.min(Math.max(Math.floor(ms), 0), Number.MAX_SAFE_INTEGER)}\n`;
}

/** @type {(option: any) => Map<string, string[]>} a name without lines is removed */
function changesOf(option) {
  if (!isPlain(option)) throw new TypeError('admit: headers: an object such as { authorization: null, "x-user": name } expected');
  const changed = new Headers();
  for (const [name, value] of Object.entries(option)) {
    if (value === null || value === undefined) changed.delete(name);
    else changed.set(name, value);
  }
  if (changed.has("host")) throw new TypeError("admit: headers: a guard cannot change host; set it in the mirror's `headers`");
  return editsIn(changed).made;
}

/**
 * Returns the changes that the script has made to request.headers, and those of the verdict on top. Workers
 * edit a copy of the request, since their own is immutable. But no copy goes on, so that must not pass in silence.
 * @type {(headers: Headers | undefined, ofVerdict: Map<string, string[]>) => string}
 */
function linesOfChanges(headers, ofVerdict) {
  const { made, lost } = editsIn(headers ?? new Headers());
  ofVerdict.forEach((lines, name) => made.set(name, lines));
  for (const name of lost.keys()) {
    if (!made.has(name)) throw new TypeError(`admit: the header ${name} was changed only in a copy of the request; change request.headers itself, or use the option headers`);
  }
  let drops = "", set = "";
  made.forEach((lines, name) => {
    if (lines.length === 0) drops += `:drop: ${name}\n`;
    for (const line of lines) set += `${name}: ${line}\n`;
  });
  return drops + set;
}
