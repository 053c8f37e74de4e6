// Response.
import { Body, BODY, bodyOf, WithBody } from "./body.js";
import { Headers, headersOf, linesOfRecord } from "./headers.js";
import { about, host } from "./host.js";
import { checkOwner, privateCall } from "./loop.js";
import { kind } from "./request.js";
import { URL } from "./url.js";

/**
 * @typedef {object} Reply
 * @property {number} status
 * @property {string | undefined} statusText undefined: the usual one
 * @property {Headers | import("./exchange.js").Remote | string} headers most scripts read none, so they are made when needed
 * @property {Body | null} body
 * @property {any} call the handler's call to which it is bound
 * @property {string} [url] only if it was fetched; in a handler, it may be a path
 * @property {boolean} [redirected]
 * @property {boolean} [encoded] a Worker says that the body has the Content-Encoding already
 * @property {(exactly?: boolean) => void} [onStatus] is told that the script has looked at the status, or only at `ok`
 */

/** @param {number} status */
export const hasNoBody = (status) => status === 204 || status === 205 || status === 304;
/** @param {number} status */
export const isRedirect = (status) => status >= 301 && [301, 302, 303, 307, 308].includes(status);

const INTERNAL = Symbol();

/** @type {(reply: Reply) => Response} */
export const responseOf = (reply) => new Response(INTERNAL, reply);

/** @type {(value: any) => Reply | undefined} returns undefined for anything but a Response */
export let replyIn;

/** @param {Reply} reply */
export const headersIn = (reply) => (reply.headers instanceof Headers ? reply.headers : (reply.headers = headersOf(reply.headers)));

/** @param {any} init */
function checkedInit(init) {
  if (typeof init !== "object" && typeof init !== "function") throw new TypeError("an object such as {status: 404} expected");
  const { status = 200, statusText = "", headers } = init, code = Math.trunc(Number(status));
  if (!(code >= 200 && code <= 599)) throw new RangeError(`the status is ${status}; one from 200 to 599 expected`);
  if (statusText !== "" && /[^\t -~\x80-\xff]/.test(statusText)) throw new TypeError("the statusText has a character that HTTP does not allow");
  return { status: code, statusText: `${statusText}`, headers };
}

const plain = { status: 200, statusText: "", headers: undefined };

/** @type {(body: Body | null, init: any) => Reply} */
function replyOf(body, init) {
  const like = init && replyIn(init), model = like?.status ? like : undefined;
  model?.onStatus?.();
  const { status, statusText, headers } = model ?? (init === undefined || init === null ? plain : checkedInit(init));
  if (about.worker && body?.source === "" && hasNoBody(status)) body = null; // Cloudflare tolerates that
  if (body && hasNoBody(status)) throw new TypeError(`a response with the status ${status} cannot have a body`);
  return { status, statusText, headers: model ? copyOf(model, body?.type) : withType(headers, body?.type), body, call: privateCall(), encoded: model?.encoded || init?.encodeBody === "manual" };
}

/** @type {(model: Reply, type: string | undefined) => Reply["headers"]} only Headers can change, so replies share anything else */
const copyOf = (model, type) => (type || model.headers instanceof Headers ? withType(headersIn(model), type) : model.headers);

/** @type {(given: unknown, type: string | undefined) => Headers | string} */
function withType(given, type) {
  if (given === undefined) return type ? `content-type: ${type}\n` : "";
  const lines = linesOfRecord(given, type);
  if (lines !== undefined) return lines;
  const headers = new Headers(given);
  if (type && !headers.has("content-type")) headers.set("content-type", type);
  return headers;
}

export class Response extends WithBody {
  /** @type {Reply} */
  #reply;

  static {
    replyIn = (value) => (typeof value === "object" && value !== null && #reply in value ? value.#own : undefined);
  }

  /** @param {any} [body] @param {any} [init] */
  constructor(body, init) {
    super();
    this.#reply = body === INTERNAL ? init : replyOf(body === undefined || body === null ? null : bodyOf(body), init);
  }

  /** @type {(value: unknown, init?: unknown) => Response} */
  static json(value, init) {
    const text = JSON.stringify(value);
    if (text === undefined) throw new TypeError(`JSON has no ${typeof value}`);
    return responseOf(replyOf(new Body(text, "application/json"), init));
  }

  /** @param {unknown} address */
  static redirect(address, status = 302) {
    const text = `${address}`, isPath = kind.hasPaths && text[0] === "/";
    // A client would take a path that begins with two slashes for a host.
    const location = isPath ? new URL(`http://h${text}`).href.slice("http://h".length).replace(/^\/\//, "/.//") : new URL(text).href;
    if (!isRedirect(Number(status))) throw new RangeError(`the status is ${status}; 301, 302, 303, 307 or 308 expected`);
    return responseOf({ status: Number(status), statusText: "", headers: `location: ${location}\n`, body: null, call: privateCall() });
  }

  static error() {
    return responseOf({ status: 0, statusText: "", headers: "", body: null, call: privateCall() });
  }

  get #own() {
    checkOwner(this.#reply.call);
    return this.#reply;
  }

  get status() {
    const reply = this.#own;
    reply.onStatus?.(true);
    return reply.status;
  }

  get ok() {
    const { status, onStatus } = this.#own;
    onStatus?.();
    return status >= 200 && status < 300;
  }

  get url() {
    const { url = "", call } = this.#own;
    return (url[0] === "/" ? call.origin : "") + url.split("#")[0];
  }

  get type() {
    if (this.#own.status === 0) return "error";
    return this.#own.url ? "basic" : "default";
  }

  clone() {
    const reply = this.#own;
    return responseOf({ ...reply, headers: new Headers(headersIn(reply)), body: reply.body?.clone() ?? null, call: privateCall() });
  }

  get [BODY]() { return this.#reply.body; }
  get headers() { return headersIn(this.#own); }
  /** @returns {string} */
  get statusText() { return this.#own.statusText ?? host.require("kit/statuses.js").texts[this.#own.status] ?? ""; }
  get redirected() { return this.#own.redirected ?? false; }
  get [Symbol.toStringTag]() { return "Response"; }
}
