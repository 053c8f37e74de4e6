// Calls a handler's fetch for a client's request, sends its requests to the mirrors, and gives the host its response.
import "./web.js";
import { Body } from "./body.js";
import { callerOf, Exchange, nameOf, Remote, thrownAt } from "./exchange.js";
import { Headers, headersOf, linesOf } from "./headers.js";
import { Code, host } from "./host.js";
import { begin, Call, current, refuse } from "./loop.js";
import { applyOptions, defaults, kind, messageIn, messageOf, requestOf } from "./request.js";
import { hasNoBody, isRedirect, replyIn, responseOf } from "./response.js";
import { brief, load, report } from "./script.js";

export { resume } from "./loop.js";

const Input = { REQUEST: 0, HAS_BODY: 5 };
const CLIENT = 1;
const CACHEABLE = 1, VOLATILE = 2;

const clientOptions = { ...defaults, redirect: "manual" };

const context = Object.freeze({
  waitUntil() { throw new TypeError("ctx.waitUntil is not supported: nothing runs after the response, so await the promise"); },
  passThroughOnException() { throw new TypeError("ctx.passThroughOnException is not supported: catch the error, and return fetch(request)"); },
});

/** @type {{fetch: (request: unknown, env: unknown, context: unknown) => unknown}} */
let app;
let flags = 0;
const env = config;

kind.hasPaths = true;

export function start() {
  return load((exports) => {
    if (typeof exports.default?.fetch !== "function") throw new TypeError("export default { fetch(request) { … } } expected");
    app = exports.default;
    flags = exports.cacheable === true ? CACHEABLE : 0;
  });
}

export function handle() {
  return begin(new ClientCall());
}

class ClientCall extends Call {
  url = "";
  /** @type {import("./events.js").AbortController | undefined} */
  controller;

  get isPrivate() { return true; }
  get origin() { return /^[^/]*\/\/[^/?]*/.exec(this.url)?.[0]; }
  get signal() { return (this.controller ??= new (host.require("kit/events.js").AbortController)())?.signal; }

  start() {
    const line = host.input(Input.REQUEST) ?? "", space = line.indexOf(" "), method = line.slice(0, space);
    const url = (this.url = line.slice(space + 1)), client = new Remote(this, CLIENT);
    const body = method === "GET" || host.input(Input.HAS_BODY) === undefined ? null : new Body(client, "");
    const request = requestOf({ method, url, headers: headersOf(client), body, signal: undefined, options: clientOptions, call: this });
    this.expect(app.fetch(request, env, context));
  }

  /** @type {Call["settle"]} */
  settle(state, result) {
    if (state === "thrown" || current !== this) return super.settle(state, result);
    try {
      this.prepare(result);
    } catch (error) {
      super.settle("thrown", error);
    }
  }

  /**
   * Settles the call with the head and the body for the host. A stream of the script is read to its end first.
   * @param {unknown} response
   */
  prepare(response) {
    const reply = replyIn(response);
    if (!reply) throw new TypeError(`fetch returned ${brief(response)}; a Response expected`);
    if (reply.status === 0) throw new TypeError("fetch returned Response.error()");
    const { status, headers } = reply, source = reply.body?.take();
    const lines = headers instanceof Headers ? linesOf(headers) : typeof headers === "string" ? headers : `:headers: ${headers.handle}\n`;
    if (source instanceof Remote) super.settle("returned", [`${status}\n:body: ${source.handle}\n${lines}`]);
    else if (source instanceof Promise) source.then((bytes) => super.settle("returned", [`${status}\n${lines}`, bytes]), (error) => super.settle("thrown", error));
    else super.settle("returned", [`${status}\n${lines}`, source]);
  }

  /** @param {[string, import("./host.js").Payload]} result */
  succeed(result) {
    if (this.unsent.length > 0 && this.unsent.some(({ method }) => method !== "GET" && method !== "HEAD")) {
      throw new Error("it has returned before a write was sent: await fetch(…) expected");
    }
    const code = host.respond(result[0], result[1], this.volatile ? flags | VOLATILE : flags);
    if (code < 0) throw new TypeError(`the response cannot be sent: ${host.lastError() || `code ${code}`}`);
    return Code.OK;
  }

  /** @param {unknown} error */
  fail(error) {
    report(error);
    return Code.INTERNAL;
  }

  /** The host does not know what the other call has read. */
  borrow() { this.volatile = true; }
  cancel() { this.controller?.abort(); }
}

class MirrorExchange extends Exchange {
  /** @param {number} status */
  answered(status) {
    const { call, message } = this;
    if (message.options.redirect === "error" && isRedirect(status)) return this.refuse("unexpected redirect");
    const remote = new Remote(call, this.handle, message.signal);
    const body = hasNoBody(status) || message.method === "HEAD" ? null : new Body(remote, "");
    this.finish();
    this.resolve(responseOf({ status, statusText: undefined, headers: remote, body, call, url: message.url }));
  }

  /** @param {number} code */
  failed(code) { this.refuse(host.lastError() || `code ${code}`); }
  /** @param {string} why */
  refuse(why) { this.reject(thrownAt(new TypeError(`${nameOf(this.message)}: ${why}`), this.caller)); }
}

/** @type {(exchange: Exchange, lines: string, source: ReturnType<Body["take"]>) => void} */
function submitWithBody(exchange, lines, source) {
  const fail = (/** @type {unknown} */ error) => exchange.reject(error);
  if (source instanceof Promise) source.then((bytes) => exchange.submit(lines, bytes), fail);
  else if (!(source instanceof Remote)) exchange.submit(lines, source);
  else if (source.shared) source.load().then(() => exchange.submit(`:body: ${source.handle}\n${lines}`, undefined), fail);
  else exchange.submit(`:body: ${source.handle}\n${lines}`, undefined);
}

/** @type {(input: unknown, init?: unknown) => Promise<unknown>} */
function fetch(input, init) {
  if (!current) return refuse();
  const { promise, resolve, reject } = Promise.withResolvers();
  try {
    // To pass the client's request on needs no copy, and cannot be a mistake whose line is worth the cost of a stack.
    const given = init === undefined ? messageIn(input) : undefined, forwards = given?.options === clientOptions;
    const message = forwards ? given : messageOf(input, init);
    if (!forwards && message.options !== defaults) applyOptions(message);
    message.signal?.throwIfAborted();
    const lines = linesOf(message.headers), source = message.body?.take();
    const exchange = new MirrorExchange(current, message, resolve, reject, forwards && message.url === message.call.url ? undefined : callerOf(fetch));
    if (source === undefined) exchange.submit(lines, undefined);
    else submitWithBody(exchange, lines, source);
  } catch (error) {
    reject(error);
  }
  return promise;
}

Object.assign(globalThis, { fetch });
