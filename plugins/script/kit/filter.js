// Asks the script about a request, and turns its answer into a verdict of the ABI.
import "./globals.js";
import { about, host } from "./host.js";
import { brief, exported, load, notice, report, settle } from "./script.js";

const PASS = 0, EDIT = 4, DENY = 5, ERROR = 255;
const CACHEABLE = 1 << 8;
const TOO_LONG = 16;
const MAX_REASON = 1024, MAX_WEIGHT = 42949672, MAX_PRIORITY = 65535;
const WARN = 3;

const outBytes = new Uint8Array(host.out);

/** @type {Filter} */
let decide;
/** @type {Rewrite} */
let change;
let flags = 0;

export function start() {
  host.keepLists(about.listMemory ?? 0);
  return load((exports) => {
    if (about.rewrites) change = exported(exports, "rewrite", "document, request, service");
    else if (exports.rewrite) throw new TypeError("it exports rewrite, so may: [rewrite] is expected in its manifest");
    decide = about.rewrites && !exports.filter ? (all) => all : exported(exports, "filter", "instances, request, service");
    flags = exports.cacheable === true ? CACHEABLE : 0;
  }, ["filter", "rewrite", "cacheable"]);
}

/** @type {(action: number, a32?: number, a16?: number) => number} */
const verdict = (action, a32 = 0, a16 = 0) => action + flags + a16 * 2 ** 16 + a32 * 2 ** 32;

/** @param {unknown} error */
function failure(error) {
  host.runJobs(); // or they would run, and fail, in the next request
  report(error);
  return ERROR;
}

/** @param {number} frameFlags */
export function filter(frameFlags) {
  try {
    if (frameFlags & TOO_LONG) throw new RangeError("a header or parameter of the request is too long for a filter");
    const answer = settle(decide(host.instances(), request(), service()));
    const chosen = Array.isArray(answer) ? (host.choose(answer) ?? host.choose(originalsOf(answer))) : undefined;
    if (chosen !== undefined) return chosen + flags;
    if (answer?.deny !== undefined) return deny(answer);
    throw new TypeError(`filter returned ${brief(answer)}; the instances to keep, or {deny: STATUS, reason}, expected`);
  } catch (error) {
    return failure(error);
  }
}

export function rewrite() {
  try {
    const document = host.document();
    const answer = settle(change(document, request(), service()));
    if (typeof answer !== "string") throw new TypeError(`rewrite returned ${brief(answer)}; the text of the document expected`);
    if (answer === document) return verdict(PASS);
    host.replace(answer.toWellFormed());
    return verdict(EDIT, 1);
  } catch (error) {
    return failure(error);
  }
}

/**
 * Returns a prototype that throws for each property. Without it, a header that the manifest
 * lacks would look as if no client ever sent it.
 * @param {(name: string) => string} advice
 */
function refusing(advice) {
  return new Proxy({}, {
    get(plain, name) {
      const probed = typeof name === "symbol" || name === "toJSON" || name === "then";
      if (probed || name in plain) return Reflect.get(plain, name);
      throw new ReferenceError(advice(name));
    },
  });
}

/** @type {(name: string, need: string) => string} */
const undeclared = (name, need) => `${name} is not passed: needs: {${need}} in the script's manifest expected`;

/** @type {Record<string, string>} */
const attributes = { zone: "client.zone", ip: "client.ip", token: "client.token" };

const ofHeaders = refusing((name) => {
  if (name === "get") return 'headers are a plain object: request.headers["name"] expected';
  return about.headers.includes(name.toLowerCase())
    ? `the names of headers are in lower case: ${name.toLowerCase()} expected`
    : undeclared(`the header ${name}`, `headers: [${name.toLowerCase()}]`);
});
const ofQuery = refusing((name) => undeclared(`the parameter ${name}`, `query: [${name}]`));
const ofRequest = refusing((name) =>
  attributes[name] ? undeclared(`request.${name}`, `attrs: [${attributes[name]}]`) : `a request has no ${name}: headers, query, zone, ip or token expected`,
);
const ofService = refusing((name) => undeclared(`service.${name}`, `record: [${name}]`));

// The API shows these fields of an instance, and a frame lacks them. They must not look as if no instance had them.
for (const field of ["protocol", "url", "endpoints"]) {
  Object.defineProperty(host.instancePrototype, field, {
    get() { throw new ReferenceError(`instance.${field} is not passed to filters; choose by port, tls, tags or metadata`); },
  });
}

// Instances have a priority of their own if the manifest has the ABI for it. An earlier release would ignore a new one.
const ABI_OF_PRIORITIES = `abi: "1.7" in the script's manifest expected`;
const refusePriority = () => { throw new ReferenceError(`instance.priority is not passed: ${ABI_OF_PRIORITIES}`); };
if (!about.priorities) Object.defineProperty(host.instancePrototype, "priority", { get: refusePriority, set: refusePriority });

const requestNames = ["headers", "query", ...about.attrs.map((attribute) => attribute.replace("client.", ""))];
const serviceNames = ["name", ...about.record];
const firstParameter = about.headers.length, firstAttribute = firstParameter + about.query.length, firstValue = firstAttribute + about.attrs.length;

/** @returns {FilterRequest} */
function request() {
  const headers = host.withSlots(ofHeaders, about.headers, 0), query = host.withSlots(ofQuery, about.query, firstParameter);
  return host.withSlots(ofRequest, requestNames, firstAttribute, headers, query);
}

const readsTags = about.record.includes("tags");

/** @returns {FilterService} */
function service() {
  const values = host.withSlots(ofService, serviceNames, firstValue, host.name());
  if (readsTags) values.tags = values.tags?.split("\n") ?? [];
  return values;
}

/**
 * Returns the instances for which copies such as {...instance, weight} stand.
 * @param {any[]} chosen
 */
function originalsOf(chosen) {
  const instances = host.instances(), byID = new Map();
  for (let at = 0; at < instances.length; at++) byID.set(instances[at].id, at);
  return Array.from(chosen, (one, index) => {
    const at = byID.get(one?.id);
    if (at === undefined) throw new TypeError(`filter returned ${brief(one)} at index ${index}; each of the given instances is expected at most once`);
    byID.delete(one.id);
    if (one !== instances[at]) takeChanges(at, instances[at], one);
    return instances[at];
  });
}

let warnedOfPriorities = false, sawCopy = false;

/**
 * Passes on the weight and the priority of a copy, and refuses any other change.
 * @param {number} at where the instance stands in the frame
 * @param {Instance} instance
 * @param {any} copy
 */
function takeChanges(at, instance, copy) {
  for (const [field, value] of Object.entries(instance)) {
    if (!(field in copy) || copy[field] === value) continue;
    if (field === "weight") host.setWeight(at, hundredthsOf(copy));
    else if (field === "priority") host.setPriority(at, priorityOf(copy));
    else if (JSON.stringify(copy[field]) !== JSON.stringify(value)) {
      throw new TypeError(`filter changed the ${field} of the instance ${instance.id}; only weight and priority can be changed`);
    }
  }
  if (!sawCopy) noticeAdded(instance, copy); // the others are made by the same code
  sawCopy = true;
  if (!about.priorities && !warnedOfPriorities && Object.hasOwn(copy, "priority")) {
    warnedOfPriorities = true;
    host.log(WARN, `filter returned an instance with a priority, which clients do not get: ${ABI_OF_PRIORITIES} for that`);
  }
}

/** @type {(instance: Instance, copy: object) => void} */
function noticeAdded(instance, copy) {
  for (const field of Object.keys(copy)) {
    if (!(field in instance)) notice(`the node ignores the field ${field} of an instance; only weight and priority can be changed`);
  }
}

/**
 * Rounds as for the records of registries, so that a small weight still takes traffic.
 * @param {Instance} instance
 */
function hundredthsOf({ id, weight }) {
  if (typeof weight !== "number" || !(weight >= 0 && weight <= MAX_WEIGHT)) {
    throw new RangeError(`filter gave the instance ${id} the weight ${brief(weight)}; a number from 0 to ${MAX_WEIGHT} expected`);
  }
  return weight > 0 ? Math.max(Math.round(weight * 100), 1) : 0;
}

/** @param {Instance} instance */
function priorityOf({ id, priority }) {
  if (!Number.isInteger(priority) || priority < 0 || priority > MAX_PRIORITY) {
    throw new RangeError(`filter gave the instance ${id} the priority ${brief(priority)}; a whole number from 0 to ${MAX_PRIORITY} expected`);
  }
  return priority;
}

/** @param {Denial} denial */
function deny({ deny: status, reason = "", ...others }) {
  for (const field in others) notice(`the node ignores the field ${field} of a refusal; deny and reason expected`);
  if (!Number.isInteger(status) || status < 400 || status > 599) throw new RangeError(`filter returned {deny: ${brief(status)}}; a status from 400 to 599 expected`);
  const text = host.encode(String(reason)).subarray(0, MAX_REASON);
  outBytes.set(text);
  return verdict(DENY, text.length, status);
}
