// What the engine's C gives the kit. A script sees none of it.

/**
 * @typedef {object} Common
 * @property {(file: string, framesFile: string) => [Record<string, any>, Promise<void>]} load runs the script; returns its exports and its end
 * @property {(name: string) => any} require runs a module such as kit/url.js unless it has run, and returns its named exports
 * @property {() => string} config
 * @property {() => string} about
 * @property {(level: number, line: string) => void} log
 * @property {(why: string) => void} error
 * @property {(owner: number) => void} enter each `await` and `then` from now on belongs to this owner, and so does what follows from it; at first 0
 * @property {() => boolean} runJobs runs what promises have made ready for the present owner; returns whether other owners have something ready
 * @property {() => number[]} readyOwners the owner of each job that is ready
 * @property {(value: unknown, onResult: (result: unknown) => void, onError: (error: unknown) => void) => void} watch is Promise.resolve(value).then without a new promise
 * @property {() => any[]} callers the two innermost calls in the script, each as its function and then an offset in that
 * @property {(callee: Function, offset: number) => [number, number]} position the line and the column
 * @property {() => number} asked counts how often anybody has asked the clock (Date, performance) or chance (Math.random, random), or got what another owner but 0 has settled
 * @property {() => number} now milliseconds of a clock that never goes back; `asked` does not count it
 * @property {(text: string) => Uint8Array} encode a lone surrogate becomes U+FFFD
 * @property {(bytes: Uint8Array, fatal?: boolean) => string} decode what is not UTF-8 becomes U+FFFD, or with fatal a TypeError
 * @property {(text: string) => boolean} isPlainPath if so, it is a path with a query that a URL leaves as it is
 * @property {(value: unknown) => value is string} isPlainValue if so, Headers take it as it is
 * @property {(bytes: Uint8Array) => void} random
 * @property {(request: string, data: Uint8Array) => Uint8Array} crypto see crypto.go; it throws the host's error
 * @property {(value: unknown) => unknown} clone
 * @property {[Promise<unknown>, unknown, boolean][]} rejections promises, why they were rejected, and whether they have a handler
 * @property {(input: string, base?: ParsedURL) => ParsedURL | undefined} parseURL
 * @property {(url: ParsedURL, part: number) => string} urlPart
 * @property {(url: ParsedURL, part: number, value: string) => void} setURLPart ignores a value that the part cannot have
 * @typedef {object} ParsedURL
 *
 * @typedef {object} OfFilters
 * @property {(memory: number) => void} keepLists lets the objects of earlier frames take a part of a memory of so many bytes
 * @property {() => Instance[]} instances a new list each time, which the script may sort
 * @property {(chosen: unknown[]) => number | undefined} choose the verdict without flags, if a plain array has the instances themselves, each at most once
 * @property {(prototype: object, names: string[], first: number, ...values: unknown[]) => any} withSlots an object whose first names have the values, and the others the texts of the slots from first on
 * @property {() => string} name
 * @property {() => string} document
 * @property {(position: number, hundredths: number) => void} setWeight
 * @property {(position: number, priority: number) => void} setPriority
 * @property {(document: string) => void} replace
 * @property {ArrayBuffer} out
 * @property {object} instancePrototype
 *
 * @typedef {object} OfCalls Adapters and handlers have these imports of docs/extend/plugin-abi.md. Numbers below 0 are its codes.
 * @property {() => number} callID
 * @property {(slot: number) => string | undefined} input
 * @property {(head: string, body: Payload, timeout: number) => number} httpStart
 * @property {(handle: number) => number} httpStatus
 * @property {(handle: number, name: string) => string | undefined} httpHeader its values joined by LF; for "", all as lines `Name: value`
 * @property {(handle: number) => number} httpLoad
 * @property {(handle: number, length: number) => Uint8Array | number} httpBytes reads a body once; length is the result of httpLoad
 * @property {(handle: number, length: number) => string | number} httpText like httpBytes, decoded and without a byte order mark
 * @property {(handle: number) => number} httpClose
 * @property {(ms: number) => number} wakeAfter
 * @property {(id: number) => number} wake resumes another call
 * @property {() => number} nextEvent
 * @property {() => string | undefined} lastError
 *
 * @typedef {object} OfAdapters
 * @property {(kind: number, text: string) => number} output
 * @property {(op: number, name: string, record: string) => number} emit
 *
 * @typedef {object} OfHandlers
 * @property {(head: string, body: Payload, flags: number) => number} respond
 *
 * @typedef {string | Uint8Array | null | undefined} Payload
 */

/** @type {Common & OfFilters & OfCalls & OfAdapters & OfHandlers} */
export const host = Reflect.get(globalThis, "edgecacheHost");
Reflect.deleteProperty(globalThis, "edgecacheHost");

/**
 * The name of the script's file, whether it is a Worker and a classic script (see worker.go), its bindings, and what its manifest says.
 * @typedef {{listed: boolean, process: boolean, names: string[] | null}} Env see env.go
 * @typedef {{fields: Record<string, string>, shown: Record<string, boolean>}} Cloudflare see cf.js
 * @type {{file: string, cf?: Cloudflare, worker: boolean, classic: boolean, env: Env | null, bindings: string[], headers: string[], query: string[], attrs: string[], record: string[], settings: string[], rewrites: boolean, priorities: boolean, listMemory?: number}}
 */
export const about = JSON.parse(host.about());

export const Code = { OK: 0, NOT_FOUND: -1, UNAVAILABLE: -2, TIMEOUT: -3, DENIED: -4, INVALID: -5, TOO_LARGE: -6, INTERNAL: -7, UNSUPPORTED: -8, RATE_LIMITED: -9, CLOSED: -10, WAITS: -11 };
