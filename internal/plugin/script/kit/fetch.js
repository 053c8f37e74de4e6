// fetch, over the host's HTTP, which sends one request after the other.
import { bytesOf, textOf } from "./bytes.js";
import { Code, host } from "./host.js";
import { pairsOf, URL, URLSearchParams } from "./url.js";

const MAX_REDIRECTS = 20;

/** The host sets these itself. As in a browser, a script's values are ignored. */
const hostsOwn = ["accept-encoding", "connection", "content-length", "keep-alive", "transfer-encoding"];

/** @type {Record<number, string>} */
const troubles = {
  [Code.UNAVAILABLE]: "no connection",
  [Code.TIMEOUT]: "no answer in time",
  [Code.DENIED]: "the configuration's allow does not grant it",
  [Code.INVALID]: "the request is not valid",
  [Code.TOO_LARGE]: "the request or its answer is too large",
};

/** @typedef {{code: number, status: number, request: string, retryAfter?: string | null}} Trouble status is 0 without an answer */

/** What the registry has said in the present call. */
export const heard = {
  /** Whether some request got an answer that tells something. */
  answered: false,
  /** @type {Trouble | undefined} what went wrong with the last request */
  trouble: undefined,
  /** @type {Trouble | undefined} an error whose body the script has read without a look at its status */
  overlooked: undefined,
};

/**
 * Requests are sent once the script waits, so those that it has not awaited are still here at its end.
 * @type {(() => void)[]}
 */
export const unsent = [];

/** Sends the requests that the script waits for. Returns false if there are none. */
export function sendRequests() {
  const requests = unsent.splice(0);
  for (const request of requests) request();
  return requests.length > 0;
}

class Headers {
  /** @type {Map<string, string[]>} */
  #values = new Map();

  /** @param {object} source */
  constructor(source = {}) {
    for (const [name, value] of pairsOf(source)) this.append(name, value);
  }

  /** @type {(name: string, value: unknown) => void} */
  append(name, value) {
    const text = String(value).trim();
    if (!/^[\w!#$%&'*+.^`|~-]+$/.test(name)) throw new TypeError(`${JSON.stringify(name)} is not the name of a header`);
    if (/[\r\n\0]/.test(text)) throw new TypeError(`the value of the header ${name} has a line break`);
    this.#values.set(name.toLowerCase(), [...(this.#values.get(name.toLowerCase()) ?? []), text]);
  }

  /** @type {(name: string, value: unknown) => void} */
  set(name, value) {
    this.delete(name);
    this.append(name, value);
  }

  /** @param {string} name */
  delete(name) { this.#values.delete(name.toLowerCase()); }
  /** @param {string} name */
  get(name) { return this.#values.get(name.toLowerCase())?.join(", ") ?? null; }
  /** @param {string} name */
  has(name) { return this.#values.has(name.toLowerCase()); }
  getSetCookie() { return [...(this.#values.get("set-cookie") ?? [])]; }
  /** @param {(value: string, name: string) => void} visit */
  forEach(visit) { this.entries().forEach(([name, value]) => visit(value, name)); }
  keys() { return this.#values.keys(); }
  values() { return this.entries().map(([, value]) => value); }
  entries() { return this.#values.entries().map(([name, values]) => [name, values.join(", ")]); }
  [Symbol.iterator]() { return this.entries(); }
  toJSON() { return Object.fromEntries(this); }
}

class Response {
  statusText = "";
  redirected = false;
  #request;
  #status;
  #lines;
  #body;
  /** @type {Trouble | undefined} until the script looks at the status */
  #unseen;
  /** @type {Headers | undefined} */
  #headers;

  /** @param {{request: string, url: URL, status: number, lines: string, body: Uint8Array, trouble?: Trouble}} answer */
  constructor({ request, url, status, lines, body, trouble }) {
    this.url = url.href;
    this.#status = status;
    this.#unseen = trouble;
    this.#request = request;
    this.#lines = lines;
    this.#body = body;
  }

  /** Most scripts read none, and parsing them takes longer than a small body. */
  get headers() {
    return (this.#headers ??= new Headers(Array.from(this.#lines.matchAll(/(.+?): (.*)\n/g), (line) => line.slice(1))));
  }

  get status() {
    if (heard.overlooked === this.#unseen) heard.overlooked = undefined;
    this.#unseen = undefined;
    return this.#status;
  }

  get ok() { return this.status >= 200 && this.status < 300; }

  #read() {
    heard.overlooked ??= this.#unseen;
    return this.#body;
  }

  async bytes() { return this.#read(); }
  async arrayBuffer() { return this.#read().buffer; }
  async text() { return textOf(this.#read()); }

  async json() {
    try {
      return JSON.parse(textOf(this.#read()));
    } catch (cause) {
      throw new SyntaxError(`${this.#request}: status ${this.#status}, and the body is no JSON`, { cause });
    }
  }
}

class AbortSignal {
  aborted = false;
  due = Infinity;

  /** @param {number} ms */
  static timeout(ms) {
    return Object.assign(new AbortSignal(), { due: Date.now() + ms });
  }
}

/** It stops only requests that have not been sent, since nothing else runs during a request. */
class AbortController {
  signal = new AbortSignal();

  abort() {
    this.signal.aborted = true;
  }
}

/**
 * Returns the bytes of a body, and gives the headers its type.
 * @param {any} body
 * @param {Headers} headers
 */
function encodeBody(body, headers) {
  if (body === undefined || body === null) return new Uint8Array();
  if (body instanceof ArrayBuffer || ArrayBuffer.isView(body)) return bytesOf(body);
  const isForm = body instanceof URLSearchParams;
  if (!isForm && typeof body !== "string") throw new TypeError("body: a string, bytes or URLSearchParams expected; JSON.stringify makes a string of an object");
  if (!headers.has("content-type")) headers.set("content-type", `${isForm ? "application/x-www-form-urlencoded" : "text/plain"};charset=UTF-8`);
  return host.encode(String(body));
}

/** @param {number} status */
function codeOf(status) {
  if (status === 429) return Code.RATE_LIMITED;
  if (status >= 502 && status <= 504) return Code.UNAVAILABLE;
  return status >= 500 || status === 401 || status === 403 ? Code.INTERNAL : Code.OK;
}

/** @param {{method: string, url: URL, headers: Headers, body: Uint8Array, due: number}} message */
function exchange({ method, url, headers, body, due }) {
  const request = `${method} ${url.origin}${url.pathname}`; // for errors: a query may have a secret
  const lines = Array.from(headers, ([name, value]) => `${name}: ${value}\n`).join("");
  const timeout = due === Infinity ? 0 : Math.max(due - Date.now(), 1);
  const sent = host.send(`${method} ${url.href.split("#")[0]}\n${lines}`, body, timeout);
  const [status, answerLines, answer] = typeof sent === "number" ? [0, "", sent] : sent;
  if (typeof answer === "number") {
    heard.trouble = { code: answer, status: 0, request };
    const error = new TypeError(`${request}: ${troubles[answer] ?? "a call may send no more requests"}`);
    throw answer === Code.TIMEOUT ? Object.assign(error, { name: "TimeoutError" }) : error;
  }
  const code = codeOf(status);
  heard.trouble = code === Code.OK ? undefined : { code, status, request, retryAfter: /^retry-after: (.*)$/im.exec(answerLines)?.[1] };
  return { status, response: new Response({ request, url, status, lines: answerLines, body: answer, trouble: heard.trouble }) };
}

/** @type {(address: string | URL, options?: RequestInit) => Promise<Response>} */
function fetch(address, options = {}) {
  const caller = new Error(); // by the time of the request, the script is no longer on the stack
  return new Promise((resolve, reject) => {
    const headers = new Headers(options.headers);
    for (const name of hostsOwn) headers.delete(name);
    const due = options.signal instanceof AbortSignal ? options.signal.due : Infinity;
    const message = { method: (options.method ?? "GET").toUpperCase(), url: new URL(String(address)), headers, body: encodeBody(options.body, headers), due };
    unsent.push(() => {
      try {
        if (options.signal?.aborted) throw Object.assign(new Error("the request was aborted"), { name: "AbortError" });
        resolve(send(message, options.redirect));
      } catch (error) {
        reject(Object.assign(/** @type {Error} */ (error), { stack: caller.stack }));
      }
    });
  });
}

/**
 * Sends a request, and follows its redirects.
 * @param {Parameters<typeof exchange>[0]} message
 * @param {RequestInit["redirect"]} redirect
 */
function send(message, redirect) {
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    const { status, response } = exchange(message);
    const location = [301, 302, 303, 307, 308].includes(status) && response.headers.get("location");
    if (!location || redirect === "manual") {
      heard.answered ||= !heard.trouble;
      return Object.assign(response, { redirected: redirects > 0 });
    }
    if (redirect === "error") break;
    follow(message, status, new URL(location, message.url));
  }
  throw new TypeError(`${message.url.origin}${message.url.pathname}: too many redirects`);
}

/**
 * Changes a request as a redirect demands.
 * @param {Parameters<typeof exchange>[0]} message
 * @param {number} status
 * @param {URL} url
 */
function follow(message, status, url) {
  if (url.origin !== message.url.origin) {
    message.headers.delete("authorization");
    message.headers.delete("cookie");
  }
  const becomesGet = status === 303 ? message.method !== "HEAD" : status < 303 && message.method === "POST";
  if (becomesGet) {
    Object.assign(message, { method: "GET", body: new Uint8Array() });
    message.headers.delete("content-type");
  }
  message.url = url;
}

Object.assign(globalThis, { AbortController, AbortSignal, fetch, Headers });
