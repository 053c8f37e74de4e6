// Bodies that flow through a handler. The host holds one piece of each, and the script waits until that has gone.
//
// To flow has a price: the head is sent before the end is known, so a failure can only cut the body, and
// the node cannot keep it. So a stream is gathered first, and is sent whole if it ends in time.
import { concat, hasEvents } from "./body.js";
import { about, Code, host } from "./host.js";
import { checkOwner, current } from "./loop.js";
import { bytesIn, streamOfPieces } from "./streams.js";

/**
 * @typedef {import("./loop.js").Call} Call
 * @typedef {import("./exchange.js").Remote} Remote
 * @typedef {import("./streams.js").Reader} Reader
 */

const MOST_GATHERED = 4 << 20;
/** A stream that need not be gathered flows after this many chunks, because that renews its work. */
const MOST_CHUNKS = 256;
const MOST_WRITTEN = 128 << 10;

/** @type {WeakSet<Call>} the calls that read events, and so probably send some */
const relays = new WeakSet();

/**
 * Gives the host an order of docs/extend/plugin-abi.md. Returns its result, which may say to wait.
 * @type {(verb: string, argument: string | number, piece?: Uint8Array) => number}
 */
export function order(verb, argument, piece) {
  const result = host.httpStart(`:${verb}: ${argument}`, piece, 0);
  if (result < 0 && result !== Code.WAITS) throw failure(result);
  return result;
}

/** @param {number} code */
const failure = (code) => new TypeError(`the stream has failed: ${host.lastError() || `code ${code}`}`);

/** @type {(handle: number, length: number) => Uint8Array | undefined} length is the result of the order next */
export const pieceOf = (handle, length) => (length > 0 ? /** @type {Uint8Array} */ (host.httpBytes(handle, length)) : undefined);

/**
 * Cuts bytes into what the host takes at a time.
 * @param {Uint8Array} bytes
 */
export function* piecesOf(bytes) {
  for (let at = 0; at < bytes.length; at += MOST_WRITTEN) yield bytes.subarray(at, at + MOST_WRITTEN);
}

/** @param {Remote} remote */
async function nextPiece(remote) {
  const { call, handle, signal } = remote;
  for (;;) {
    checkOwner(call);
    signal?.throwIfAborted();
    const length = order("next", handle);
    if (length !== Code.WAITS) return pieceOf(handle, length);
    const { promise, resolve, reject } = Promise.withResolvers(), wake = () => resolve(call.waits.delete(handle));
    call.waits.set(handle, { onEvent: wake, reject });
    signal?.addEventListener("abort", wake);
    await promise;
    signal?.removeEventListener("abort", wake);
  }
}

/**
 * A script with a manifest gets a body in one chunk, and may search that for a text. Only events, and
 * what lies beyond the limit, come in pieces.
 * @param {Remote} remote
 */
async function firstPiece(remote) {
  checkOwner(remote.call);
  if (hasEvents(remote)) relays.add(remote.call);
  else if (!about.worker) return gatherPieces(remote);
  return nextPiece(remote);
}

/** @param {Remote} remote */
async function gatherPieces(remote) {
  const pieces = [];
  for (let size = 0, piece; size < MOST_GATHERED && (piece = await nextPiece(remote)); size += piece.length) pieces.push(piece);
  return pieces.length === 1 ? pieces[0] : concat(pieces);
}

/**
 * Returns the stream of a body that is in the host. Clones share one that is loaded whole.
 * @param {Remote} remote
 */
export function streamOfRemote(remote) {
  const { call, handle } = remote;
  let begun = false;
  const next = async () => {
    if (begun) return remote.shared ? undefined : nextPiece(remote);
    begun = true;
    if (!remote.shared) return firstPiece(remote);
    remote.signal?.throwIfAborted();
    return /** @type {Uint8Array} */ (remote.read(await remote.load(), false));
  };
  const cancel = () => {
    if (remote.shared || current !== call) return;
    call.waits.delete(handle);
    order("end", handle);
  };
  return streamOfPieces(next, cancel);
}

/**
 * Reads a stream that is to be sent. Returns its bytes if it ends in time, or else a pipe that the caller must fill.
 * @param {Reader} reader
 * @param {Call} call
 * @param {boolean} patient it is gathered even while it waits
 * @returns {Promise<Uint8Array | Pipe>}
 */
export async function gather(reader, call, patient) {
  const chunks = [], hurries = () => !patient || relays.has(call);
  /** @type {(none: undefined) => void} */
  let giveUp;
  const beforeWait = () => hurries() && (giveUp(undefined), (call.beforeWait?.delete(beforeWait) ?? false));
  (call.beforeWait ??= new Set()).add(beforeWait);
  try {
    for (let size = 0; ; ) {
      const reading = reader.read();
      /** @type {import("./streams.js").Read | undefined} */
      const next = await new Promise((resolve, reject) => reading.then((giveUp = resolve), reject));
      if (next?.done) return concat(chunks);
      const chunk = next && bytesIn(next.value), isLong = chunks.length >= MOST_CHUNKS && hurries();
      if (!chunk || isLong || (size += chunk.length) > MOST_GATHERED) return new Pipe(call, reader, chunks, reading);
      chunks.push(chunk);
    }
  } finally {
    call.beforeWait.delete(beforeWait);
  }
}

/** @type {(call: Call) => boolean} whether a response or a request of the call has a body that flows */
export const sendsFlow = (call) => call.waits.values().some((wait) => wait instanceof Pipe);

/** A body in the host that gets the chunks of a stream, each when the one before has gone. */
export class Pipe {
  handle = order("pipe", "");
  /** Whoever was to get the body has left. */
  deserted = false;
  /** @type {((none?: unknown) => void) | undefined} ends the wait for a piece */
  #onGone;

  /**
   * @param {Call} call
   * @param {Reader} reader
   * @param {Uint8Array[]} gathered
   * @param {Promise<import("./streams.js").Read>} reading the chunk after those
   */
  constructor(call, reader, gathered, reading) {
    this.call = call;
    this.reader = reader;
    this.gathered = gathered;
    this.reading = reading;
  }

  /** Writes the whole stream. If that fails, the body has no end, so that nobody takes a part for all. */
  async fill() {
    const { call, handle, reader } = this;
    call.waits.set(handle, this);
    try {
      await this.#write(concat(this.gathered.splice(0)));
      for (let next = await this.reading; !next.done && !this.deserted; next = await reader.read()) await this.#write(bytesIn(next.value));
      if (!this.deserted) order("end", handle);
    } catch (error) {
      reader.cancel(error).catch(() => {});
      if (current === call) host.httpClose(handle);
      if (!this.deserted) throw error;
    } finally {
      call.waits.delete(handle);
    }
  }

  /** @param {Uint8Array} bytes */
  async #write(bytes) {
    for (const piece of piecesOf(bytes)) {
      if (!this.deserted && this.#offer(piece) === Code.WAITS) await new Promise((resolve) => (this.#onGone = resolve));
    }
  }

  onEvent() {
    this.call.waits.set(this.handle, this);
    if (this.#offer(undefined) === Code.OK) this.#onGone?.();
  }

  /** @param {Uint8Array | undefined} piece without one, the host only says whether the last has gone */
  #offer(piece) {
    const code = host.httpStart(`:write: ${this.handle}`, piece, 0);
    if (code === Code.UNAVAILABLE) this.reject(new DOMException("nobody reads the body any more", "AbortError"));
    else if (code < 0 && code !== Code.WAITS) throw failure(code);
    return code;
  }

  /** @param {unknown} reason */
  reject(reason) {
    this.deserted = true;
    this.reader.cancel(reason).catch(() => {});
    this.#onGone?.();
  }
}
