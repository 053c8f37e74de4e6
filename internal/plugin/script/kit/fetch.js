// fetch, over the host's HTTP. A request is complete when fetch returns, so requests never overlap.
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

/** What the registry has said in the present call. */
export const heard = {
  /** Whether some request got an answer that tells something. */
  answered: false,
  /**
   * What went wrong with the last request. status is 0 without an answer.
   * @type {{code: number, status: number, request: string, retryAfter?: string | null} | undefined}
   */
  trouble: undefined,
};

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
  #lines;
  #body;
  /** @type {Headers | undefined} */
  #headers;

  /** @param {{request: string, url: URL, status: number, lines: string, body: Uint8Array}} answer */
  constructor({ request, url, status, lines, body }) {
    this.url = url.href;
    this.status = status;
    this.ok = status >= 200 && status < 300;
    this.#request = request;
    this.#lines = lines;
    this.#body = body;
  }

  /** Most scripts read none, and parsing them takes longer than a small body. */
  get headers() {
    return (this.#headers ??= new Headers(Array.from(this.#lines.matchAll(/(.+?): (.*)\n/g), (line) => line.slice(1))));
  }

  async bytes() { return this.#body; }
  async arrayBuffer() { return this.#body.buffer; }
  async text() { return textOf(this.#body); }

  async json() {
    try {
      return JSON.parse(textOf(this.#body));
    } catch (cause) {
      throw new SyntaxError(`${this.#request}: status ${this.status}, and the body is no JSON`, { cause });
    }
  }
}

/** Only the form that limits a request's time, since nothing else runs during a request. */
class AbortSignal {
  due = Infinity;

  /** @param {number} ms */
  static timeout(ms) {
    return Object.assign(new AbortSignal(), { due: Date.now() + ms });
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
  return status >= 500 || status === 401 ? Code.INTERNAL : Code.OK;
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
    const error = new TypeError(`${request}: ${troubles[answer] ?? "it cannot be sent now: fetch works within lookup, list and poll"}`);
    throw answer === Code.TIMEOUT ? Object.assign(error, { name: "TimeoutError" }) : error;
  }
  const response = new Response({ request, url, status, lines: answerLines, body: answer });
  const code = codeOf(status);
  heard.trouble = code === Code.OK ? undefined : { code, status, request, retryAfter: response.headers.get("retry-after") };
  return response;
}

/** @type {(address: string | URL, options?: RequestInit) => Promise<Response>} */
async function fetch(address, options = {}) {
  const headers = new Headers(options.headers);
  for (const name of hostsOwn) headers.delete(name);
  const due = options.signal instanceof AbortSignal ? options.signal.due : Infinity;
  const message = { method: (options.method ?? "GET").toUpperCase(), url: new URL(String(address)), headers, body: encodeBody(options.body, headers), due };
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    const response = exchange(message);
    const location = [301, 302, 303, 307, 308].includes(response.status) && response.headers.get("location");
    if (!location || options.redirect === "manual") {
      heard.answered ||= !heard.trouble;
      return Object.assign(response, { redirected: redirects > 0 });
    }
    if (options.redirect === "error") break;
    follow(message, response.status, new URL(location, message.url));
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

Object.assign(globalThis, { AbortSignal, fetch, Headers });
