// A handler's CompressionStream and DecompressionStream. The host does their work, and only as fast as the script reads.
import { bytesOf } from "./bytes.js";
import { order, pieceOf, piecesOf, sendsFlow } from "./flow.js";
import { host } from "./host.js";
import { checkOwner, current } from "./loop.js";
import { ByteLengthQueuingStrategy, streamOfPieces, TransformStream } from "./streams.js";

const FORMATS = ["gzip", "deflate", "deflate-raw"];

/** A script may write this much, and one chunk more, before it begins to read. Workers rely on that. */
const MOST_UNREAD = 1 << 20;

/**
 * Returns whether a read is still open when the call has nothing else to do, while somebody waits for a body that flows.
 * A body that is sent whole never pauses, so its packed bytes do not depend on how its input has come.
 * @param {import("./loop.js").Call} call
 * @param {Promise<unknown>} reading
 */
async function pauses(call, reading) {
  const { promise, resolve, reject } = Promise.withResolvers();
  const hooks = (call.beforeWait ??= new Set());
  const beforeWait = () => {
    if (!sendsFlow(call)) return false;
    resolve(true);
    return hooks.delete(beforeWait);
  };
  hooks.add(beforeWait);
  reading.then(() => resolve(false), reject);
  try {
    return await promise;
  } finally {
    hooks.delete(beforeWait);
  }
}

/**
 * Yields what a coder of the host makes of a stream.
 * @param {import("./streams.js").Reader} input
 * @param {string} verb
 * @param {string} format
 */
async function* coded(input, verb, format) {
  const call = current;
  let handle = 0;
  /** @type {typeof order} */
  const ask = (...args) => (checkOwner(call), order(...args));
  function* output() {
    for (let piece; (piece = pieceOf(handle, ask("next", handle))); ) yield piece;
  }
  try {
    handle = ask(verb, format);
    for (let reading = input.read(), next; !(next = await reading).done; ) {
      for (const piece of piecesOf(/** @type {Uint8Array} */ (next.value))) {
        ask("write", handle, piece);
        yield* output();
      }
      reading = input.read();
      if (verb === "pack" && call && (await pauses(call, reading))) {
        ask("flush", handle);
        yield* output();
      }
    }
    ask("end", handle);
    yield* output();
  } catch (error) {
    input.cancel(error).catch(() => {});
    throw error;
  } finally {
    if (current === call) host.httpClose(handle);
  }
}

class Coder {
  #readable;
  #writable;

  /** @param {string} verb @param {unknown} format */
  constructor(verb, format) {
    if (!FORMATS.includes(`${format}`)) throw new TypeError(`the format is ${format}; gzip, deflate or deflate-raw expected`);
    if (!current) throw new Error("compression works within a function that the node calls, and not at the top level");
    /** @type {(chunk: ArrayBuffer, out: any) => void} */
    const transform = (chunk, out) => out.enqueue(bytesOf(chunk).slice());
    const queue = new TransformStream({ transform }, undefined, new ByteLengthQueuingStrategy({ highWaterMark: MOST_UNREAD }));
    const input = queue.readable.getReader(), pieces = coded(input, verb, `${format}`);
    this.#writable = queue.writable;
    this.#readable = streamOfPieces(async () => (await pieces.next()).value ?? undefined, (reason) => input.cancel(reason).then(() => pieces.return()));
  }

  get readable() { return this.#readable; }
  get writable() { return this.#writable; }
}

export class CompressionStream extends Coder {
  /** @param {string} format */
  constructor(format) { super("pack", format); }
  get [Symbol.toStringTag]() { return "CompressionStream"; }
}

export class DecompressionStream extends Coder {
  /** @param {string} format */
  constructor(format) { super("unpack", format); }
  get [Symbol.toStringTag]() { return "DecompressionStream"; }
}
