// What only a Worker finds, because libraries choose their code by these names.
import { Headers } from "./headers.js";
import { messageIn, Request } from "./request.js";

Object.assign(globalThis, {
  self: globalThis,
  navigator: { userAgent: "Cloudflare-Workers" },
  scheduler: { wait: (/** @type {number} */ ms) => new Promise((resolve) => setTimeout(() => resolve(undefined), ms)) },
});

for (const name of ["assert", "clear", "count", "countReset", "group", "groupCollapsed", "groupEnd"]) Reflect.set(console, name, () => {});

/** The node knows neither the client's country nor anything else that Cloudflare puts here. */
const cf = Object.freeze({});
Object.defineProperty(Request.prototype, "cf", { get() { return messageIn(this)?.options.cf ?? cf; }, configurable: true });

Object.assign(Headers.prototype, {
  /** @this {Headers} @param {string} name */
  getAll(name) {
    if (`${name}`.toLowerCase() !== "set-cookie") throw new TypeError("getAll takes only set-cookie; get joins the lines of other headers");
    return this.getSetCookie();
  },
});
