// Runs the script's code, and puts what it throws into words.
import { about, Code, host } from "./host.js";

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
 */
export function load(accept) {
  try {
    const [exports, done] = host.load(about.file);
    settle(done);
    accept(exports);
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
  if (typeof exports[name] !== "function") throw new TypeError(`export function ${name}(${parameters}) expected`);
  return exports[name];
}

/**
 * Tells the host what was thrown, and where in the script.
 * @param {unknown} thrown
 */
export function report(thrown) {
  host.rejections.length = 0; // they belong to the call that has failed
  if (!(thrown instanceof Error)) {
    host.error(`${about.file}: it has thrown ${brief(thrown)}; only an Error tells its line`);
    return;
  }
  const { cause, message } = thrown;
  const place = placeOf(thrown) ?? (cause instanceof Error ? placeOf(cause) : undefined);
  const because = cause === undefined ? "" : `: ${cause instanceof Error ? cause.message : brief(cause)}`;
  host.error(`${place ?? about.file}: ${thrown}${because}${hintFor(message)}`);
}

/** @param {string} message */
function hintFor(message) {
  if (/^(module|exports|require) is not defined/.test(message)) return "; a script is an ES module, with `export function`";
  if (message === "secret is not defined") return "; write ${secret.NAME} in plain quotes, not in backticks";
  return "";
}

/**
 * Returns the innermost place of a stack that is in the script, as file:line:column.
 * @param {Error} error
 */
function placeOf({ stack }) {
  for (const frame of String(stack).split("\n")) {
    const [, file, position] = /^ +at (?:.*? \()?(.*)(:\d+:\d+)\)?$/.exec(frame) ?? [];
    if (file === about.file) return file + position;
  }
  return undefined;
}

/**
 * Returns a value as console.log shows it.
 * @param {unknown} value
 * @returns {string}
 */
export function show(value) {
  if (value instanceof Error) return `${placeOf(value) ?? about.file}: ${value}`;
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
