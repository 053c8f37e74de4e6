// The older entry of Workers: addEventListener("fetch", …).
import { Event } from "./events.js";
import { fetch } from "./mirror.js";

/** @typedef {{waitUntil: (promise: unknown) => void, passThroughOnException: () => void, admit: (options: unknown) => unknown}} Context */

/** @type {Set<any>} */
export const listeners = new Set();

/** @type {(event: FetchEvent) => {response: unknown} | undefined} */
let answerOf;

export class FetchEvent extends Event {
  /** @type {{response: unknown} | undefined} */
  #answer;
  #context;

  static {
    answerOf = (event) => event.#answer;
  }

  /** @param {unknown} request @param {Context} context */
  constructor(request, context) {
    super("fetch");
    this.request = request;
    this.#context = context;
  }

  /** @param {unknown} response */
  respondWith(response) {
    if (this.#answer) throw new DOMException("respondWith has been called already", "InvalidStateError");
    this.#answer = { response };
  }

  /** @param {unknown} promise */
  waitUntil(promise) { this.#context.waitUntil(promise); }
  /** @param {unknown} options */
  admit(options) { return this.#context.admit(options); }
  passThroughOnException() { this.#context.passThroughOnException(); }
}

/** Stands in for the default export of a module. */
export const app = {
  /**
   * If no listener responds, the origin does. A listener that is async may still be checking the
   * request, so its end is awaited first.
   * @type {(request: unknown, env: unknown, context: Context) => Promise<unknown>}
   */
  async fetch(request, _env, context) {
    const event = new FetchEvent(request, context);
    for (const listener of listeners) {
      const running = typeof listener === "function" ? listener.call(globalThis, event) : listener.handleEvent(event);
      if (running instanceof Promise && !answerOf(event)) await running;
      const answer = answerOf(event);
      if (answer) return answer.response;
    }
    return fetch(request);
  },
};
