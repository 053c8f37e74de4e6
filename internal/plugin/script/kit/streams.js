// Streams, which are those of web-streams-polyfill.
import { BodyStream, concat } from "./body.js";
import { host } from "./host.js";

export const { ReadableStream, WritableStream, TransformStream, ByteLengthQueuingStrategy, CountQueuingStrategy } = host.require("kit/lib/web-streams-polyfill.js");

Object.setPrototypeOf(BodyStream.prototype, ReadableStream.prototype);

/**
 * Returns a stream with one chunk, which is read when somebody asks for it.
 * @param {() => Promise<unknown>} read gives bytes that the stream may detach
 */
export function streamOf(read) {
  return new ReadableStream({
    type: "bytes",
    async pull(/** @type {any} */ controller) {
      const bytes = /** @type {Uint8Array} */ (await read());
      if (bytes.length > 0) controller.enqueue(bytes);
      controller.close();
      controller.byobRequest?.respond(0);
    },
  });
}

/** @param {AsyncIterable<unknown>} source */
export function asStream(source) {
  if (source instanceof ReadableStream) return source;
  return ReadableStream.from((async function* () {
    for await (const chunk of source) yield typeof chunk === "string" ? host.encode(chunk) : chunk;
  })());
}

/** @param {{read: () => Promise<{done: boolean, value: unknown}>}} reader */
export async function collect(reader) {
  const chunks = [];
  for (let next; !(next = await reader.read()).done; ) {
    if (!(next.value instanceof Uint8Array)) throw new TypeError("the stream of a body must give Uint8Arrays; new TextEncoder().encode(…) makes one of a string");
    chunks.push(next.value);
  }
  return concat(chunks);
}
