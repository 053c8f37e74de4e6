// A handler's fetch, which goes to the mirrors.
import { Body, flow } from "./body.js";
import { Exchange, nameOf, Remote, thrownAt } from "./exchange.js";
import { linesOf } from "./headers.js";
import { about, host } from "./host.js";
import { current, refuse } from "./loop.js";
import { applyOptions, BareMessage, checkedURL, defaults, linesIn, messageIn, messageOf } from "./request.js";
import { hasNoBody, isRedirect, responseOf } from "./response.js";

/** The options of the client's own request. */
export const clientOptions = { ...defaults, redirect: "manual" };

/** @param {import("./request.js").Message} message */
const follows = ({ options }) => options.redirect === "follow" && (about.worker || options.asksToFollow);

/** @type {Record<string, string | undefined>} a header would not do, since a client's Cache-Control still gets a copy in an outage */
const modeLines = { "no-store": ":mode: no-store\n", "no-cache": ":mode: no-cache\n", reload: ":mode: no-cache\n" };

class MirrorExchange extends Exchange {
  static { this.prototype.setDefaults(); }

  /** Runs once, for the prototype; see Call. */
  setDefaults() {
    /** @type {number} */
    this.redirects = 0;
    /** @type {ReturnType<Body["take"]> | undefined} the body, for the request after a redirect */
    this.source = undefined;
  }

  /** @type {Exchange["compose"]} */
  compose(lines, payload) {
    const { cf, cache } = this.message.options;
    if (cache !== "default") lines = (modeLines[cache] ?? "") + lines;
    super.compose(cf ? host.require("kit/caching.js").linesOfCF(this.message, this.redirects > 0) + lines : lines, payload);
  }

  /** The host has the response to a hit at once. Its event still comes, and finds nobody waiting. */
  started() {
    const status = host.httpStatus(this.handle);
    if (status > 0) this.answered(status);
    else super.started();
  }

  /** @param {number} status */
  answered(status) {
    const { call, message } = this;
    if (isRedirect(status)) {
      if (message.options.redirect === "error") return this.refuse("unexpected redirect");
      const location = follows(message) && host.httpHeader(this.handle, ":location");
      if (location) return this.follow(status, location);
    }
    const remote = new Remote(call, this.handle, message.signal);
    const body = hasNoBody(status) || message.method === "HEAD" ? null : new Body(remote, "");
    const response = responseOf({ status, statusText: undefined, headers: remote, body, call, url: message.url, redirected: this.redirects > 0 });
    if (message.options.cf) host.require("kit/caching.js").strip(response, message.options.cf);
    this.finish();
    this.resolve(response);
  }

  /**
   * Each step is a fetch of its own, so the host checks that the handler may reach it.
   * @type {(status: number, location: string) => void}
   */
  follow(status, location) {
    const { message } = this, from = message.url[0] === "/" ? message.call.origin + message.url : message.url;
    const refusal = host.require("kit/redirect.js").follow(message, { status, location, from, count: ++this.redirects });
    if (refusal) return this.refuse(refusal);
    if (message.body && this.source === undefined) return this.refuse("the redirect needs the body again, and that was a stream");
    this.close();
    if (message.body) submitWithBody(this, linesOf(message.headers), this.source);
    else this.submit(linesOf(message.headers), undefined);
  }

  /** @param {number} code */
  failed(code) { this.refuse(host.lastError() || `code ${code}`); }
  /** @param {string} why */
  refuse(why) { this.reject(thrownAt(new TypeError(`${nameOf(this.message)}: ${why}`), this.caller)); }
}

/** @type {(exchange: Exchange, lines: string, source: MirrorExchange["source"]) => void} */
function submitWithBody(exchange, lines, source) {
  if (!(source instanceof Remote)) exchange.submit(lines, /** @type {import("./host.js").Payload} */ (source));
  else if (source.shared) source.load().then(() => exchange.submit(`:body: ${source.handle}\n${lines}`, undefined), (error) => exchange.reject(error));
  else exchange.submit(`:body: ${source.handle}\n${lines}`, undefined);
}

/** @type {(exchange: Exchange, lines: string, reader: import("./streams.js").Reader) => Promise<void>} */
async function submitWithStream(exchange, lines, reader) {
  const body = await flow().gather(reader, exchange.call, !about.worker);
  if (body instanceof Uint8Array) return exchange.submit(lines, body);
  exchange.submit(`:body: ${body.handle}\n${lines}`, undefined);
  return body.fill();
}

/** @type {(call: import("./loop.js").Call, input: unknown, init: unknown) => import("./request.js").Message} */
function messageFor(call, input, init) {
  if (init === undefined) {
    if (typeof input === "string") return new BareMessage(call, "GET", checkedURL(input), defaults, 0);
    const given = messageIn(input);
    if (given?.options === clientOptions) return given; // to pass the client's request on needs no copy
  }
  const message = messageOf(input, init);
  if (message.options !== defaults) applyOptions(message);
  return message;
}

/** @type {(input: unknown, init?: unknown) => Promise<unknown>} */
export function fetch(input, init) {
  if (!current) return refuse();
  const { promise, resolve, reject } = Promise.withResolvers();
  try {
    const message = messageFor(current, input, init);
    if (message.options.cf) host.require("kit/caching.js").linesOfCF(message, false); // a mistake must throw now, and not once a body is there
    message.signal?.throwIfAborted();
    const lines = linesIn(message), reader = message.body?.isStream && message.body.takeReader(), source = reader ? undefined : message.body?.take();
    const exchange = new MirrorExchange(current, message, resolve, reject, host.callers());
    if (reader) submitWithStream(exchange, lines, reader).catch((error) => exchange.over || exchange.reject(error));
    else if (source === undefined) exchange.submit(lines, undefined);
    else submitWithBody(exchange, lines, (exchange.source = source));
    // A Worker need not await a write.
    if (about.worker && message.method !== "GET" && message.method !== "HEAD") return message.call.hold(promise);
  } catch (error) {
    reject(error);
  }
  return promise;
}

Object.assign(globalThis, { fetch });
