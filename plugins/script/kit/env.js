// A Worker's env. A check against a secret that is undefined may admit anybody, so the read of a name that env lacks
// fails, unless the operator has set it to null, or the project lists its secrets and shows that the name is none (env.go).
import { about, host } from "./host.js";

const { listed, process: hasProcess, names: written } = /** @type {import("./host.js").Env} */ (about.env);
const names = new Set(written);

/** The language looks for these in any object. */
const PROBES = ["then", "toJSON"];
const WARN = 3, MOST_WARNINGS = 32;

/** @type {Set<string>} */
const warned = new Set();

/** @param {string} line */
function warnOnce(line) {
  if (warned.size < MOST_WARNINGS && !warned.has(line)) host.log(WARN, line);
  if (warned.size < MOST_WARNINGS) warned.add(line);
}

/** @param {string} name */
const remedy = (name) => `if it is a secret, add "${name}" to secrets.required in Wrangler's file, so that the node takes it from its environment, ` +
  `or set config: {${name}: "\${env.${name}}"}; if it may be undefined, set config: {${name}: null}` + (listed ? "" : ", or list only the secrets in secrets.required");

/**
 * Returns env, and gives the script the other ways to it.
 * @param {Record<string, unknown>} given the config and the bindings
 * @param {(error: Error) => never} fail throws, and fails the request or the start even if the script catches that
 * @param {(promise: unknown) => void} waitUntil
 */
export function provide(given, fail, waitUntil) {
  // A script that got null would find it equal to a header that is absent.
  const waived = new Set(Object.keys(given).filter((name) => given[name] === null));
  for (const name of waived) delete given[name];

  /** @param {string | symbol} name */
  const isLacking = (name) => typeof name === "string" && !waived.has(name) && !Object.hasOwn(given, name) && !(name in Object.prototype) && !PROBES.includes(name);

  /** @param {string | symbol} wanted */
  function judge(wanted) {
    if (!isLacking(wanted)) return;
    const name = String(wanted).slice(0, 80);
    if (!listed || names.has(name)) fail(new ReferenceError(`env.${name} was not given to the script, so a check against it could admit anybody; ${remedy(name)}`));
    warnOnce(`env.${name} is undefined, since neither vars nor secrets.required has it`);
  }

  /** Nothing shows what a script reads from a copy, so any of its names may be meant. */
  function judgeCopy() {
    const lacking = [...names].filter((name) => isLacking(name) && !(name in globalThis || name in Math || name in Number)).slice(0, 8);
    if (lacking.length === 0) return;
    const why = `the script copies or lists env, which lacks ${lacking.join(", ")}; ${remedy(lacking[0])}`;
    if (listed) warnOnce(why);
    else fail(new ReferenceError(why));
  }

  // A name that env has never gets to its prototype, so reading it runs none of this code.
  Object.setPrototypeOf(given, new Proxy({}, {
    get: (empty, name, env) => (judge(name), Reflect.get(empty, name, env)),
    has: (empty, name) => (judge(name), name in empty),
  }));

  /** @type {ProxyHandler<Record<string, unknown>>} */
  const traps = {
    ownKeys: () => (judgeCopy(), Reflect.ownKeys(given)),
    getOwnPropertyDescriptor: (_, name) => (judge(name), Reflect.getOwnPropertyDescriptor(given, name)),
    getPrototypeOf: () => Object.prototype,
    set: (_, name, value) => Reflect.defineProperty(given, name, { value, writable: true, enumerable: true, configurable: true }),
  };
  const env = new Proxy(given, traps);

  // As on Cloudflare, its values are texts, and it has no bindings.
  const isBinding = (/** @type {string | symbol} */ name) => about.bindings.includes(String(name));
  const asText = (/** @type {unknown} */ value) => (["string", "undefined", "function"].includes(typeof value) ? value : JSON.stringify(value));
  const process = {
    env: new Proxy(given, {
      ...traps,
      get: (_, name) => (isBinding(name) ? undefined : asText(Reflect.get(given, name))),
      ownKeys: () => Reflect.ownKeys(env).filter((name) => !isBinding(name)),
    }),
    argv: [],
    versions: {},
    nextTick: (/** @type {(...values: unknown[]) => void} */ run, /** @type {unknown[]} */ ...values) => queueMicrotask(() => run(...values)),
  };

  Reflect.set(globalThis, Symbol.for("edgecache"), { env, process, waitUntil });
  if (hasProcess) Reflect.set(globalThis, "process", process);
  if (about.classic) asGlobals(given, judge);
  return env;
}

/**
 * A classic script has no argument for its env, and `typeof` would hide that a name is missing.
 * @type {(given: Record<string, unknown>, judge: (name: string) => void) => void}
 */
function asGlobals(given, judge) {
  Object.assign(globalThis, given);
  for (const name of names) {
    const set = (/** @type {unknown} */ value) => Object.defineProperty(globalThis, name, { value, writable: true, configurable: true });
    if (!(name in globalThis)) Object.defineProperty(globalThis, name, { get: () => judge(name), set, configurable: true });
  }
}
