// A handler's fetch, which goes to the mirrors.
import { Body } from "./body.js";
import { callerOf, Exchange, nameOf, Remote, thrownAt } from "./exchange.js";
import { linesOf } from "./headers.js";
import { host } from "./host.js";
import { current, refuse } from "./loop.js";
import { applyOptions, defaults, messageIn, messageOf } from "./request.js";
import { hasNoBody, isRedirect, responseOf } from "./response.js";

/** The options of the client's own request. */
export const clientOptions = { ...defaults, redirect: "manual" };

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
export function fetch(input, init) {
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
