// What a guard returns to let a request go on.
import { Headers, linesOf } from "./headers.js";

/** @type {(value: any, sawURL: boolean | undefined) => string | undefined} returns the head for the host, and undefined for anything but a Verdict */
export let headOf;

export class Verdict {
  #lines;

  static {
    headOf = (value, sawURL) => (Object(value) === value && #lines in value ? `admit\n${sawURL ? "" : ":urls: all\n"}${value.#lines}` : undefined);
  }

  /** @param {any} [options] */
  constructor(options = {}) {
    if (!isPlain(options)) throw new TypeError("admit: an object such as { until, headers } expected");
    const { until, headers = {}, ...rest } = options, [unknown] = Object.keys(rest);
    if (unknown) throw new TypeError(`admit: there is no option ${unknown}; until or headers expected`);
    this.#lines = ("until" in options ? lineOfEnd(until) : "") + linesOfChanges(headers);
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

/** @param {any} changes */
function linesOfChanges(changes) {
  if (!isPlain(changes)) throw new TypeError('admit: headers: an object such as { authorization: null, "x-user": name } expected');
  const set = new Headers();
  let drops = "";
  for (const [name, value] of Object.entries(changes)) {
    if (value === null || value === undefined) {
      set.delete(name); // it checks the name
      drops += `:drop: ${name}\n`;
    } else {
      set.set(name, value);
    }
  }
  return drops + linesOf(set);
}
