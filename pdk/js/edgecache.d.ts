// Types of edgecache's scripts, for editors. Nothing of this file runs.

/** The plugin's `config` in the configuration of the node. */
declare const config: Record<string, any>;

// Filters

/** An instance as a filter sees it. It cannot be changed, but a copy of it can have another weight or priority. A text that it lacks is "". */
interface Instance {
  readonly id: string;
  readonly address: string;
  /** 0: none. */
  readonly port: number;
  readonly tls: boolean;
  readonly health: Health;
  /** Its share of the traffic, to a hundredth: 1 is normal, 0 is none. */
  readonly weight: number;
  /** From 0 to 65535; clients use the lowest first. Reading or changing it needs `abi: "1.7"` in the manifest. */
  readonly priority: number;
  readonly zone: string;
  readonly region: string;
  readonly node: string;
  readonly version: string;
  /** Since when the registry has it, comparable with Date.now(); 0: unknown. */
  readonly registered: number;
  readonly tags: readonly string[];
  readonly metadata: Readonly<Record<string, string | undefined>>;
}

type Health = "unknown" | "passing" | "warning" | "draining" | "critical" | "maintenance";

/** What `needs` in the manifest names of a request. To read anything else is an error. */
interface FilterRequest {
  /** `needs.headers`, by their names in lower case. */
  headers: Record<string, string | undefined>;
  /** `needs.query`. */
  query: Record<string, string | undefined>;
  /** `needs: {attrs: [client.zone]}` */
  zone?: string;
  /** `needs: {attrs: [client.ip]}` */
  ip?: string;
  /** The name of the client's token: `needs: {attrs: [client.token]}` */
  token?: string;
}

/** The name, and what `needs.record` names: kind, tags, or keys of the record's metadata. */
type FilterService = { name: string; kind?: string; tags: string[] } & Record<string, string | undefined>;

/** Refuses the request with a status from 400 to 599. It needs `may: [deny]`. */
interface Denial {
  deny: number;
  reason?: string;
}

/** Returns the instances that the answer contains, in their order. One may be a copy such as `{...instance, weight: 0.1}`. */
type Filter = (instances: Instance[], request: FilterRequest, service: FilterService) => Awaitable<Instance[] | Denial>;

/** Returns the text of a document, changed or not. It needs `may: [rewrite]`. */
type Rewrite = (document: string, request: FilterRequest, service: FilterService) => Awaitable<string>;

// Adapters

/** What a registry has under one name, in the JSON form of edgecache's API. */
interface ServiceRecord {
  name?: string;
  instances?: InstanceRecord[];
  metadata?: Record<string, string>;
  tags?: string[];
  versions?: { version: string; status?: string; labels?: string[]; metadata?: Record<string, string>; updated?: string | Date; document?: unknown }[];
  ttl_ms?: number;
  stale_while_revalidate_ms?: number;
  stale_if_error_ms?: number;
  no_store?: boolean;
  document?: unknown;
}

interface Endpoint {
  address?: string;
  port?: number;
  protocol?: string;
  tls?: boolean;
  url?: string;
}

interface InstanceRecord extends Endpoint {
  /** By default, the address and the port. */
  id?: string;
  endpoints?: (Endpoint & { name: string })[];
  health?: Health;
  weight?: number;
  priority?: number;
  zone?: string;
  region?: string;
  node?: string;
  version?: string;
  tags?: string[];
  metadata?: Record<string, string>;
  registered?: string | Date;
}

type NamedRecord = ServiceRecord & { name: string };

/** What has changed since a cursor. Without one, the records are all that the registry has. */
interface Changes {
  records?: NamedRecord[];
  deleted?: string[];
  /** Names that edgecache looks up again. */
  changed?: string[];
  /** The records are all that the registry has, for example because it has forgotten the cursor. */
  complete?: boolean;
  /** For the next poll. */
  cursor: string | number;
  /** Until the next poll; by default the registry's `poll`, and 0 after a long poll, which should wait for 50 s at most. */
  wait_ms?: number;
}

type Awaitable<T> = T | Promise<T>;
type Many<T> = Iterable<T> | AsyncIterable<T>;

/**
 * Throw it where the HTTP status does not show why the registry has failed, as for an error in a body with the status 200.
 * "denied" counts like the status 401, "unavailable" like 503, and "rate_limited" like 429.
 */
declare class RegistryError extends Error {
  constructor(reason: "denied" | "unavailable" | "rate_limited", message?: string, options?: { retry_after_ms?: number; cause?: unknown });
  readonly reason: "denied" | "unavailable" | "rate_limited";
}

/** Returns null if the registry has no such name, and throws if it cannot tell. */
type Lookup = (name: string) => Awaitable<ServiceRecord | null>;

/** Returns all names. */
type List = () => Awaitable<Many<string>>;

/** Returns all records, or what has changed since the cursor. */
type Poll = (cursor: string | undefined) => Awaitable<Many<NamedRecord> | Changes>;

// Handlers

/** The default export of a handler. A Hono app or an itty-router is one too. */
interface Handler {
  /** `env` is `config`. */
  fetch(request: Request, env: Record<string, any>, ctx: ExecutionContext): Awaitable<Response | Verdict>;
}

interface ExecutionContext {
  /** Lets work go on for 30 s after the response. */
  waitUntil(promise: Promise<unknown>): void;
  /** After an exception, the client's request goes to the origin. */
  passThroughOnException(): void;
  /** Return its result to let the request go on, with its body, to the next handler or the cache. */
  admit(options?: {
    /** Before this time, in ms since 1970, the node admits requests with the same reads without running the script. */
    until?: number | Date;
    /** They replace those of the request; null removes one. */
    headers?: Record<string, string | null | undefined>;
  }): Verdict;
}

interface Verdict {
  readonly [Symbol.toStringTag]: "Verdict";
}

// The parts of the web's platform that scripts have

declare const console: Record<"trace" | "debug" | "log" | "info" | "dir" | "table" | "warn" | "error" | "time" | "timeLog" | "timeEnd", (...values: unknown[]) => void>;
declare const crypto: { subtle: SubtleCrypto; getRandomValues<T extends ArrayBufferView>(array: T): T; randomUUID(): string };
declare function structuredClone<T>(value: T): T;
declare function atob(base64: string): string;
declare function btoa(bytes: string): string;
declare function queueMicrotask(callback: () => void): void;
declare const performance: { now(): number };

declare class DOMException extends Error {
  constructor(message?: string, name?: string);
}

declare class TextEncoder {
  encode(text?: string): Uint8Array;
}

declare class TextDecoder {
  decode(bytes?: Bytes): string;
}

type Bytes = ArrayBuffer | ArrayBufferView;
type Hash = "SHA-1" | "SHA-256" | "SHA-384" | "SHA-512";
type AlgorithmName = "HMAC" | "RSASSA-PKCS1-v1_5" | "RSA-PSS" | "RSA-OAEP" | "ECDSA" | "ECDH" | "Ed25519" | "AES-GCM" | "AES-CBC" | "AES-CTR" | "PBKDF2" | "HKDF";
type Algorithm = AlgorithmName | { name: AlgorithmName; hash?: Hash | { name: Hash }; [parameter: string]: unknown };

interface CryptoKey {
  readonly type: "public" | "private" | "secret";
}

type KeyFormat = "jwk" | "spki" | "pkcs8" | "raw";
type KeyUsage = "sign" | "verify" | "encrypt" | "decrypt" | "deriveBits" | "deriveKey" | "wrapKey" | "unwrapKey";

interface SubtleCrypto {
  digest(hash: Hash, data: Bytes): Promise<ArrayBuffer>;
  importKey(format: KeyFormat, key: object, algorithm: Algorithm, extractable: boolean, usages: KeyUsage[]): Promise<CryptoKey>;
  exportKey(format: KeyFormat, key: CryptoKey): Promise<any>;
  /** Gives a key of AES or HMAC, or a publicKey and a privateKey of ECDSA, ECDH or Ed25519. */
  generateKey(algorithm: Algorithm, extractable: boolean, usages: KeyUsage[]): Promise<any>;
  deriveBits(algorithm: Algorithm, key: CryptoKey, length?: number): Promise<ArrayBuffer>;
  deriveKey(algorithm: Algorithm, key: CryptoKey, wanted: Algorithm, extractable: boolean, usages: KeyUsage[]): Promise<CryptoKey>;
  encrypt(algorithm: Algorithm, key: CryptoKey, data: Bytes): Promise<ArrayBuffer>;
  decrypt(algorithm: Algorithm, key: CryptoKey, data: Bytes): Promise<ArrayBuffer>;
  wrapKey(format: KeyFormat, key: CryptoKey, wrapper: CryptoKey, algorithm: Algorithm): Promise<ArrayBuffer>;
  unwrapKey(format: KeyFormat, data: Bytes, wrapper: CryptoKey, algorithm: Algorithm, wanted: Algorithm, extractable: boolean, usages: KeyUsage[]): Promise<CryptoKey>;
  timingSafeEqual(a: Bytes, b: Bytes): boolean;
  sign(algorithm: Algorithm, key: CryptoKey, data: Bytes): Promise<ArrayBuffer>;
  verify(algorithm: Algorithm, key: CryptoKey, signature: Bytes, data: Bytes): Promise<boolean>;
}

type Pairs = Record<string, string | number | boolean> | Iterable<[string, string]>;

declare abstract class PairList {
  append(name: string, value: string | number): void;
  set(name: string, value: string | number): void;
  delete(name: string): void;
  get(name: string): string | null;
  has(name: string): boolean;
  forEach(visit: (value: string, name: string) => void): void;
  keys(): IterableIterator<string>;
  values(): IterableIterator<string>;
  entries(): IterableIterator<[string, string]>;
  [Symbol.iterator](): IterableIterator<[string, string]>;
}

declare class URLSearchParams extends PairList {
  constructor(source?: string | Pairs);
  readonly size: number;
  getAll(name: string): string[];
  sort(): void;
}

declare class URL {
  constructor(reference: string | URL, base?: string | URL);
  static canParse(reference: string, base?: string): boolean;
  protocol: string;
  username: string;
  password: string;
  hostname: string;
  port: string;
  pathname: string;
  search: string;
  hash: string;
  readonly host: string;
  readonly origin: string;
  readonly href: string;
  readonly searchParams: URLSearchParams;
}

// Only adapters and handlers have these

/**
 * An adapter reaches what the registry's `allow` grants. A handler's request goes through the cache: a path
 * is one of its own mirror, and a host is the name of a mirror. Only an adapter follows redirects.
 */
declare function fetch(address: string | URL | Request, options?: RequestInit | Request): Promise<Response>;
declare function setTimeout(callback: (...args: any[]) => void, ms?: number, ...args: any[]): number;
declare function setInterval(callback: (...args: any[]) => void, ms?: number, ...args: any[]): number;
declare function clearTimeout(id: number | undefined): void;
declare function clearInterval(id: number | undefined): void;

type BodyInit = string | URLSearchParams | Bytes | Blob | FormData | ReadableStream;

interface RequestInit {
  method?: string;
  /** In an adapter, edgecache replaces ${secret.NAME} in a value with that secret. */
  headers?: Pairs;
  body?: BodyInit | null;
  redirect?: "follow" | "manual" | "error";
  cache?: "default" | "no-store" | "reload" | "no-cache";
  signal?: AbortSignal | null;
  duplex?: "half";
  /** Only in a handler: how the node caches the response. */
  cf?: Caching;
}

interface Caching {
  /** In seconds, for the statuses from 200 to 299. */
  cacheTtl?: number;
  /** As in {"200-299": 300, 404: 10}. */
  cacheTtlByStatus?: Record<string, number>;
  /** Stands for the query and the body. */
  cacheKey?: string;
  cacheTags?: string[];
  /** A POST only reads. */
  cachePost?: boolean;
  /** What a write invalidates, in place of its URL. */
  purgeTags?: string[];
  stripEtags?: boolean;
  stripLastModified?: boolean;
}

interface Cache {
  match(key: string | URL | Request): Promise<Response | undefined>;
  put(key: string | URL | Request, response: Response): Promise<void>;
  delete(key: string | URL | Request): Promise<boolean>;
}

/** Only handlers have it. */
declare const caches: { default: Cache; open(name: string): Promise<Cache> };

/** What `bindings` of the configuration puts into a handler's env. */
interface Binding {
  get(key?: string, type?: "text"): Promise<string | null>;
  get(key: string, type: "json" | "arrayBuffer" | "stream"): Promise<any>;
  getWithMetadata(key?: string, type?: "text" | "json" | "arrayBuffer" | "stream"): Promise<{ value: any; metadata: null; stale: boolean }>;
  /** The healthy instances of a service. */
  instances(service?: string): Promise<Record<string, any>[]>;
  /** Fetches from a mirror. */
  fetch(input: string | URL | Request, init?: RequestInit): Promise<Response>;
}

interface ResponseInit {
  status?: number;
  statusText?: string;
  headers?: Pairs;
}

declare abstract class WithBody {
  readonly headers: Headers;
  /** In a handler, a body that is only passed on never enters the script. */
  readonly body: ReadableStream | null;
  readonly bodyUsed: boolean;
  json(): Promise<any>;
  text(): Promise<string>;
  bytes(): Promise<Uint8Array>;
  arrayBuffer(): Promise<ArrayBuffer>;
  blob(): Promise<Blob>;
  formData(): Promise<FormData>;
  clone(): this;
}

declare class Request extends WithBody {
  constructor(address: string | URL | Request, options?: RequestInit | Request);
  readonly method: string;
  readonly url: string;
  readonly redirect: "follow" | "manual" | "error";
  readonly signal: AbortSignal;
}

declare class Response extends WithBody {
  constructor(body?: BodyInit | null, options?: ResponseInit | Response);
  static json(value: unknown, options?: ResponseInit | Response): Response;
  static redirect(address: string | URL, status?: 301 | 302 | 303 | 307 | 308): Response;
  static error(): Response;
  readonly ok: boolean;
  readonly status: number;
  readonly statusText: string;
  readonly url: string;
  readonly redirected: boolean;
}

/** A handler's result depends on each header of the client that it reads, and on all if it iterates. A copy reads none. */
declare class Headers extends PairList {
  constructor(source?: Pairs);
  getSetCookie(): string[];
}

declare class Event {
  constructor(type: string, options?: { cancelable?: boolean });
  readonly type: string;
  readonly target: EventTarget | null;
}

declare class EventTarget {
  addEventListener(type: string, listener: (event: Event) => void, options?: { once?: boolean; signal?: AbortSignal }): void;
  removeEventListener(type: string, listener: (event: Event) => void): void;
  dispatchEvent(event: Event): boolean;
}

declare class AbortSignal extends EventTarget {
  private constructor();
  static abort(reason?: unknown): AbortSignal;
  static any(signals: Iterable<AbortSignal>): AbortSignal;
  static timeout(ms: number): AbortSignal;
  readonly aborted: boolean;
  readonly reason: any;
  onabort: ((event: Event) => void) | null;
  throwIfAborted(): void;
}

declare class AbortController {
  readonly signal: AbortSignal;
  abort(reason?: unknown): void;
}

declare class Blob {
  constructor(parts?: Iterable<string | Bytes | Blob>, options?: { type?: string });
  readonly size: number;
  readonly type: string;
  slice(start?: number, end?: number, type?: string): Blob;
  text(): Promise<string>;
  bytes(): Promise<Uint8Array>;
  arrayBuffer(): Promise<ArrayBuffer>;
  stream(): ReadableStream;
}

declare class File extends Blob {
  constructor(parts: Iterable<string | Bytes | Blob>, name: string, options?: { type?: string; lastModified?: number });
  readonly name: string;
  readonly lastModified: number;
}

declare class FormData {
  append(name: string, value: string | Blob, filename?: string): void;
  set(name: string, value: string | Blob, filename?: string): void;
  delete(name: string): void;
  get(name: string): string | File | null;
  getAll(name: string): (string | File)[];
  has(name: string): boolean;
  [Symbol.iterator](): IterableIterator<[string, string | File]>;
}

declare class ReadableStream<T = Uint8Array> {
  constructor(source?: object, strategy?: object);
  static from<T>(chunks: Many<T>): ReadableStream<T>;
  readonly locked: boolean;
  cancel(reason?: unknown): Promise<void>;
  getReader(): { read(): Promise<{ done: false; value: T } | { done: true; value: undefined }>; cancel(reason?: unknown): Promise<void>; releaseLock(): void };
  pipeThrough<U>(pair: { readable: ReadableStream<U>; writable: WritableStream<T> }): ReadableStream<U>;
  pipeTo(target: WritableStream<T>): Promise<void>;
  tee(): [ReadableStream<T>, ReadableStream<T>];
  [Symbol.asyncIterator](): AsyncIterableIterator<T>;
}

declare class WritableStream<T = Uint8Array> {
  constructor(sink?: object, strategy?: object);
  getWriter(): { write(chunk: T): Promise<void>; close(): Promise<void>; abort(reason?: unknown): Promise<void>; releaseLock(): void };
}

declare class TransformStream<T = Uint8Array, U = T> {
  constructor(transformer?: object);
  readonly readable: ReadableStream<U>;
  readonly writable: WritableStream<T>;
}

declare class TextDecoderStream extends TransformStream<Uint8Array, string> {
  constructor(label?: "utf-8", options?: { fatal?: boolean; ignoreBOM?: boolean });
}

declare class TextEncoderStream extends TransformStream<string, Uint8Array> {}

/** Only handlers have it. */
declare class CompressionStream extends TransformStream {
  constructor(format: "gzip" | "deflate" | "deflate-raw");
}

/** Only handlers have it. */
declare class DecompressionStream extends CompressionStream {}

declare class IdentityTransformStream extends TransformStream<Uint8Array | string, Uint8Array> {}

declare class FixedLengthStream extends IdentityTransformStream {
  constructor(length: number | bigint);
}
