// A request on its way, and a body that is in the host.
import { textOf } from "./bytes.js";
import { Code, host } from "./host.js";
import { checkOwner, current, ended } from "./loop.js";
import { FRAMES_FILE } from "./script.js";

/**
 * @typedef {import("./loop.js").Call} Call
 * @typedef {import("./events.js").AbortSignal} Signal
 * @typedef {import("./request.js").Message} Message
 */

/**
 * Returns the request for errors. A query may have a secret.
 * @param {{method: string, url: string}} message
 */
export const nameOf = ({ method, url }) => `${method} ${url.replace(/[?#].*/, "").replace(/^(\w+:\/\/)[^/]*@/, "$1")}`;

/** @typedef {ReturnType<typeof host.callers>} Caller It is noted early: when a request fails, the script is no longer on the stack. */

/** @type {(error: Error, caller: Caller | undefined) => Error} */
export function thrownAt(error, caller) {
  if (!caller) return error;
  error.stack = "";
  for (let i = 0; i < caller.length; i += 2) error.stack += `    at ${caller[i].name || "<anonymous>"} (${FRAMES_FILE}:${host.position(caller[i], caller[i + 1]).join(":")})\n`;
  return error;
}

/** Adapters and handlers each say what follows from an answer and from a failure. */
export class Exchange {
  static { this.prototype.setDefaults(); }

  /** Runs once, for the prototype; see Call. */
  setDefaults() {
    /** @type {string} */
    this.head = "";
    /** @type {import("./host.js").Payload} */
    this.payload = undefined;
    /** @type {number} */
    this.handle = 0;
    /** @type {boolean} */
    this.over = false;
    /** @type {(() => void) | undefined} */
    this.onAbort = undefined;
  }

  /**
   * @param {Call} call
   * @param {Message} message
   * @param {(response: any) => void} resolve
   * @param {(reason: unknown) => void} reject
   * @param {Caller | undefined} caller
   */
  constructor(call, message, resolve, reject, caller) {
    this.call = call;
    this.message = message;
    this.resolve = resolve;
    this.rejectPromise = reject;
    this.caller = caller;
    const { signal } = message;
    signal?.addEventListener("abort", (this.onAbort = () => this.abort(signal.reason)));
  }

  get method() { return this.message.method; }

  /** @type {(status: number) => void} */
  answered(_status) {}
  /** @type {(code: number) => void} */
  failed(_code) {}

  /** @type {(lines: string, payload: import("./host.js").Payload) => void} */
  compose(lines, payload) {
    const { method, url } = this.message, hash = url.indexOf("#");
    this.head = `${method} ${hash < 0 ? url : url.slice(0, hash)}\n${lines}`;
    if (payload !== this.payload) this.payload = payload;
  }

  /**
   * Has the request sent when the script waits.
   * @type {Exchange["compose"]}
   */
  submit(lines, payload) {
    this.compose(lines, payload);
    if (current !== this.call) this.abort(ended());
    else if (!this.over) (this.call.unsent ??= []).push(this);
  }

  send() {
    if (this.over) return;
    const handle = host.httpStart(this.head, this.payload, 0);
    if (handle <= 0) return this.failed(handle);
    this.handle = handle;
    this.started();
  }

  started() { this.call.waits.set(this.handle, this); }

  onEvent() {
    const status = host.httpStatus(this.handle);
    if (status < 0) this.failed(status);
    else this.answered(status);
  }

  /** The handle of another call is left to the host, which closes it when that call ends. */
  close() {
    this.call.waits.delete(this.handle);
    if (this.handle > 0 && current === this.call) host.httpClose(this.handle);
    this.handle = 0;
  }

  /** @param {unknown} reason */
  abort(reason) {
    this.call.unsent = this.call.unsent?.filter((other) => other !== this);
    this.reject(reason);
  }

  /** @param {unknown} reason */
  reject(reason) {
    this.close();
    this.finish();
    this.rejectPromise(reason);
  }

  finish() {
    this.over = true;
    if (this.onAbort) this.message.signal?.removeEventListener("abort", this.onAbort);
  }
}

/** The headers and the body of a handler's client or response. */
export class Remote {
  static { this.prototype.setDefaults(); }

  /** Runs once, for the prototype; see Call. */
  setDefaults() {
    /** @type {boolean} several bodies are clones of it. The host can pass it on only once, unless it is loaded */
    this.shared = false;
    /** @type {Promise<number> | undefined} */
    this.loading = undefined;
    /** @type {Uint8Array | undefined} */
    this.bytes = undefined;
  }

  /** @param {Call} call @param {number} handle @param {Signal} [signal] */
  constructor(call, handle, signal) {
    this.call = call;
    this.handle = handle;
    if (signal) this.signal = signal;
  }

  /**
   * Returns the whole body, or a promise of it if the host has yet to receive it.
   * @param {boolean} asText
   */
  get(asText) {
    checkOwner(this.call);
    const length = this.loading ? Code.WAITS : host.httpLoad(this.handle);
    if (length >= 0) return this.read(length, asText);
    const caller = host.callers();
    return this.load().then((length) => this.read(length, asText)).catch((error) => { throw error instanceof TypeError ? thrownAt(error, caller) : error; });
  }

  /** Has the host receive the whole body, and returns its length. */
  load() {
    return (this.loading ??= new Promise((resolve, reject) => {
      const { call, handle, signal } = this;
      const onEvent = () => {
        const length = host.httpLoad(handle);
        if (length === Code.WAITS) call.waits.set(handle, { onEvent, reject });
        else if (length < 0) reject(unreadable(length));
        else resolve(length);
      };
      checkOwner(call);
      onEvent();
      if (!signal || !call.waits.has(handle)) return;
      const onAbort = () => call.waits.delete(handle) && reject(signal.reason);
      signal.addEventListener("abort", onAbort);
      call.atEnd(() => signal.removeEventListener("abort", onAbort));
    }));
  }

  /** @type {(length: number, asText: boolean) => string | Uint8Array} length is the result of load */
  read(length, asText) {
    checkOwner(this.call);
    const body = this.bytes ?? (asText && !this.shared ? host.httpText(this.handle, length) : host.httpBytes(this.handle, length));
    if (typeof body === "number") throw unreadable(body);
    if (typeof body === "string" || !this.shared) return body;
    this.bytes = body;
    return asText ? textOf(body) : body.slice();
  }
}

/** @param {number} code */
const unreadable = (code) => new TypeError(`the body cannot be read: ${host.lastError() || `code ${code}`}`);
