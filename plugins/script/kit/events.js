// Events, and the signals that abort requests.
import { timers } from "./timers.js";
import { current } from "./loop.js";

/** @typedef {{listener: any, capture: boolean, once: boolean, removed: boolean}} Entry */

/** @type {WeakSet<Event>} events that no further listener gets */
const stopped = new WeakSet();

export class Event {
  /** @type {EventTarget | null} */
  target = null;
  /** @type {EventTarget | null} */
  currentTarget = null;
  defaultPrevented = false;

  /** @param {string} type @param {{bubbles?: boolean, cancelable?: boolean, composed?: boolean}} [options] */
  constructor(type, options) {
    if (type === undefined) throw new TypeError("an event needs a type");
    this.type = String(type);
    this.bubbles = Boolean(options?.bubbles);
    this.cancelable = Boolean(options?.cancelable);
    this.composed = Boolean(options?.composed);
  }

  get timeStamp() { throw new TypeError("an event has no timeStamp; use performance.now()"); }
  preventDefault() { this.defaultPrevented = this.cancelable; }
  stopPropagation() {}
  stopImmediatePropagation() { stopped.add(this); }
  get [Symbol.toStringTag]() { return "Event"; }
}

/** @type {(options: any) => boolean} */
const captures = (options) => Boolean(typeof options === "object" ? options?.capture : options);

export class EventTarget {
  /** @type {Map<string, Entry[]>} */
  #entries = new Map();

  /** @type {(type: string, listener: any, options?: any) => void} */
  addEventListener(type, listener, options) {
    if (listener === null || listener === undefined || options?.signal?.aborted) return;
    if (Object(listener) !== listener) throw new TypeError("a listener is a function, or an object with handleEvent");
    const entries = this.#entries.get(String(type)) ?? [], capture = captures(options);
    if (entries.some((entry) => entry.listener === listener && entry.capture === capture)) return;
    this.#entries.set(String(type), [...entries, { listener, capture, once: Boolean(options?.once), removed: false }]);
    options?.signal?.addEventListener("abort", () => this.removeEventListener(type, listener, capture));
  }

  /** @type {(type: string, listener: any, options?: any) => void} */
  removeEventListener(type, listener, options) {
    const entries = this.#entries.get(String(type)) ?? [];
    const gone = entries.find((entry) => entry.listener === listener && entry.capture === captures(options));
    if (!gone) return;
    gone.removed = true;
    this.#entries.set(String(type), entries.filter((entry) => entry !== gone));
  }

  /** @param {Event} event */
  dispatchEvent(event) {
    if (!(event instanceof Event)) throw new TypeError("an Event expected");
    event.target = event.currentTarget = this;
    for (const { listener, capture, once, removed } of this.#entries.get(event.type) ?? []) {
      if (removed || stopped.has(event)) continue;
      if (once) this.removeEventListener(event.type, listener, capture);
      try {
        if (typeof listener === "function") listener.call(this, event);
        else listener.handleEvent(event);
      } catch (error) {
        queueMicrotask(() => { throw error; }); // it fails the call, after the other listeners have run
      }
    }
    event.currentTarget = null;
    return !event.defaultPrevented;
  }

  get [Symbol.toStringTag]() { return "EventTarget"; }
}

const INTERNAL = Symbol();

/** @type {(signal: AbortSignal, reason: unknown) => void} */
let abort;

export class AbortSignal extends EventTarget {
  /** @type {unknown} it is never undefined once the signal is aborted */
  #reason;
  /** @type {((event: Event) => void) | null} */
  #onabort = null;
  #callOnabort = (/** @type {Event} */ event) => this.#onabort?.(event);

  static {
    abort = (signal, reason) => {
      if (signal.aborted) return;
      signal.#reason = reason === undefined ? new DOMException("This operation was aborted", "AbortError") : reason;
      signal.dispatchEvent(new Event("abort"));
    };
  }

  /** @param {symbol} key */
  constructor(key) {
    if (key !== INTERNAL) throw new TypeError("Illegal constructor: new AbortController().signal expected");
    super();
  }

  /** @param {unknown} [reason] */
  static abort(reason) {
    const signal = new AbortSignal(INTERNAL);
    abort(signal, reason);
    return signal;
  }

  /** @param {number} ms */
  static timeout(ms) {
    if (!(Number(ms) >= 0)) throw new RangeError("AbortSignal.timeout needs a number of milliseconds");
    const signal = new AbortSignal(INTERNAL);
    timers.setTimeout(() => abort(signal, new DOMException("The operation was aborted due to timeout", "TimeoutError")), Math.min(ms, 2 ** 31 - 1));
    return signal;
  }

  /** @param {Iterable<AbortSignal>} signals */
  static any(signals) {
    const any = new AbortSignal(INTERNAL), all = [...signals];
    if (!all.every((one) => one instanceof AbortSignal)) throw new TypeError("AbortSignal.any needs signals");
    for (const one of all) {
      if (one.aborted) abort(any, one.reason);
      else follow(one, any);
    }
    return any;
  }

  get aborted() { return this.#reason !== undefined; }
  get reason() { return this.#reason; }
  get onabort() { return this.#onabort; }

  set onabort(listener) {
    this.#onabort = typeof listener === "function" ? listener : null;
    this.addEventListener("abort", this.#callOnabort);
  }

  throwIfAborted() {
    if (this.aborted) throw this.#reason;
  }

  get [Symbol.toStringTag]() { return "AbortSignal"; }
}

/**
 * A signal of the top level outlives calls, and must not collect a listener for each.
 * @type {(leader: AbortSignal, follower: AbortSignal) => void}
 */
function follow(leader, follower) {
  const listener = () => abort(follower, leader.reason);
  leader.addEventListener("abort", listener, { once: true });
  current?.atEnd(() => leader.removeEventListener("abort", listener));
}

export class AbortController {
  #signal = new AbortSignal(INTERNAL);

  get signal() { return this.#signal; }
  /** @param {unknown} [reason] */
  abort(reason) { abort(this.#signal, reason); }
  get [Symbol.toStringTag]() { return "AbortController"; }
}
