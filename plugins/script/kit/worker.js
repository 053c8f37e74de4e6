// What only a Worker finds: names by which libraries choose their code, and Cloudflare's departures from the standards.
import { cf } from "./cf.js";
import { Headers } from "./headers.js";
import { messageIn, Request } from "./request.js";

export { failWith } from "./cf.js";

Object.assign(globalThis, {
  self: globalThis,
  navigator: { userAgent: "Cloudflare-Workers" },
  scheduler: { wait: (/** @type {number} */ ms) => new Promise((resolve) => setTimeout(() => resolve(undefined), ms)) },
});

for (const name of ["assert", "clear", "count", "countReset", "group", "groupCollapsed", "groupEnd"]) Reflect.set(console, name, () => {});

Object.defineProperty(Request.prototype, "cf", { get() { return messageIn(this)?.options.cf ?? cf; }, configurable: true });

// QuickJS lacks these, and undefined would pass for a group that has not matched.
for (let n = 1; n <= 9; n++) {
  Object.defineProperty(RegExp, `$${n}`, { get() { throw new TypeError("RegExp.$1 and the like are not supported; use the result of exec"); } });
}

const { entries } = Headers.prototype;

Object.assign(Headers.prototype, {
  /**
   * A loop that deletes headers would otherwise skip some.
   * @this {Headers}
   */
  entries() { return [...entries.call(this)].values(); },

  /** @this {Headers} @param {string} name */
  getAll(name) {
    if (`${name}`.toLowerCase() !== "set-cookie") throw new TypeError("getAll takes only set-cookie; get joins the lines of other headers");
    return this.getSetCookie();
  },
});

const CODING = /^content-encoding: (.*)\n/m;

/** @param {string} head */
export const namesCoding = (head) => CODING.test(head);

/**
 * Cloudflare takes a Content-Encoding for the order to compress. Here the body goes out as it is, so the header
 * must go, unless the script has compressed the body itself.
 * @type {(head: string, body: import("./host.js").Payload) => string} body is undefined if it was fetched
 */
export function withTrueCoding(head, body) {
  const isGzip = body instanceof Uint8Array && body[0] === 0x1f && body[1] === 0x8b;
  const isPlain = typeof body === "string" || (CODING.exec(head)?.[1] === "gzip" && !isGzip);
  return isPlain ? head.replace(CODING, "") : head;
}
