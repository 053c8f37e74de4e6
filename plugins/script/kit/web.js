// The globals of scripts that can wait: adapters and handlers. Each kind adds its own fetch.
import "./globals.js";
import { stopwatch, timers } from "./timers.js";
import { Headers } from "./headers.js";
import { host } from "./host.js";
import { Request } from "./request.js";
import { Response } from "./response.js";

Object.assign(globalThis, timers, { Headers, Request, Response });
Object.assign(console, stopwatch);

/** Most scripts need none of these, so their modules are loaded at the first use. */
const rare = {
  "kit/transforms.js": ["TextDecoderStream", "TextEncoderStream", "IdentityTransformStream", "FixedLengthStream"],
  "kit/events.js": ["AbortController", "AbortSignal", "Event", "EventTarget"],
  "kit/forms.js": ["Blob", "File", "FormData"],
  "kit/streams.js": ["ReadableStream", "WritableStream", "TransformStream", "ByteLengthQueuingStrategy", "CountQueuingStrategy"],
};

for (const [module, names] of Object.entries(rare)) defineRare(module, names);

/** @type {(module: string, names: string[]) => void} makes globals of the exports of a module that is loaded at the first use */
export function defineRare(module, names) {
  for (const name of names) {
    const set = (/** @type {unknown} */ value) => (Object.defineProperty(globalThis, name, { value, writable: true, configurable: true }), value);
    Object.defineProperty(globalThis, name, { get: () => set(host.require(module)[name]), set, configurable: true });
  }
}
