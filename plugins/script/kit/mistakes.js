// Finds the mistakes of an adapter that JavaScript passes over in silence, or reports far from their cause.
import { about } from "./host.js";
import { brief, notice } from "./script.js";

/**
 * Has an object report each read of a property that it lacks. Other reads cost nothing.
 * @param {object} object
 * @param {(name: string | symbol) => void} onMiss
 */
function watchMisses(object, onMiss) {
  Object.setPrototypeOf(object, new Proxy({}, {
    get(plain, name, receiver) {
      if (!(name in plain)) onMiss(name);
      return Reflect.get(plain, name, receiver);
    },
  }));
}

/** @type {Set<string>} the settings that the script has read, and the configuration lacks */
const unset = new Set();
/** What the script has last read of a promise, since the last call has ended. */
let ofPromise = "";

watchMisses(config, (name) => {
  const isProbe = typeof name === "symbol" || name === "toJSON" || name === "then";
  if (!isProbe && unset.size < 8) unset.add(name);
});
watchMisses(Promise.prototype, (name) => {
  ofPromise = typeof name === "symbol" || name === "toJSON" ? "the script uses a promise as its value" : `the script reads .${name} of a promise`;
});

/** @param {string} name */
const lacks = (name) => `config.${name} is not set, and the configuration has ${Object.keys(config).join(", ") || "no config"}`;

/**
 * Returns the likely causes of a failure, each after a semicolon.
 * @param {boolean} mayBeOwn an unset setting may be the cause
 */
export function suspects(mayBeOwn) {
  const all = [...(ofPromise ? [`${ofPromise}: await expected`] : []), ...(mayBeOwn ? [...unset].map(lacks) : [])];
  ofPromise = "";
  return all.map((text) => `; ${text}`).join("");
}

/** Gives the notices of a call that has succeeded. A setting may be optional, unless the manifest rules it out. */
export function noticeSuspects() {
  if (ofPromise) notice(`${ofPromise}: await expected`);
  ofPromise = "";
  if (about.settings.length === 0) return;
  for (const name of unset) {
    if (!about.settings.includes(name)) notice(`the script reads config.${name}, and settings in its manifest has only ${about.settings.join(", ")}`);
  }
}

/**
 * Returns the beginning of a result for an error, without its data: a script may have returned the registry's answer, with secrets.
 * @param {unknown} result
 */
export function outline(result) {
  const mask = (/** @type {string} */ _, /** @type {unknown} */ part) => (["string", "number", "bigint"].includes(typeof part) ? "…" : part);
  try {
    return brief(JSON.parse(JSON.stringify(result, mask)));
  } catch {
    return typeof result; // undefined, a function, or an object that contains itself
  }
}

/** JSON has no such values, so the host cannot tell them from a field that was left out on purpose. */
const isLost = (/** @type {unknown} */ value) => value === undefined || typeof value === "function" || Number.isNaN(value);

/** The host accepts these, since its own answers have them. */
const ofAnswers = ["age_ms", "stale", "registry", "kind", "index", "revision"];

/**
 * Gives a notice for each field that has no value anywhere, as after a misspelt name. It costs
 * little, since it looks further only at what the first record and its first instance lack.
 * @param {any[]} records
 */
export function noticeFields(records) {
  const [record] = records, instance = record?.instances?.[0];
  if (typeof record !== "object" || !record) return;
  for (const [field, value] of Object.entries(record)) {
    if (ofAnswers.includes(field)) notice(`the node ignores the field ${field} of a record`);
    else if (isLost(value) && records.every((other) => isLost(other?.[field]))) notice(`${field} is ${nameOf(value)} in each record`);
  }
  if (typeof instance !== "object" || !instance) return;
  for (const [field, value] of Object.entries(instance)) {
    const hasValue = (/** @type {any} */ other) => Array.isArray(other?.instances) && other.instances.some((/** @type {any} */ one) => !isLost(one?.[field]));
    if (isLost(value) && field !== "port" && !records.some(hasValue)) notice(`${field} is ${nameOf(value)} in each instance`); // the host reports ports
  }
}

/** @param {unknown} lost */
const nameOf = (lost) => (typeof lost === "function" ? "a function" : String(lost));
