// Runs the script's code, and puts what it throws into words.
import { about, Code, host } from "./host.js";

/** The file in the frames of the script's functions. A classic script runs in an eval. */
export const FRAMES_FILE = about.classic ? "<input>" : about.file;

/**
 * Returns what a promise gives, and any other value as it is. Nothing runs between calls,
 * so a promise that waits for nothing within this call would wait for ever.
 * @param {any} value
 * @param {() => boolean} wait waits for the next event, or says that there is none
 * @returns {any}
 */
export function settle(value, wait = () => false) {
  if (!(value instanceof Promise)) {
    host.runJobs();
    throwUnhandled();
    return value;
  }
  /** @type {(() => any) | undefined} */
  let outcome;
  value.then(
    (result) => (outcome = () => result),
    (reason) => (outcome = () => { throw reason; }),
  );
  do host.runJobs();
  while (!outcome && wait());
  if (!outcome) throw new Error("a promise never settles: nothing is left that could resolve it");
  const result = outcome();
  throwUnhandled();
  return result;
}

/** A check that was not awaited must not pass for one that has succeeded. */
function throwUnhandled() {
  if (host.rejections.length === 0) return;
  const unhandled = new Map();
  for (const [promise, reason, handled] of host.rejections.splice(0)) {
    if (handled) unhandled.delete(promise);
    else unhandled.set(promise, reason);
  }
  for (const reason of unhandled.values()) throw new Error("a promise was rejected, and nothing awaits it", { cause: reason });
}

/**
 * Runs the script's top level, and has its exports checked. Returns the code of ec_init.
 * @param {(exports: Record<string, any>) => void} accept
 * @param {string[]} [used] the exports that this kind of plugin can have
 */
export function load(accept, used) {
  try {
    const [exports, done] = host.load(about.file, FRAMES_FILE);
    settle(done);
    accept(exports);
    for (const name of Object.keys(exports)) {
      if (used && !used.includes(name)) notice(`the node ignores the export ${name}; it uses ${used.join(", ")}`);
    }
    return Code.OK;
  } catch (error) {
    report(error);
    return Code.INVALID;
  }
}

/**
 * Returns a function that the script must export.
 * @param {Record<string, any>} exports
 * @param {string} name
 * @param {string} parameters
 * @returns {(...args: any[]) => any}
 */
export function exported(exports, name, parameters) {
  if (typeof exports[name] !== "function") throw missing(exports, `${name}(${parameters})`);
  return exports[name];
}

/** @type {(exports: object, signature: string) => Error} */
export const missing = (exports, signature) => new TypeError(`export function ${signature} expected; the script exports ${Object.keys(exports).join(", ") || "nothing"}`);

/**
 * Says what the node does not use of the script's output. The host keeps each notice once.
 * @param {string} text
 */
export const notice = (text) => host.log(5, text);

/**
 * Tells the host what was thrown, and where in the script.
 * @param {unknown} thrown
 * @param {string} [more] what else is known about its cause
 */
export function report(thrown, more = "") {
  host.rejections.length = 0; // they belong to the call that has failed
  if (!(thrown instanceof Error)) {
    host.error(`${about.file}: it has thrown ${brief(thrown)}; only an Error tells its line${more}`);
    return;
  }
  host.error(describe(thrown) + more);
}

const MOST_CALLERS = 8;

/**
 * Returns an error in one line: its place, its message, its cause, and the calls that have led there.
 * @param {Error} error
 */
function describe(error) {
  const { cause, message } = error, own = framesOf(error);
  const [first, ...callers] = own.length === 0 && cause instanceof Error ? framesOf(cause) : own;
  const because = cause === undefined ? "" : `: ${cause instanceof Error ? cause.message : brief(cause)}`;
  const stack = callers.slice(0, MOST_CALLERS).map(({ name, place }) => `; from ${name ? `${name} (${place})` : place}`).join("");
  return `${first?.place ?? about.file}: ${error}${because}${host.require("kit/hints.js").hintFor(`${message}`)}${stack}`;
}

/**
 * Returns the frames of a stack that are in the script, the innermost first. A place is file:line:column.
 * @param {Error} error
 */
function framesOf({ stack }) {
  return String(stack).split("\n").flatMap((frame) => {
    const [, name, file, position] = /^ +at (?:(.*?) \()?(.*)(:\d+:\d+)\)?$/.exec(frame) ?? [];
    return file === FRAMES_FILE ? [{ name: name?.startsWith("<") ? undefined : name, place: about.file + position }] : [];
  });
}

/**
 * Returns a value as console.log shows it.
 * @param {unknown} value
 * @returns {string}
 */
export function show(value) {
  if (value instanceof Error) return describe(value);
  if (typeof value !== "object" || value === null) return String(value);
  if (value instanceof RegExp) return String(value);
  if (value instanceof Promise) return "a Promise";
  try {
    return JSON.stringify(value, (_, part) => {
      if (part instanceof Map || part instanceof Set) return [...part];
      return typeof part === "bigint" ? String(part) : part;
    });
  } catch {
    return "an object that contains itself";
  }
}

/**
 * Returns the beginning of a value, for an error.
 * @param {unknown} value
 */
export function brief(value) {
  const text = typeof value === "string" ? JSON.stringify(value) : show(value);
  return text.length > 80 ? text.slice(0, 80) + "…" : text;
}
