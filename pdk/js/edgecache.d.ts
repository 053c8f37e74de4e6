// Types of edgecache's scripts, for editors. Nothing of this file runs.

/** The plugin's `config` in the configuration of the node. */
declare const config: Record<string, any>;

// Filters

/** An instance as a filter sees it. It cannot be changed. A text that it lacks is "". */
interface Instance {
  readonly id: string;
  readonly address: string;
  /** 0: none. */
  readonly port: number;
  readonly tls: boolean;
  readonly health: Health;
  readonly weight: number;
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

/** Returns the instances that the answer contains, in their order. */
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
  /** Until the next poll; by default the registry's `poll`, and 0 after a long poll. */
  wait_ms?: number;
}

type Awaitable<T> = T | Promise<T>;
type Many<T> = Iterable<T> | AsyncIterable<T>;

/** Returns null if the registry has no such name, and throws if it cannot tell. */
type Lookup = (name: string) => Awaitable<ServiceRecord | null>;

/** Returns all names. */
type List = () => Awaitable<Many<string>>;

/** Returns all records, or what has changed since the cursor. */
type Poll = (cursor: string | undefined) => Awaitable<Many<NamedRecord> | Changes>;

// The parts of the web's platform that scripts have

declare const console: Record<"trace" | "debug" | "log" | "info" | "dir" | "table" | "warn" | "error", (...values: unknown[]) => void>;
declare const crypto: { subtle: SubtleCrypto; getRandomValues<T extends ArrayBufferView>(array: T): T; randomUUID(): string };
declare function structuredClone<T>(value: T): T;
declare function atob(base64: string): string;
declare function btoa(bytes: string): string;
declare function queueMicrotask(callback: () => void): void;

declare class TextEncoder {
  encode(text?: string): Uint8Array;
}

declare class TextDecoder {
  decode(bytes?: Bytes): string;
}

type Bytes = ArrayBuffer | ArrayBufferView;
type Hash = "SHA-1" | "SHA-256" | "SHA-384" | "SHA-512";
type AlgorithmName = "HMAC" | "RSASSA-PKCS1-v1_5" | "RSA-PSS" | "ECDSA" | "Ed25519";
type Algorithm = AlgorithmName | { name: AlgorithmName; hash?: Hash | { name: Hash }; namedCurve?: string; saltLength?: number };

interface CryptoKey {
  readonly type: "public" | "secret";
}

interface SubtleCrypto {
  digest(hash: Hash, data: Bytes): Promise<ArrayBuffer>;
  /** Imports a public key as jwk or spki, or the secret of an HMAC as jwk or raw. */
  importKey(format: "jwk" | "spki" | "raw", key: object, algorithm: Algorithm, extractable: boolean, usages: ("sign" | "verify")[]): Promise<CryptoKey>;
  /** Signs only with HMAC. */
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

// Only adapters have these

/** Sends a request to a place that the registry's `allow` grants. Requests run one after the other. */
declare function fetch(address: string | URL, options?: RequestInit): Promise<Response>;
declare function setTimeout(callback: (...args: any[]) => void, ms?: number): number;
declare function clearTimeout(id: number): void;

interface RequestInit {
  method?: string;
  /** edgecache replaces ${secret.NAME} in a value with that secret. */
  headers?: Pairs;
  body?: string | URLSearchParams | Bytes | null;
  redirect?: "follow" | "manual" | "error";
  signal?: AbortSignal;
}

interface Response {
  readonly ok: boolean;
  readonly status: number;
  readonly url: string;
  readonly redirected: boolean;
  readonly headers: Headers;
  json(): Promise<any>;
  text(): Promise<string>;
  bytes(): Promise<Uint8Array>;
  arrayBuffer(): Promise<ArrayBuffer>;
}

declare class Headers extends PairList {
  constructor(source?: Pairs);
  getSetCookie(): string[];
}

declare class AbortSignal {
  private constructor();
  readonly aborted: boolean;
  static timeout(ms: number): AbortSignal;
}

/** It stops only requests that have not been sent. AbortSignal.timeout limits the time of one. */
declare class AbortController {
  readonly signal: AbortSignal;
  abort(): void;
}
