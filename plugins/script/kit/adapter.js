// Calls the script's lookup, list and poll, and gives the host their results.
import "./web.js";
import { RegistryCall, RegistryError } from "./fetch.js";
import { Code, host } from "./host.js";
import { begin } from "./loop.js";
import { noticeFields, noticeSuspects, outline, suspects } from "./mistakes.js";
import { brief, load, missing, notice, report } from "./script.js";

export { resume } from "./loop.js";

const Input = { NAME: 0, CURSOR: 3 };
const Output = { RECORD: 0, NAMES: 1, CURSOR: 2, PAUSE: 5, DELIBERATE: 6, STATUS: 7 };
const Op = { UPSERT: 0, DELETE: 1, CHANGED: 2, AGAIN: 3 };

/** The host waits no longer than the registry's `poll`. */
const LONGEST_WAIT = 2 ** 31 - 1;

/** @type {Record<string, any>} */
let script;

export function start() {
  return load((exports) => {
    if (typeof (exports.lookup ?? exports.poll) !== "function") throw missing(exports, "lookup(name) or poll(cursor)");
    script = exports;
  }, ["lookup", "list", "poll", "deliberate"]);
}

export function offers() {
  return (script.list ? 1 : 0) | (script.poll ? 2 : 0) | (script.lookup ? 0 : 8);
}

class AdapterCall extends RegistryCall {
  /**
   * @param {() => unknown} call calls the script
   * @param {(result: any) => number} use gets its result, and returns the call's code
   */
  constructor(call, use) {
    super();
    this.call = call;
    this.use = use;
  }

  start() { this.expect(collected(this.call())); }

  /** @param {unknown} result */
  succeed(result) {
    if (this.unsent?.length) throw new Error("it has returned before a request was sent: await fetch(…) expected, in for…of and not in forEach");
    this.checkStatuses(result);
    if (script.deliberate === true) host.output(Output.DELIBERATE, "");
    const code = this.use(result);
    noticeSuspects();
    return code;
  }

  /** @param {unknown} error */
  fail(error) {
    const said = error instanceof RegistryError ? error : undefined, trouble = said ? said.trouble(this.trouble) : this.trouble;
    const isOutage = trouble && trouble.code !== Code.DENIED && trouble.code !== Code.INVALID;
    // The error of a fetch names its URL, with which the host's words begin too.
    const [, origin, rest] = /^[A-Z]+ (\w+:\/\/[^/ ]+): (.*)/s.exec(trouble?.why ?? "") ?? [];
    const why = origin && error instanceof Error && `${error.message}`.includes(origin) ? rest : trouble?.why;
    report(error, (why ? `: ${why}` : "") + suspects(!isOutage && this.state !== "returned"));
    if (!trouble) return Code.INTERNAL;
    host.output(Output.STATUS, String(Math.min(trouble.status, 599))); // it need not be the call's last request, nor its own
    const ms = said?.retry_after_ms ?? millisecondsOf(trouble.retryAfter);
    if (ms > 0) host.output(Output.PAUSE, String(Math.min(Math.ceil(ms), Number.MAX_SAFE_INTEGER)));
    return trouble.code;
  }
}

/** @type {(call: () => unknown, use: (result: any) => number) => number} */
const run = (call, use) => begin(new AdapterCall(call, use));

/**
 * Returns a promise of the result, in which a generator or a Set has become an array.
 * @param {any} result
 */
async function collected(result) {
  const value = await result;
  const isSequence = typeof value === "object" && (value?.[Symbol.asyncIterator] ?? value?.[Symbol.iterator]);
  return isSequence && !Array.isArray(value) ? Array.fromAsync(value) : value;
}

/** @param {string | undefined} retryAfter seconds, or a date */
function millisecondsOf(retryAfter) {
  if (!retryAfter) return 0;
  return /^\d+$/.test(retryAfter) ? Number(retryAfter) * 1000 : Date.parse(retryAfter) - Date.now();
}

/**
 * @param {string} from the function that has returned the record
 * @param {any} record
 */
function encodeRecord(from, record) {
  if (typeof record !== "object" || Array.isArray(record)) throw new TypeError(`${from} returned ${outline(record)}; a record such as {instances: […]} expected`);
  if (record.instances?.[0] instanceof Promise) throw new TypeError(`${from} returned promises as instances; await Promise.all(…) expected`);
  return JSON.stringify(record);
}

export function lookup() {
  return run(() => script.lookup(host.input(Input.NAME)), (record) => {
    if (record === null) return Code.NOT_FOUND;
    if (record === undefined) throw new TypeError("lookup returned nothing; a record expected, or null if the registry has no such name");
    const text = encodeRecord("lookup", record);
    noticeFields([record]);
    return host.output(Output.RECORD, text);
  });
}

/**
 * The host leaves out an empty name, and reports it.
 * @param {unknown} name
 */
const nameOrEmpty = (name) => (typeof name === "string" ? name : "");

/**
 * Returns a record of a poll, or the reason why it cannot be encoded, which costs only its name.
 * @param {unknown} record
 */
function encodeOrExplain(record) {
  try {
    return encodeRecord("poll", record);
  } catch (error) {
    return `!${error}`;
  }
}

export function list() {
  return run(() => script.list(), (names) => {
    if (!Array.isArray(names)) throw new TypeError(`list returned ${outline(names)}; an array of names expected`);
    // A line feed would split a name. With another control character, the host leaves the name out.
    return host.output(Output.NAMES, names.map((name) => nameOrEmpty(name).replaceAll("\n", "\x1a") + "\n").join(""));
  });
}

export function poll() {
  return run(() => script.poll(host.input(Input.CURSOR) || undefined), (result) => {
    const { records = [], deleted = [], changed = [], complete, cursor, wait_ms = LONGEST_WAIT } = changesOf(result);
    if (Array.isArray(records)) noticeFields(records);
    if (Number.isNaN(Number(wait_ms))) notice(`wait_ms is ${brief(wait_ms)}, so the node does not wait; a number expected`);
    if (complete) host.emit(Op.AGAIN, "", "");
    for (const record of records) host.emit(Op.UPSERT, nameOrEmpty(record?.name), encodeOrExplain(record));
    for (const name of deleted) host.emit(Op.DELETE, nameOrEmpty(name), "");
    for (const name of changed) host.emit(Op.CHANGED, nameOrEmpty(name), "");
    if (cursor !== undefined) host.output(Output.CURSOR, String(cursor));
    return Math.min(Math.max(wait_ms, 0), LONGEST_WAIT);
  });
}

/**
 * Makes one record of the rows of an array that have the same name, as a node does with the list of any
 * registry. The host takes a second emit of a name for a change. It drops the instances that repeat.
 * @param {any[]} rows
 */
function united(rows) {
  /** @type {Map<unknown, any[]>} */
  const byName = new Map();
  for (const row of rows) {
    const isService = typeof row?.name === "string" && Array.isArray(row.instances) && !row.document && !row.versions;
    const key = isService ? row.name : Symbol();
    const earlier = byName.get(key);
    if (earlier) earlier.push(row);
    else byName.set(key, [row]);
  }
  return Array.from(byName.values(), (same) => {
    if (same.length === 1) return same[0];
    const earliestLast = [...same].reverse();
    return Object.assign({}, ...earliestLast, {
      instances: same.flatMap((row) => row.instances),
      tags: [...new Set(same.flatMap((row) => row.tags ?? []))],
      metadata: Object.assign({}, ...earliestLast.map((row) => row.metadata)),
    });
  });
}

/**
 * Checks what poll has returned. A misspelled key would look like a registry without services.
 * @param {any} result
 * @returns {Omit<Changes, "cursor"> & {cursor?: string | number}}
 */
function changesOf(result) {
  if (Array.isArray(result)) return { records: united(result), complete: true };
  const keys = ["records", "deleted", "changed", "complete", "cursor", "wait_ms"];
  if (typeof result !== "object" || !result || Object.keys(result).some((key) => !keys.includes(key))) {
    throw new TypeError(`poll returned ${outline(result)}; an array of all records, or {${keys.join(", ")}} with a cursor, expected`);
  }
  if ((result.cursor ?? "") === "") {
    throw new TypeError("poll returned no cursor; add one, or return only the array of all records, and let the registry's key poll set the pause");
  }
  for (const key of ["records", "deleted", "changed"]) {
    const value = result[key];
    if (value !== undefined && !value?.[Symbol.iterator]) throw new TypeError(`poll returned ${outline(value)} as ${key}; an array expected`);
    if (typeof value === "string") notice(`${key} is a string, whose letters the node takes for names; an array expected`);
  }
  return result;
}
