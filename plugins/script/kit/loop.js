// The event loop. Calls that wait share the engine, and take turns. The engine remembers which call
// has awaited a promise, so a call's code runs only in its own turn, whoever settles the promise.
import { Code, host } from "./host.js";

/** A call that waits only for other calls checks this often whether they still can settle its promise. */
const RECHECK_MS = 100;

/** What a call that has ended may still try, before its code is left waiting. A loop of retries would never end. */
const MOST_REFUSALS = 16;

/**
 * @typedef {object} Wait What a call waits for at a handle.
 * @property {() => void} onEvent
 * @property {(reason: unknown) => void} reject
 *
 * @typedef {Wait & {method: string, send: () => void}} Unsent
 * @typedef {{due: number, every: number, run: () => void}} Timer
 */

/**
 * The call whose turn it is. There is none at the top level, and for code that a call has left behind.
 * @type {Call | undefined}
 */
export let current;

/** @type {Map<number, Call>} the calls that other code may meet, which are those that have waited or have let it run */
export const calls = new Map();
let lastOwner = 0, refusals = 0;

export class Call {
  static { this.prototype.setDefaults(); }

  /** Runs once, for the prototype. A field would cost each object as much as a function call, and most calls need none of these. */
  setDefaults() {
    /** @type {number} the host's, once the call is in `calls` */
    this.id = 0;
    /** @type {"" | "returned" | "thrown"} */
    this.state = "";
    /** @type {any} */
    this.result = undefined;
    /** @type {Map<number, Wait> | undefined} `waits`, once that has been used */
    this.waiting = undefined;
    /** @type {Unsent[] | undefined} requests are sent once the script waits, so those that it has not awaited are still here at its end */
    this.unsent = undefined;
    /** @type {Unsent[] | undefined} requests that wait for others to end */
    this.queue = undefined;
    /** @type {Map<number, Timer> | undefined} */
    this.timers = undefined;
    /** @type {Map<unknown, unknown> | undefined} rejected promises that nothing awaits, with their reasons */
    this.unhandled = undefined;
    /** @type {boolean} the result depends on more than the call's request and responses */
    this.volatile = false;
    /** @type {boolean} */
    this.woken = false;
    /** @type {(() => void)[] | undefined} */
    this.cleanUps = undefined;
    /** @type {Set<() => boolean> | undefined} they run when the call has nothing to do but wait, and say whether they have changed that */
    this.beforeWait = undefined;
    /** @type {number} how many requests may be under way */
    this.mostAtOnce = Infinity;
    /** @type {boolean} its requests, responses and bodies are useless to other calls */
    this.isPrivate = false;
  }

  constructor() {
    this.owner = lastOwner = (lastOwner % 0x7fffffff) + 1;
  }

  /** @returns {Map<number, Wait>} by handle */
  get waits() { return (this.waiting ??= new Map()); }

  /** Calls the script, and passes what it returns to `expect`. */
  start() {}
  /** @type {(result: any) => number} gives the host the result, and returns the call's code */
  succeed(_result) { return Code.INTERNAL; }
  /** @type {(error: unknown) => number} */
  fail(_error) { return Code.INTERNAL; }
  /** @type {(lender: any) => void} another call has settled a promise that this one awaits */
  borrow(_lender) {}
  /** @type {(reasons: Map<unknown, unknown>) => void} a check that was not awaited must not pass for one that has succeeded */
  overlook(reasons) { throw new Error("a promise was rejected, and nothing awaits it", { cause: reasons.values().next().value }); }
  /** The host has ended the call. */
  cancel() {}

  /** @param {() => void} cleanUp */
  atEnd(cleanUp) { (this.cleanUps ??= []).push(cleanUp); }

  /** @param {unknown} value the result, or a promise of it */
  expect(value) { host.watch(value, onReturned, onThrown); }

  /** @type {(state: "returned" | "thrown", result: unknown) => void} */
  settle(state, result) {
    this.state = state;
    this.result = result;
  }
}

// These run in the turn of the call that expects the result, or after its end, when there is no current call.
const onReturned = (/** @type {unknown} */ result) => current?.settle("returned", result);
const onThrown = (/** @type {unknown} */ error) => current?.settle("thrown", error);

/** Returns the call to which a new request, response or body is bound, if any. */
export const privateCall = () => (current?.isPrivate ? current : undefined);

/** @param {Call | undefined} call the one to which something is bound */
export function checkOwner(call) {
  if (call !== current && call) throw new TypeError("this Request, Response or body belongs to another client's request; fetch it again, since the cache keeps it, and keep none in a top-level variable");
}

/** Answers a fetch outside of a call. */
export function refuse() {
  if (lastOwner === 0) throw new Error("fetch works within a function that the node calls, and not at the top level");
  return ++refusals <= MOST_REFUSALS ? Promise.reject(ended()) : new Promise(() => {});
}

/** @type {() => Error} */
export const ended = () => new DOMException("the call that has made this request has ended", "AbortError");

/**
 * Starts a call. Returns its code, which may say that it waits.
 * @param {Call} call
 */
export const begin = (call) => turn(call, true);

/** @param {Call} call */
function register(call) {
  if (call.id === 0) calls.set((call.id = host.callID()), call);
}

export function resume() {
  const call = calls.get(host.callID());
  return call ? turn(call, false) : Code.CLOSED;
}

/** @type {(call: Call, first: boolean) => number} */
function turn(call, first) {
  const asked = host.asked();
  let code;
  current = call;
  if (!first) call.woken = false;
  host.enter(call.owner);
  try {
    if (first) call.start();
    const goesOn = first ? (advance(call), true) : takeEvents(call);
    if (host.asked() !== asked) call.volatile = true;
    code = goesOn ? conclude(call) : Code.CLOSED;
  } catch (error) {
    noteRejections(undefined);
    code = call.fail(error);
  }
  current = undefined;
  if (code === Code.WAITS) register(call);
  else end(call, code);
  return code;
}

/**
 * Returns false if the host has ended the call.
 * @param {Call} call
 */
function takeEvents(call) {
  let handle = host.nextEvent();
  if (handle < 0) return false;
  do {
    const wait = call.waits.get(handle);
    call.waits.delete(handle);
    wait?.onEvent();
    advance(call);
  } while (!call.state && handle > 0 && (handle = host.nextEvent()) > 0);
  if (call.timers) runTimers(call, call.timers);
  return true;
}

/** @type {(call: Call, timers: Map<number, Timer>) => void} */
function runTimers(call, timers) {
  const now = host.now();
  for (const [id, timer] of [...timers].filter(([, { due }]) => due <= now).sort(([, a], [, b]) => a.due - b.due)) {
    if (call.state || !timers.has(id)) continue;
    if (timer.every) timer.due = now + timer.every;
    else timers.delete(id);
    call.volatile = true;
    timer.run();
    advance(call);
  }
}

/**
 * Runs the call's code until it waits, and sends its requests.
 * @param {Call} call
 */
function advance(call) {
  do {
    while (host.runJobs() && serveOthers(call));
    if (host.rejections.length > 0) noteRejections(call);
  } while (!call.state && (send(call) || (call.beforeWait && hasLastWord(call, call.beforeWait))));
}

/** @type {(call: Call, hooks: Set<() => boolean>) => boolean} */
const hasLastWord = (call, hooks) => Boolean(call.waits.size || call.timers?.size) && hooks.values().some((hook) => hook());

/**
 * Returns whether a request has ended at once, so that there is more code to run.
 * @param {Call} call
 */
function send(call) {
  const { unsent, queue } = call, all = queue && unsent ? queue.concat(unsent) : (queue ?? unsent);
  if (!all) return false;
  const most = call.mostAtOnce, before = call.waiting?.size ?? 0;
  let sent = 0;
  call.unsent = undefined;
  while (sent < all.length && (call.waiting?.size ?? 0) < most) all[sent++].send();
  if (queue || sent < all.length) call.queue = sent < all.length ? all.slice(sent) : undefined;
  return (call.waiting?.size ?? 0) - before < sent;
}

/**
 * Wakes the calls whose promises a call has settled, and runs the code that calls have left behind.
 * Returns whether there was such code.
 * @param {Call} call
 */
function serveOthers(call) {
  const owners = new Set(host.readyOwners()), was = current;
  for (const other of calls.values()) {
    if (!owners.delete(other.owner) || other.woken) continue;
    other.woken = true;
    other.borrow(call);
    host.wake(other.id);
  }
  if (owners.size === 0) return false;
  if (was) register(was);
  noteRejections(was);
  current = undefined;
  for (const owner of owners) {
    host.enter(owner);
    runLeftovers();
  }
  host.enter(call.owner);
  current = was;
  return true;
}

/** Returns whether others have something ready. */
function runLeftovers() {
  for (refusals = 0; ; ) {
    try {
      const others = host.runJobs();
      if (host.rejections.length > 0) noteRejections(undefined);
      return others;
    } catch {
      // A microtask has thrown, and no call is left that could fail for it.
    }
  }
}

/** @param {Call | undefined} call the one whose code has run */
function noteRejections(call) {
  for (const [promise, reason, handled] of host.rejections.splice(0)) {
    if (!handled) call && (call.unhandled ??= new Map()).set(promise, reason);
    else if (!call?.unhandled?.delete(promise)) calls.forEach((other) => other.unhandled?.delete(promise));
  }
}

/** @param {Call} call */
function conclude(call) {
  if (call.state === "thrown") throw call.result;
  if (call.state === "") return wait(call);
  if (call.unhandled?.size) call.overlook(call.unhandled);
  return call.succeed(call.result);
}

/** @param {Call} call */
function wait(call) {
  if (call.timers?.size) {
    const due = call.timers.values().reduce((first, timer) => Math.min(first, timer.due), Infinity);
    host.wakeAfter(Math.max(Math.ceil(due - host.now()), 1));
  } else if (call.waits.size === 0) {
    const mayBeSettled = calls.values().some((other) => other.woken || other.waits.size > 0 || other.timers?.size);
    if (!mayBeSettled) throw new Error("a promise never settles: nothing is left that could resolve it");
    host.wakeAfter(RECHECK_MS);
  }
  return Code.WAITS;
}

/**
 * Forgets a call. Its requests are rejected, since other calls may await what follows from them.
 * @type {(call: Call, code: number) => void}
 */
function end(call, code) {
  if (call.id !== 0) calls.delete(call.id);
  const isTidy = !call.waiting?.size && !call.unsent?.length && !call.queue;
  if (code === Code.CLOSED) call.cancel();
  call.cleanUps?.forEach((cleanUp) => cleanUp());
  if (isTidy && code >= 0) return;
  for (const left of [...call.waits.values(), ...(call.unsent ?? []), ...(call.queue ?? [])]) left.reject(ended());
  while (runLeftovers() && serveOthers(call));
}
