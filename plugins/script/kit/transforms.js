// The standard streams that convert text and bytes, and the two of Cloudflare Workers that only pass bytes on.
import { bytesOf, TextDecoder } from "./bytes.js";
import { host } from "./host.js";
import { TransformStream } from "./streams.js";

/** @typedef {{enqueue: (chunk: unknown) => void}} Controller */

export class TextDecoderStream extends TransformStream {
  #decoder;

  /** @param {string} [label] @param {{fatal?: boolean, ignoreBOM?: boolean}} [options] */
  constructor(label, options) {
    const decoder = new TextDecoder(label, options);
    /** @type {(out: Controller, text: string) => unknown} */
    const give = (out, text) => text === "" || out.enqueue(text);
    super({
      transform: (/** @type {ArrayBuffer} */ chunk, /** @type {Controller} */ out) => give(out, decoder.decode(bytesOf(chunk), { stream: true })),
      flush: (/** @type {Controller} */ out) => give(out, decoder.decode()),
    });
    this.#decoder = decoder;
  }

  get encoding() { return this.#decoder.encoding; }
  get fatal() { return this.#decoder.fatal; }
  get ignoreBOM() { return this.#decoder.ignoreBOM; }
  get [Symbol.toStringTag]() { return "TextDecoderStream"; }
}

export class TextEncoderStream extends TransformStream {
  constructor() {
    let half = ""; // of a surrogate pair, with which the last chunk has ended
    /** @type {(out: Controller, text: string) => unknown} */
    const give = (out, text) => text === "" || out.enqueue(host.encode(text));
    super({
      transform(/** @type {unknown} */ chunk, /** @type {Controller} */ out) {
        const text = `${half}${chunk}`, isCut = (text.charCodeAt(text.length - 1) & 0xfc00) === 0xd800;
        half = isCut ? text.slice(-1) : "";
        give(out, isCut ? text.slice(0, -1) : text);
      },
      flush: (/** @type {Controller} */ out) => give(out, half),
    });
  }

  get encoding() { return "utf-8"; }
  get [Symbol.toStringTag]() { return "TextEncoderStream"; }
}

/** @param {string | ArrayBuffer} chunk */
const copyOf = (chunk) => (typeof chunk === "string" ? host.encode(chunk) : bytesOf(chunk).slice());

export class IdentityTransformStream extends TransformStream {
  constructor() {
    super({ transform: (/** @type {string | ArrayBuffer} */ chunk, /** @type {Controller} */ out) => out.enqueue(copyOf(chunk)) });
  }
}

export class FixedLengthStream extends TransformStream {
  /** @param {number | bigint} length */
  constructor(length) {
    let left = Number(length);
    if (!Number.isSafeInteger(left) || left < 0) throw new TypeError(`the length is ${length}; a number of bytes expected`);
    super({
      transform(/** @type {string | ArrayBuffer} */ chunk, /** @type {Controller} */ out) {
        const bytes = copyOf(chunk);
        if ((left -= bytes.length) < 0) throw new TypeError(`the stream has more than its ${length} bytes`);
        out.enqueue(bytes);
      },
      flush() {
        if (left > 0) throw new TypeError(`the stream has fewer than its ${length} bytes`);
      },
    });
  }
}
