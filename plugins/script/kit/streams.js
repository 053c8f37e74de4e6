// Streams, which are those of web-streams-polyfill.
import { BodyStream, concat } from "./body.js";
import { bytesOf } from "./bytes.js";
import { host } from "./host.js";

export const { ReadableStream, WritableStream, TransformStream, ByteLengthQueuingStrategy, CountQueuingStrategy } = host.require("kit/lib/web-streams-polyfill.js");

Object.setPrototypeOf(BodyStream.prototype, ReadableStream.prototype);

/**
 * Returns a stream whose chunks are read when somebody asks for them.
 * @param {() => Promise<Uint8Array | undefined>} next gives bytes that the stream may detach, and none at the end
 * @param {(reason: unknown) => unknown} [cancel]
 */
export function streamOfPieces(next, cancel) {
  let cancelled = false;
  return new ReadableStream({
    type: "bytes",
    async pull(/** @type {any} */ controller) {
      const bytes = await next();
      if (cancelled) return;
      if (bytes?.length) return controller.enqueue(bytes);
      controller.close();
      controller.byobRequest?.respond(0);
    },
    cancel: (/** @type {unknown} */ reason) => ((cancelled = true), cancel?.(reason)),
  });
}

/**
 * Returns a stream with one chunk.
 * @param {() => Promise<Uint8Array | undefined>} read
 */
export function streamOf(read) {
  let given = false;
  return streamOfPieces(async () => (given ? undefined : ((given = true), read())));
}

/** @param {AsyncIterable<unknown>} source */
export function asStream(source) {
  if (source instanceof ReadableStream) return source;
  return ReadableStream.from((async function* () {
    for await (const chunk of source) yield typeof chunk === "string" ? host.encode(chunk) : chunk;
  })());
}

/**
 * @typedef {{done: boolean, value: unknown}} Read
 * @typedef {{read: () => Promise<Read>, cancel: (reason?: unknown) => Promise<void>}} Reader
 */

/** @param {unknown} chunk of the stream of a body */
export function bytesIn(chunk) {
  if (chunk instanceof Uint8Array) return chunk;
  if (chunk instanceof ArrayBuffer || ArrayBuffer.isView(chunk)) return bytesOf(chunk);
  throw new TypeError("the stream of a body must give Uint8Arrays; new TextEncoder().encode(…) makes one of a string");
}

/** @param {Reader} reader */
export async function collect(reader) {
  const chunks = [];
  for (let next; !(next = await reader.read()).done; ) chunks.push(bytesIn(next.value));
  return concat(chunks);
}
