// Blob, File and FormData, and forms as bodies.
import { concat, ENCODE } from "./body.js";
import { bytesOf, textOf } from "./bytes.js";
import { host } from "./host.js";
import { URLSearchParams } from "./url.js";

/** @param {any} part */
function bytesOfPart(part) {
  if (part instanceof Blob) return part[ENCODE]()[0];
  return part instanceof ArrayBuffer || ArrayBuffer.isView(part) ? bytesOf(part) : host.encode(`${part}`);
}

export class Blob {
  #bytes;
  #type;

  /** @param {Iterable<unknown>} parts @param {{type?: string}} [options] */
  constructor(parts = [], options) {
    if (typeof parts !== "object" || !(Symbol.iterator in parts)) throw new TypeError("a list of parts expected");
    const type = `${options?.type ?? ""}`;
    this.#bytes = concat(Array.from(parts, bytesOfPart));
    this.#type = /[^ -~]/.test(type) ? "" : type.toLowerCase();
  }

  get size() { return this.#bytes.length; }
  get type() { return this.#type; }
  /** @type {(start?: number, end?: number, type?: string) => Blob} */
  slice(start, end, type) { return new Blob([this.#bytes.subarray(start, end)], { type }); }
  async text() { return textOf(this.#bytes); }
  async bytes() { return this.#bytes.slice(); }
  async arrayBuffer() { return this.#bytes.slice().buffer; }
  stream() { return host.require("kit/streams.js").streamOf(() => this.bytes()); }
  /** @returns {[Uint8Array, string]} */
  [ENCODE]() { return [this.#bytes.slice(), this.#type]; }
  get [Symbol.toStringTag]() { return "Blob"; }
}

export class File extends Blob {
  #name;
  #lastModified;

  /** @param {Iterable<unknown>} parts @param {string} name @param {{type?: string, lastModified?: number}} [options] */
  constructor(parts, name, options) {
    if (name === undefined) throw new TypeError("a file needs a name");
    super(parts, options);
    this.#name = `${name}`;
    this.#lastModified = Number(options?.lastModified ?? Date.now());
  }

  get name() { return this.#name; }
  get lastModified() { return this.#lastModified; }
  get [Symbol.toStringTag]() { return "File"; }
}

/** @type {(name: unknown, value: unknown, filename?: string) => [string, string | File]} */
function entryOf(name, value, filename) {
  const key = `${name}`.toWellFormed();
  if (value instanceof File) return [key, filename === undefined ? value : new File([value], filename, value)];
  if (value instanceof Blob) return [key, new File([value], filename ?? "blob", value)];
  if (filename !== undefined) throw new TypeError("only a Blob can have a file name");
  return [key, `${value}`.toWellFormed()];
}

/** @param {string} text */
const withCRLF = (text) => text.replace(/\r\n?|\n/g, "\r\n");
/** @param {string} name */
const quoted = (name) => `"${name.replace(/[\r\n"]/g, encodeURIComponent)}"`;

export class FormData {
  /** @type {[string, string | File][]} */
  #entries = [];

  /** @param {unknown} [form] */
  constructor(form) {
    if (form !== undefined) throw new TypeError("FormData takes no argument; use append");
  }

  /** @type {(name: string, value: unknown, filename?: string) => void} */
  append(name, value, filename) { this.#entries.push(entryOf(name, value, filename)); }

  /** @type {(name: string, value: unknown, filename?: string) => void} */
  set(name, value, filename) {
    const entry = entryOf(name, value, filename), first = this.#entries.findIndex(([its]) => its === entry[0]);
    this.delete(name);
    this.#entries.splice(first < 0 ? Infinity : first, 0, entry);
  }

  /** @param {string} name */
  delete(name) { this.#entries = this.#entries.filter(([its]) => its !== `${name}`); }
  /** @param {string} name */
  getAll(name) { return this.#entries.filter(([its]) => its === `${name}`).map(([, value]) => value); }
  /** @param {string} name */
  get(name) { return this.getAll(name)[0] ?? null; }
  /** @param {string} name */
  has(name) { return this.get(name) !== null; }
  /** @type {(visit: (value: unknown, name: string, form: FormData) => void, self?: unknown) => void} */
  forEach(visit, self) { this.#entries.forEach(([name, value]) => visit.call(self, value, name, this)); }
  keys() { return this.#entries.map(([name]) => name).values(); }
  values() { return this.#entries.map(([, value]) => value).values(); }
  entries() { return this.#entries.map((entry) => [...entry]).values(); }
  [Symbol.iterator]() { return this.entries(); }
  get [Symbol.toStringTag]() { return "FormData"; }

  /** @returns {[Uint8Array, string]} */
  [ENCODE]() {
    const boundary = `----form-${crypto.randomUUID()}`;
    const parts = this.#entries.flatMap(([name, value]) => {
      const head = `--${boundary}\r\nContent-Disposition: form-data; name=${quoted(withCRLF(name))}`;
      if (typeof value === "string") return [`${head}\r\n\r\n${withCRLF(value)}\r\n`];
      return [`${head}; filename=${quoted(value.name)}\r\nContent-Type: ${value.type || "application/octet-stream"}\r\n\r\n`, value, "\r\n"];
    });
    return [concat([...parts, `--${boundary}--\r\n`].map(bytesOfPart)), `multipart/form-data; boundary=${boundary}`];
  }
}

/** @type {(bytes: Uint8Array, part: Uint8Array, from: number) => number} */
function indexOf(bytes, part, from) {
  let at = bytes.indexOf(part[0], from);
  while (at >= 0 && !part.every((byte, i) => bytes[at + i] === byte)) at = bytes.indexOf(part[0], at + 1);
  return at;
}

const malformed = () => new TypeError("the body is no valid multipart/form-data");

/** @type {(form: FormData, part: Uint8Array) => void} */
function appendPart(form, part) {
  const end = indexOf(part, host.encode("\r\n\r\n"), 0), head = host.decode(part.subarray(0, Math.max(end, 0))), content = part.subarray(end + 4);
  const disposition = /^content-disposition: *form-data(;.*)$/im.exec(head)?.[1] ?? "";
  const parameters = new Map(Array.from(disposition.matchAll(/; *([\w*]+)=(?:"([^"]*)"|([^;]*))/g), ([, key, text, token]) => [key.toLowerCase(), (text ?? token).replace(/%(0A|0D|22)/gi, decodeURIComponent)]));
  const name = parameters.get("name"), filename = parameters.get("filename");
  if (name === undefined) throw malformed();
  if (/^content-transfer-encoding: *(base64|quoted)/im.test(head)) throw new TypeError("a form with Content-Transfer-Encoding is not supported");
  form.append(name, filename === undefined ? host.decode(content) : new File([content], filename, { type: /^content-type: *(.*)$/im.exec(head)?.[1] ?? "text/plain" }));
}

/** @type {(bytes: Uint8Array, type: string) => FormData} */
export function parseForm(bytes, type) {
  const form = new FormData();
  if (/^application\/x-www-form-urlencoded *(;|$)/i.test(type)) {
    for (const [name, value] of new URLSearchParams(host.decode(bytes))) form.append(name, value);
    return form;
  }
  const [, text, token] = /^multipart\/form-data *;.*?\bboundary=(?:"([^"]+)"|([^; ]+))/i.exec(type) ?? [];
  if (!(text ?? token)) throw new TypeError("Content-Type: multipart/form-data or application/x-www-form-urlencoded expected");
  const delimiter = host.encode(`\r\n--${text ?? token}`), all = concat([delimiter.subarray(0, 2), bytes]);
  for (let at = indexOf(all, delimiter, 0); at >= 0; ) {
    const start = at + delimiter.length;
    if (host.decode(all.subarray(start, start + 2)) === "--") return form;
    at = indexOf(all, delimiter, start);
    if (at >= 0) appendPart(form, all.subarray(start, at));
  }
  throw malformed();
}
