// The globals that all scripts have, beside those of the language.
import { host } from "./host.js";
import { show } from "./script.js";
import { URL, URLSearchParams } from "./url.js";

/**
 * Returns the bytes of a buffer or of a view, without a copy.
 * @param {ArrayBuffer | ArrayBufferView} source
 */
export function bytesOf(source) {
  return ArrayBuffer.isView(source) ? new Uint8Array(source.buffer, source.byteOffset, source.byteLength) : new Uint8Array(source);
}

/** @param {Uint8Array} bytes */
export function textOf(bytes) {
  const marked = bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf;
  return host.decode(marked ? bytes.subarray(3) : bytes);
}

class TextEncoder {
  encoding = "utf-8";

  encode(text = "") {
    return host.encode(String(text).toWellFormed());
  }
}

class TextDecoder {
  encoding = "utf-8";

  constructor(label = "utf-8") {
    if (!/^utf-?8$/i.test(label)) throw new RangeError(`the encoding ${label} is not supported; utf-8 expected`);
  }

  /** @param {ArrayBuffer | ArrayBufferView} source */
  decode(source = new Uint8Array()) {
    return textOf(bytesOf(source));
  }
}

const crypto = {
  /** @param {ArrayBufferView} array */
  getRandomValues(array) {
    host.random(bytesOf(array));
    return array;
  },

  randomUUID() {
    const bytes = new Uint8Array(16);
    host.random(bytes);
    bytes[6] = (bytes[6] & 0x0f) | 0x40;
    bytes[8] = (bytes[8] & 0x3f) | 0x80;
    const hex = Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
    return hex.replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  },
};

/** @type {(level: number) => (...values: unknown[]) => void} */
const logger = (level) => (...values) => {
  const rest = values.slice(1);
  const first = typeof values[0] === "string"
    ? values[0].replace(/%[sdifjoO]/g, (verb) => (rest.length > 0 ? show(rest.shift()) : verb))
    : values.slice(0, 1).map(show).join("");
  host.log(level, [first, ...rest.map(show)].join(" "));
};

const console = { debug: logger(1), log: logger(2), info: logger(2), warn: logger(3), error: logger(4) };

Object.assign(globalThis, { config: JSON.parse(host.config()), console, crypto, TextDecoder, TextEncoder, URL, URLSearchParams });
