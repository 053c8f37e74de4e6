// Request, and the message in it that fetch sends.
import { BODY, bodyOf, WithBody } from "./body.js";
import { Headers, headersOf, linesOf, TOKEN } from "./headers.js";
import { about, host } from "./host.js";
import { checkOwner, current, privateCall } from "./loop.js";
import { URL } from "./url.js";

/**
 * @typedef {object} Message
 * @property {string} method
 * @property {string} url in a handler, it may be a path
 * @property {Headers} headers
 * @property {import("./body.js").Body | null} body
 * @property {import("./events.js").AbortSignal | undefined} signal
 * @property {Record<string, any>} options the rest of what the constructor takes; nobody changes it
 * @property {any} call the handler's call to which it is bound
 */

export const defaults = { cache: "default", credentials: "same-origin", integrity: "", keepalive: false, mode: "cors", redirect: "follow", referrer: "about:client", referrerPolicy: "" };
const optionNames = Object.keys(defaults);

/** @type {Record<string, string[] | undefined>} */
const choices = {
  cache: ["default", "no-store", "reload", "no-cache", "force-cache", "only-if-cached"],
  credentials: ["omit", "same-origin", "include"],
  mode: ["cors", "no-cors", "same-origin"],
  redirect: ["follow", "manual", "error"],
};

/** What differs between the kinds of plugins. */
export const kind = { hasPaths: false };

/** It is a getter and no private field, because routers wrap a request in a Proxy. */
const MESSAGE = Symbol("message");

/** @param {unknown} address */
export function checkedURL(address) {
  const text = `${address}`;
  if (text === /** @type {any} */ (current)?.url) return text;
  if (kind.hasPaths && text[0] === "/") return host.isPlainPath(text) ? text : new URL(`http://h${text}`).href.slice("http://h".length);
  const url = new URL(text);
  if (url.username || url.password) throw new TypeError("a request's URL cannot have a user or a password; use the header Authorization");
  return url.href;
}

/** @param {unknown} method */
function checkedMethod(method) {
  const text = `${method}`, upper = text.toUpperCase();
  if (["GET", "POST", "PUT", "DELETE", "HEAD", "OPTIONS"].includes(upper)) return upper;
  if (!TOKEN.test(text) || ["CONNECT", "TRACE", "TRACK"].includes(upper)) throw new TypeError(`${JSON.stringify(text)} is not a method that fetch supports`);
  return about.worker ? upper : text;
}

/** @type {(options: Record<string, any>, init: any) => Record<string, any>} */
function withOptions(options, init) {
  if (init.dispatcher) throw new TypeError("dispatcher is not supported: the node makes the connections");
  if (init.fetcher && kind.hasPaths && typeof init.fetcher.fetch === "function") throw new TypeError("fetcher is not supported; call the fetch of that binding");
  if ((init.encodeResponseBody ?? "automatic") !== "automatic") throw new TypeError('encodeResponseBody: "automatic" expected, since the node always decodes gzip');
  if ((init.duplex ?? "half") !== "half") throw new TypeError('duplex: "half" expected');
  if (init.redirect === "follow") options = { ...options, asksToFollow: true }; // a handler with a manifest has no such default
  if (init.cf) options = { ...options, cf: init.cf };
  for (let i = 0; i < optionNames.length; i++) {
    const name = optionNames[i], value = init[name];
    if (value === undefined) continue;
    if (choices[name]?.includes(value) === false) throw new TypeError(`${name}: one of ${choices[name].join(", ")} expected`);
    options = { ...options, [name]: name === "keepalive" ? Boolean(value) : `${value}` };
  }
  return options;
}

/** @param {any} signal */
function checkedSignal(signal) {
  if (signal !== null && typeof signal.addEventListener !== "function") throw new TypeError("signal: an AbortSignal expected");
  return signal ?? undefined;
}

/** A handler's message whose headers are made when somebody asks for them, which is seldom. */
export class BareMessage {
  static { this.prototype.setDefaults(); }

  /** Runs once, for the prototype; see Call. */
  setDefaults() {
    /** @type {Headers | undefined} */
    this.made = undefined;
    /** @type {Message["body"]} */
    this.body = null;
    /** @type {Message["signal"]} */
    this.signal = undefined;
  }

  /**
   * @param {import("./loop.js").Call} call
   * @param {string} method
   * @param {string} url
   * @param {Record<string, any>} options
   * @param {number} base the handle of the message in the host that has its headers, or 0
   */
  constructor(call, method, url, options, base) {
    this.call = call;
    this.method = method;
    this.url = url;
    this.options = options;
    this.base = base;
  }

  /** @returns {Headers} */
  get headers() { return (this.made ??= this.base ? headersOf({ call: this.call, handle: this.base }) : new Headers()); }
}

/**
 * Returns the headers of a message as lines for a head of the ABI.
 * @param {Message} message
 */
export function linesIn(message) {
  if (!(message instanceof BareMessage) || message.made) return linesOf(message.headers);
  return message.base ? `:headers: ${message.base}\n` : "";
}

/**
 * Returns a message whose URL the script may now learn. Each way to the client's URL must lead through here,
 * because a verdict otherwise holds for all URLs.
 * @type {<T extends Message | undefined>(message: T) => T}
 */
function shown(message) {
  if (message?.call) message.call.sawURL = true;
  return message;
}

/**
 * Returns the message of a Request, and undefined for anything else.
 * @param {any} value
 * @returns {Message | undefined}
 */
export const messageIn = (value) => (typeof value === "object" ? shown(value?.[MESSAGE]) : undefined);

/**
 * Returns a new message for the arguments of fetch or Request.
 * @param {unknown} input
 * @param {any} init
 * @param {boolean} [anyBody] allows a body with GET
 * @returns {Message}
 */
export function messageOf(input, init, anyBody) {
  const from = messageIn(input), like = messageIn(init), model = like ?? from;
  const given = like || init === undefined || init === null ? undefined : init;
  if (given !== undefined && Object(given) !== given) throw new TypeError("an object with options expected");
  const { method, headers, body, signal } = given ?? {};
  const own = body === undefined || body === null ? null : bodyOf(body);
  like?.body?.check();
  const message = {
    method: method === undefined ? model?.method ?? "GET" : checkedMethod(method),
    url: from ? from.url : checkedURL(input),
    headers: new Headers(headers === undefined ? model?.headers : headers),
    body: own ?? like?.body ?? null,
    signal: signal === undefined ? model?.signal : checkedSignal(signal),
    options: given ? withOptions(model?.options ?? defaults, given) : model?.options ?? defaults,
    call: privateCall(),
  };
  const takesBody = anyBody || (message.method !== "GET" && message.method !== "HEAD");
  if (!takesBody && (message.body ?? from?.body)) throw new TypeError("Request with GET/HEAD method cannot have body.");
  if (own?.type && !message.headers.has("content-type")) message.headers.set("content-type", own.type);
  message.body ??= from?.body?.move() ?? null;
  return message;
}

/**
 * Adds the headers that a message's options stand for.
 * @param {Message} message
 */
export function applyOptions({ options: { cache, integrity, referrer }, headers }) {
  /** @type {(name: string, value: string) => unknown} */
  const add = (name, value) => headers.has(name) || headers.set(name, value);
  if (integrity) throw new TypeError("integrity is not supported; compare crypto.subtle.digest of the body");
  if (referrer && referrer !== defaults.referrer) add("referer", referrer);
  if (cache === "no-cache" && !about.worker) return void add("cache-control", "max-age=0");
  if (cache === "only-if-cached") headers.append("cache-control", cache);
  if (!["no-cache", "no-store", "reload"].includes(cache)) return;
  add("cache-control", "no-cache");
  add("pragma", "no-cache");
}

const INTERNAL = Symbol();

/** @type {(message: Message) => Request} */
export const requestOf = (message) => new Request(INTERNAL, message);

export class Request extends WithBody {
  /** @type {Message} */
  #message;
  /** @type {unknown} */
  #signal;

  /** @param {unknown} input @param {any} [init] */
  constructor(input, init) {
    super();
    this.#message = input === INTERNAL ? init : messageOf(input, init);
  }

  get [MESSAGE]() {
    checkOwner(this.#message.call);
    return this.#message;
  }

  get url() {
    const { url, call } = shown(this[MESSAGE]);
    return url[0] === "/" && call ? call.origin + url : url;
  }

  get signal() {
    const { signal, call } = this[MESSAGE];
    return (this.#signal ??= host.require("kit/events.js").AbortSignal.any([signal ?? call?.signal].filter(Boolean)));
  }

  clone() {
    const { method, url, headers, body, signal, options } = this[MESSAGE];
    return requestOf({ method, url, headers: new Headers(headers), body: body?.clone() ?? null, signal, options, call: privateCall() });
  }

  get [BODY]() { return this.#message.body; }
  get method() { return this[MESSAGE].method; }
  get headers() { return this[MESSAGE].headers; }
  get destination() { return ""; }
  get duplex() { return "half"; }
  get [Symbol.toStringTag]() { return "Request"; }

  static {
    for (const name of optionNames) Object.defineProperty(this.prototype, name, { get() { return this[MESSAGE].options[name]; }, configurable: true });
  }
}
