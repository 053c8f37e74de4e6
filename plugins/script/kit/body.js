// The body of a request or a response. It becomes a real stream only if the script reads it as one.
import { bytesOf, textOf } from "./bytes.js";
import { Remote, thrownAt } from "./exchange.js";
import { host } from "./host.js";
import { checkOwner, privateCall } from "./loop.js";
import { URLSearchParams } from "./url.js";

/** A method of Blob and FormData, which returns their bytes and their type. */
export const ENCODE = Symbol("encode");

const streams = () => host.require("kit/streams.js"), forms = () => host.require("kit/forms.js");

/** @type {() => typeof import("./flow.js")} only for handlers */
export const flow = () => host.require("kit/flow.js");

/** @param {string | null | undefined} type a Content-Type */
export const isOfEvents = (type) => /^(text\/event-stream|application\/x-ndjson)\b/i.test(type ?? "");

/**
 * Reports whether a fetched body may never end, so that nobody must wait for all of it.
 * @param {Remote} remote
 */
export const hasEvents = ({ handle }) => handle > 1 && isOfEvents(host.httpHeader(handle, "content-type"));

/** @param {Uint8Array[]} chunks */
export function concat(chunks) {
  const all = new Uint8Array(chunks.reduce((length, chunk) => length + chunk.length, 0));
  chunks.reduce((at, chunk) => (all.set(chunk, at), at + chunk.length), 0);
  return all;
}

/** @type {(stream: object) => Body | undefined} */
let bodyOfStream;

/** Stands in for a ReadableStream, so that `new Response(r.body, r)` needs none. streams.js makes it a subclass. */
export class BodyStream {
  #body;

  static {
    bodyOfStream = (stream) => (#body in stream ? stream.#body : undefined);
  }

  /** @param {Body} body */
  constructor(body) { this.#body = body; }

  get locked() { return this.#body.stream?.locked ?? this.#body.taken; }
  /** @param {unknown} reason */
  async cancel(reason) { return this.#body.cancel(reason); }
  /** @param {unknown} options */
  getReader(options) { return this.#body.open().getReader(options); }
  /** @type {(pair: unknown, options: unknown) => unknown} */
  pipeThrough(pair, options) { return this.#body.open().pipeThrough(pair, options); }
  /** @type {(target: unknown, options: unknown) => unknown} */
  pipeTo(target, options) { return this.#body.open().pipeTo(target, options); }
  tee() { return this.#body.open().tee(); }
  /** @param {unknown} [options] */
  values(options) { return this.#body.open().values(options); }
  [Symbol.asyncIterator]() { return this.values(); }
  get [Symbol.toStringTag]() { return "ReadableStream"; }
}

export class Body {
  static { this.prototype.setDefaults(); }

  /** Runs once, for the prototype; see Call. */
  setDefaults() {
    /** @type {boolean} */
    this.taken = false;
    /** @type {boolean} */
    this.cancelled = false;
    /** @type {any} the real ReadableStream */
    this.stream = undefined;
    /** @type {BodyStream | undefined} */
    this.standIn = undefined;
    /** @type {{name: () => string, read: (how?: "json") => void} | undefined} only for an adapter's response, which may be read again */
    this.fetched = undefined;
  }

  /**
   * @param {string | Uint8Array | Remote | undefined} source undefined if the body is the script's stream
   * @param {string} type the Content-Type that it implies
   */
  constructor(source, type) {
    this.call = privateCall();
    this.source = source;
    this.type = type;
  }

  /** The library has no public word for a stream that was read from. */
  get used() { return this.taken || this.cancelled || this.stream?._disturbed === true; }
  get isStream() { return this.source === undefined; }
  get visible() { return this.source === undefined ? this.stream : (this.standIn ??= new BodyStream(this)); }

  check() {
    checkOwner(this.call);
    const mayRepeat = this.fetched && !this.stream;
    if (!mayRepeat && (this.used || this.stream?.locked)) throw new TypeError("Body is unusable: it has been read or passed on; clone() it first");
    if (this.source instanceof Remote) this.source.signal?.throwIfAborted();
  }

  /** Uses the body up. Returns its source, or a promise of the bytes of the script's stream. */
  take() {
    this.check();
    this.taken = true;
    this.fetched?.read();
    const reader = this.stream?.getReader();
    return this.source ?? /** @type {Promise<Uint8Array>} */ (streams().collect(reader));
  }

  /**
   * Is take for a body that is the script's stream.
   * @returns {import("./streams.js").Reader}
   */
  takeReader() {
    this.check();
    this.taken = true;
    return this.stream.getReader();
  }

  open() {
    checkOwner(this.call);
    if (this.stream) return this.stream;
    const { source, fetched, call } = this;
    this.stream = source instanceof Remote ? flow().streamOfRemote(source) : streams().streamOf(async () => {
      checkOwner(call);
      fetched?.read();
      return typeof source === "string" ? host.encode(source) : source?.slice();
    });
    if (this.cancelled) this.stream.cancel();
    if (this.taken) this.stream.getReader();
    return this.stream;
  }

  /** @param {unknown} reason */
  cancel(reason) {
    checkOwner(this.call);
    if (this.stream || this.taken) return this.open().cancel(reason);
    this.cancelled = true;
  }

  clone() {
    this.check();
    if (this.source instanceof Remote && hasEvents(this.source)) {
      this.open();
      this.source = undefined;
    }
    const { source } = this, twin = new Body(source instanceof Uint8Array ? source.slice() : source, "");
    twin.fetched = this.fetched;
    if (source instanceof Remote) source.shared = true;
    if (source === undefined) [this.stream, twin.stream] = this.stream.tee();
    return twin;
  }

  /** Returns a new body with the content, and uses this one up. */
  move() {
    this.check();
    const heir = new Body(this.source, "");
    if (this.source === undefined) heir.stream = this.stream.pipeThrough(new (streams().TransformStream)());
    else this.take();
    this.taken = true;
    return heir;
  }
}

/**
 * Returns the body for what a script has passed as one.
 * @param {any} value neither null nor undefined
 * @returns {Body}
 */
export function bodyOf(value) {
  if (typeof value !== "object") return new Body(`${value}`, "text/plain;charset=UTF-8");
  const known = bodyOfStream(value);
  if (known) return known.check(), (known.type = ""), known;
  if (value instanceof ArrayBuffer || ArrayBuffer.isView(value)) return new Body(bytesOf(value).slice(), "");
  if (value instanceof URLSearchParams) return new Body(String(value), "application/x-www-form-urlencoded;charset=UTF-8");
  if (ENCODE in value) return new Body(.../** @type {[Uint8Array, string]} */ (value[ENCODE]()));
  if (Symbol.asyncIterator in value) {
    const body = new Body(undefined, "");
    body.stream = streams().asStream(value);
    return body.check(), body;
  }
  if (value.toString === Object.prototype.toString) throw new TypeError("body: a string, bytes, a form or a stream expected; JSON.stringify makes a string of an object");
  return bodyOf(`${value}`);
}

/** @type {(body: Body | null, asText: boolean) => any} returns a promise only if it must wait */
function read(body, asText) {
  const source = body ? body.take() : "";
  if (source instanceof Remote) return source.get(asText);
  if (typeof source === "string") return asText ? source.toWellFormed().replace(/^\ufeff/, "") : host.encode(source);
  return Promise.resolve(source).then((bytes) => (asText ? textOf(bytes) : bytes));
}

/** The getter of a request's or a response's Body. */
export const BODY = Symbol("body");

/** What Request and Response have in common. */
export class WithBody {
  /** @returns {Body | null} */
  get [BODY]() { return null; }
  /** @returns {import("./headers.js").Headers} */
  get headers() { throw new TypeError("a Request or a Response expected"); }

  get body() { return this[BODY]?.visible ?? null; }
  get bodyUsed() { return this[BODY]?.used ?? false; }
  /** @returns {Promise<string>} */
  async text() { return read(this[BODY], true); }
  /** @returns {Promise<Uint8Array>} */
  async bytes() { return read(this[BODY], false); }
  async arrayBuffer() { return (await read(this[BODY], false)).buffer; }
  async blob() { return new (forms().Blob)([await this.bytes()], { type: this.headers.get("content-type")?.replace(/; +/g, ";") ?? "" }); }
  async formData() { return forms().parseForm(await read(this[BODY], false), this.headers.get("content-type") ?? ""); }

  async json() {
    const body = this[BODY], whole = read(body, true), waits = typeof whole !== "string";
    const caller = waits ? host.callers() : undefined, text = waits ? await whole : whole;
    body?.fetched?.read("json");
    try {
      return JSON.parse(text);
    } catch (cause) {
      throw thrownAt(new SyntaxError(body?.fetched ? `${body.fetched.name()}, and the body is no JSON` : "the body is no JSON", { cause }), caller ?? host.callers());
    }
  }
}
