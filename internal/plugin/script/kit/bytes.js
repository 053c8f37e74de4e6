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

export class TextEncoder {
  encoding = "utf-8";

  encode(text = "") {
    return host.encode(String(text).toWellFormed());
  }
}

export class TextDecoder {
  encoding = "utf-8";

  constructor(label = "utf-8") {
    if (!/^utf-?8$/i.test(label)) throw new RangeError(`the encoding ${label} is not supported; utf-8 expected`);
  }

  /** @param {ArrayBuffer | ArrayBufferView} source */
  decode(source = new Uint8Array()) {
    return textOf(bytesOf(source));
  }
}
