// Conversions between bytes and text.
import { host } from "./host.js";

/**
 * Returns the bytes of a buffer or of a view, without a copy.
 * @param {ArrayBuffer | ArrayBufferView} source
 */
export function bytesOf(source) {
  if (source instanceof ArrayBuffer) return new Uint8Array(source);
  if (!ArrayBuffer.isView(source)) throw new TypeError(`bytes expected, not ${typeof source}; new TextEncoder().encode(…) makes them of a string`);
  return new Uint8Array(source.buffer, source.byteOffset, source.byteLength);
}

/** @param {Uint8Array} bytes */
export function textOf(bytes) {
  const marked = bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf;
  return host.decode(marked ? bytes.subarray(3) : bytes);
}

/** @param {number} byte */
const continues = (byte) => (byte & 0xc0) === 0x80;

export class TextEncoder {
  get encoding() { return "utf-8"; }

  encode(text = "") {
    return host.encode(`${text}`);
  }

  /** @type {(text: string, target: Uint8Array) => {read: number, written: number}} */
  encodeInto(text, target) {
    if (typeof text !== "string" || !(target instanceof Uint8Array)) throw new TypeError("a string and a Uint8Array expected");
    const bytes = host.encode(text.slice(0, target.length + 1));
    let written = Math.min(bytes.length, target.length);
    while (continues(bytes[written])) written--;
    target.set(bytes.subarray(0, written));
    return { read: host.decode(bytes.subarray(0, written)).length, written };
  }

  get [Symbol.toStringTag]() { return "TextEncoder"; }
}

/**
 * Returns where a character begins that further bytes could complete, or else the length.
 * @param {Uint8Array} bytes
 */
function unfinishedAt(bytes) {
  let at = bytes.length - 1;
  while (at > bytes.length - 3 && continues(bytes[at])) at--;
  const first = bytes[at], needs = 2 + Number(first >= 0xe0) + Number(first >= 0xf0);
  const begun = first >= 0xc2 && first <= 0xf4 && bytes.length - at < needs;
  // The beginning of a character is one mistake. With a wrong second byte, there are more.
  return begun && host.decode(bytes.subarray(at)).length === 1 ? at : bytes.length;
}

const NOTHING = new Uint8Array();
const UTF8 = /^[\t\n\f\r ]*(utf-?8|unicode-1-1-utf-8)[\t\n\f\r ]*$/i;

export class TextDecoder {
  #fatal;
  #ignoreBOM;
  #unfinished = NOTHING;
  /** Whether the present stream has given text, after which a byte order mark is a character. */
  #begun = false;

  /**
   * @param {string} label
   * @param {{fatal?: boolean, ignoreBOM?: boolean}} [options]
   */
  constructor(label = "utf-8", options) {
    if (!UTF8.test(label)) throw new RangeError(`the encoding ${label} is not supported; utf-8 expected`);
    this.#fatal = Boolean(options?.fatal);
    this.#ignoreBOM = Boolean(options?.ignoreBOM);
  }

  get encoding() { return "utf-8"; }
  get fatal() { return this.#fatal; }
  get ignoreBOM() { return this.#ignoreBOM; }

  /** @type {(source?: ArrayBuffer | ArrayBufferView, options?: {stream?: boolean}) => string} */
  decode(source = NOTHING, options) {
    const bytes = joined(this.#unfinished, bytesOf(source)), begun = this.#begun;
    const end = options?.stream ? unfinishedAt(bytes) : bytes.length;
    this.#unfinished = NOTHING;
    this.#begun = false;
    const text = host.decode(bytes.subarray(0, end), this.#fatal);
    if (options?.stream) {
      this.#unfinished = bytes.slice(end);
      this.#begun = begun || text !== "";
    }
    return text[0] === "\ufeff" && !begun && !this.#ignoreBOM ? text.slice(1) : text;
  }

  get [Symbol.toStringTag]() { return "TextDecoder"; }
}

/** @type {(first: Uint8Array, second: Uint8Array) => Uint8Array} */
function joined(first, second) {
  if (first.length === 0) return second;
  const both = new Uint8Array(first.length + second.length);
  both.set(first);
  both.set(second, first.length);
  return both;
}
