// What the engine's C gives the kit. A script sees none of it.

/**
 * @typedef {object} Common
 * @property {(file: string) => [Record<string, any>, Promise<void>]} load runs the script; returns its exports and its end
 * @property {() => string} config
 * @property {() => string} about
 * @property {(level: number, line: string) => void} log
 * @property {(why: string) => void} error
 * @property {() => void} runJobs runs what promises have made ready
 * @property {(text: string) => Uint8Array} encode
 * @property {(bytes: Uint8Array) => string} decode
 * @property {(bytes: Uint8Array) => void} random
 * @property {(request: string, data: Uint8Array) => Uint8Array} crypto see crypto.go; it throws the host's error
 * @property {(value: unknown) => unknown} clone
 * @property {[Promise<unknown>, unknown, boolean][]} rejections promises, why they were rejected, and whether they have a handler
 *
 * @typedef {object} OfFilters
 * @property {() => Instance[]} instances
 * @property {(index: number) => string | undefined} slot
 * @property {() => string} name
 * @property {() => string} document
 * @property {(document: string) => void} replace
 * @property {ArrayBuffer} out
 *
 * @typedef {object} OfAdapters Their numbers below 0 are codes of the ABI.
 * @property {(slot: number) => string | undefined} input
 * @property {(kind: number, text: string) => number} output
 * @property {(op: number, name: string, record: string) => number} emit
 * @property {(head: string, body: Uint8Array, timeout: number) => number | [number, string, Uint8Array | number]} send
 * @property {(ms: number) => void} sleep
 */

/** @type {Common & OfFilters & OfAdapters} */
export const host = Reflect.get(globalThis, "edgecacheHost");
Reflect.deleteProperty(globalThis, "edgecacheHost");

/**
 * The name of the script's file, and what its manifest says.
 * @type {{file: string, headers: string[], query: string[], attrs: string[], record: string[], rewrites: boolean}}
 */
export const about = JSON.parse(host.about());

export const Code = { OK: 0, NOT_FOUND: -1, UNAVAILABLE: -2, TIMEOUT: -3, DENIED: -4, INVALID: -5, TOO_LARGE: -6, INTERNAL: -7, RATE_LIMITED: -9 };
