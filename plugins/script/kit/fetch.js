// An adapter's fetch. It follows redirects, notes how the registry is doing, and receives each body whole,
// so that a response needs no handle and may serve several calls.
import { Body } from "./body.js";
import { Exchange, nameOf, thrownAt } from "./exchange.js";
import { linesOf } from "./headers.js";
import { Code, host } from "./host.js";
import { Call, current, refuse } from "./loop.js";
import { follow } from "./redirect.js";
import { applyOptions, messageOf } from "./request.js";
import { hasNoBody, isRedirect, responseOf } from "./response.js";

/** The host sets these itself. As in a browser, a script's values are ignored. */
const hostsOwn = ["accept-encoding", "connection", "content-length", "keep-alive", "transfer-encoding"];

/** @type {Record<number, string>} */
const troubles = {
  [Code.UNAVAILABLE]: "no connection",
  [Code.TIMEOUT]: "no answer in time",
  [Code.DENIED]: "the configuration does not grant it",
  [Code.INVALID]: "the request is not valid",
  [Code.TOO_LARGE]: "the request or its answer is too large",
};

/**
 * @typedef {object} Trouble
 * @property {number} code
 * @property {number} status 0 without an answer
 * @property {string} request
 * @property {string} [retryAfter]
 * @property {string} [why] what the host has said about a request without an answer
 * @property {boolean} [seen] the script has looked at `ok` or `status`
 * @property {boolean} [known] it has read `status`
 * @property {"raw" | "json"} [taken] how it has read the body since then
 */

/** A call, with what the registry has said in it. */
export class RegistryCall extends Call {
  /** Whether some request got an answer that tells something. */
  answered = false;
  /** @type {Trouble | undefined} what went wrong last, unless a later request has succeeded */
  trouble;
  /** @type {Trouble[]} errors whose bodies the script has read */
  read = [];
  /** The host has 1024 handles for a call, and sends a few requests at a time. */
  mostAtOnce = 256;

  /**
   * A download that two calls share is as good or bad for both.
   * @param {RegistryCall} lender
   */
  borrow(lender) {
    this.answered ||= lender.answered;
    this.trouble = lender.trouble ?? this.trouble;
    this.read.push(...lender.read);
  }

  /**
   * fetch does not throw for a status. A script that forgets to look would take an error's body for an empty registry.
   * @param {unknown} result what the script has returned
   */
  checkStatuses(result) {
    const last = this.trouble, overlooked = !this.answered && last?.status && !isDecision(result, last);
    this.trouble = this.read.find(({ seen }) => !seen) ?? (overlooked ? last : undefined);
    if (this.trouble) throw new Error(`${this.trouble.request}: status ${this.trouble.status}, which the script seems to have overlooked: throw, or test response.status last`);
  }
}

/**
 * Reports whether a result is the script's own decision about an error. One that tests only for 404
 * has read the status too, but then goes on to take the error's body for data.
 * @param {unknown} result
 * @param {Trouble} trouble
 */
function isDecision(result, { known, taken }) {
  return known && (taken === undefined || (taken === "raw" && result === null));
}

/** @param {number} status */
function codeOf(status) {
  if (status === 429) return Code.RATE_LIMITED;
  if (status === 401 || status === 403) return Code.DENIED;
  return status >= 500 ? Code.UNAVAILABLE : Code.OK;
}

/** @type {Record<string, number>} the status that stands for each reason */
const statuses = { denied: 401, unavailable: 503, rate_limited: 429 };

/** Says why the registry has failed, where no status shows it. */
export class RegistryError extends Error {
  name = "RegistryError";

  /**
   * @param {string} reason
   * @param {string} [message]
   * @param {{retry_after_ms?: number, cause?: unknown}} [options]
   */
  constructor(reason, message, options) {
    super(message ?? reason, options);
    if (!Object.hasOwn(statuses, reason)) throw new TypeError(`RegistryError: ${JSON.stringify(reason)}: one of ${Object.keys(statuses).join(", ")} expected as the first argument`);
    this.reason = reason;
    this.retry_after_ms = options?.retry_after_ms;
  }

  /**
   * Returns what the call has failed with. A request that has failed for the same reason says more.
   * @param {Trouble | undefined} last
   * @returns {Trouble}
   */
  trouble(last) {
    const status = statuses[this.reason], code = codeOf(status);
    return last?.code === code && last.status !== 0 ? last : { code, status, request: "" };
  }
}

class RegistryExchange extends Exchange {
  redirects = 0;
  /** 0 until the head is there. */
  status = 0;
  /** What had gone wrong before this request. A success says nothing about what has failed beside it. */
  earlier = this.heard.trouble;

  get heard() { return /** @type {RegistryCall} */ (this.call); }

  onEvent() {
    if (this.status === 0) super.onEvent();
    else this.load();
  }

  /** @param {number} status */
  answered(status) {
    this.status = status;
    this.load();
  }

  load() {
    const length = host.httpLoad(this.handle);
    if (length === Code.WAITS) return void this.call.waits.set(this.handle, this);
    // Lookups share only responses that were received whole, so a redirect is loaded too.
    const location = isRedirect(this.status) && this.message.options.redirect !== "manual" && host.httpHeader(this.handle, "location");
    if (location) return this.follow(location);
    const bytes = length < 0 ? length : host.httpBytes(this.handle, length);
    if (typeof bytes === "number") this.failed(bytes);
    else this.deliver(bytes);
  }

  /** @param {Uint8Array} bytes */
  deliver(bytes) {
    const { heard, message, status } = this, code = codeOf(status), headers = host.httpHeader(this.handle, "") ?? "";
    /** @type {Trouble | undefined} */
    const trouble = code === Code.OK ? undefined : { code, status, request: nameOf(message), retryAfter: host.httpHeader(this.handle, "retry-after") };
    if (trouble || heard.trouble === this.earlier) heard.trouble = trouble;
    heard.answered ||= !trouble;
    const body = hasNoBody(status) || message.method === "HEAD" ? null : new Body(bytes, "");
    const read = (/** @type {"raw" | "json"} */ how = "raw") => {
      if (!trouble) return;
      trouble.taken = how;
      /** @type {RegistryCall} */ (current)?.read.push(trouble);
    };
    if (body) body.fetched = { name: () => `${nameOf(message)}: status ${status}`, read };
    const onStatus = trouble && ((exactly = false) => void Object.assign(trouble, { seen: true }, exactly && { known: true, taken: undefined }));
    this.close();
    this.finish();
    this.resolve(responseOf({ status, statusText: undefined, headers, body, call: undefined, url: message.url, redirected: this.redirects > 0, onStatus }));
  }

  /** @param {string} location */
  follow(location) {
    const { message, status } = this;
    if (message.options.redirect === "error") return this.refuse("unexpected redirect");
    const refusal = follow(message, { status, location, from: message.url, count: ++this.redirects });
    if (refusal) return this.refuse(refusal);
    this.status = 0;
    this.close();
    this.compose(linesOf(message.headers), message.body ? this.payload : undefined);
    this.send();
  }

  /** @param {number} code */
  failed(code) {
    this.heard.trouble = { code, status: 0, request: nameOf(this.message), why: host.lastError() };
    this.refuse(troubles[code] ?? "a call may send no more requests", code === Code.TIMEOUT ? { name: "TimeoutError" } : {});
  }

  /** @type {(why: string, fields?: object) => void} */
  refuse(why, fields) {
    this.reject(thrownAt(Object.assign(new TypeError(`${nameOf(this.message)}: ${why}`), fields), this.caller));
  }

  /**
   * A script aborts a request that is under way because the registry takes too long.
   * @param {unknown} reason
   */
  abort(reason) {
    if (this.handle > 0) this.heard.trouble ??= { code: Code.TIMEOUT, status: 0, request: nameOf(this.message) };
    super.abort(reason);
  }
}

/** @type {(input: unknown, init?: unknown) => Promise<unknown>} */
function fetch(input, init) {
  const call = current, caller = host.callers();
  if (!call) return refuse();
  return new Promise((resolve, reject) => {
    const message = messageOf(input, init, true);
    applyOptions(message);
    message.method = message.method.toUpperCase();
    for (const name of hostsOwn) message.headers.delete(name);
    message.signal?.throwIfAborted();
    const lines = linesOf(message.headers), source = /** @type {import("./host.js").Payload | Promise<Uint8Array>} */ (message.body?.take());
    const exchange = new RegistryExchange(call, message, resolve, reject, caller);
    if (source instanceof Promise) source.then((bytes) => exchange.submit(lines, bytes), (error) => exchange.reject(error));
    else exchange.submit(lines, source);
  });
}

Object.assign(globalThis, { fetch, RegistryError });
