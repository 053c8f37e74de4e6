// The part of Web Crypto that checks tokens and signs requests. The host computes.
import { bytesOf } from "./bytes.js";
import { host } from "./host.js";

/** @typedef {{name: string, hash?: string | {name: string}, namedCurve?: string, saltLength?: number}} Method */

/**
 * What the host needs of each key. A script that logs a key must not show it.
 * @type {WeakMap<CryptoKey, {key?: string, jwk?: object}>}
 */
const materials = new WeakMap();

/** @param {ArrayBuffer | ArrayBufferView} bytes */
const base64 = (bytes) => bytesOf(bytes).toBase64();

/** @param {string | {name: string} | undefined} hash */
const nameOf = (hash) => (typeof hash === "string" ? hash : hash?.name)?.toUpperCase();

/** @type {(algorithm: string | Method) => Method} */
const parametersOf = (algorithm) => (typeof algorithm === "string" ? { name: algorithm } : algorithm);

/** @type {(request: object, data?: ArrayBuffer | ArrayBufferView) => Uint8Array} */
const compute = (request, data = new Uint8Array()) => host.crypto(JSON.stringify(request), bytesOf(data));

export class CryptoKey {
  extractable = false;

  /**
   * @param {Method & {modulusLength?: number}} algorithm
   * @param {string[]} usages
   */
  constructor(algorithm, usages) {
    this.type = algorithm.name === "HMAC" ? "secret" : "public";
    this.algorithm = algorithm;
    this.usages = usages;
  }

  get [Symbol.toStringTag]() { return "CryptoKey"; }
}

/**
 * Returns the request for an operation with a key. The key's own algorithm and hash count, so a
 * token cannot choose others.
 * @param {string} usage
 * @param {string | Method} algorithm
 * @param {CryptoKey} key
 */
function requestWith(usage, algorithm, key) {
  const { name, hash, saltLength } = parametersOf(algorithm);
  if (!materials.has(key)) throw new TypeError("a key of crypto.subtle.importKey expected");
  if (name !== key.algorithm.name || !key.usages.includes(usage)) throw new TypeError(`the key cannot ${usage} with ${name}: it is for ${key.usages} with ${key.algorithm.name}`);
  return { ...materials.get(key), name, saltLength, namedCurve: key.algorithm.namedCurve, hash: nameOf(key.algorithm.hash ?? hash) };
}

/** @type {(format: string, data: any, isSecret: boolean) => {key?: string, jwk?: object}} */
function materialOf(format, data, isSecret) {
  if (format === (isSecret ? "raw" : "spki")) return { key: base64(data) };
  if (format !== "jwk") throw new TypeError(`the format ${format} is not supported; jwk or ${isSecret ? "raw" : "spki"} expected`);
  if (!isSecret) return { jwk: { ...data } };
  if (data.kty !== "oct") throw new TypeError(`an HMAC needs a key with kty: oct, not ${data.kty}`);
  return { key: base64(Uint8Array.fromBase64(data.k, { alphabet: "base64url" })) };
}

const subtle = {
  /** @type {(hash: string | Method, data: ArrayBuffer) => Promise<ArrayBufferLike>} */
  digest: async (hash, data) => compute({ op: "digest", hash: nameOf(hash) }, data).buffer,

  /** @type {(format: string, data: any, algorithm: string | Method, extractable: boolean, usages: string[]) => Promise<CryptoKey>} */
  async importKey(format, data, algorithm, _extractable, usages) {
    const { name, hash, namedCurve } = parametersOf(algorithm), material = materialOf(format, data, name === "HMAC");
    if (material.key === "") throw new TypeError("the key is empty");
    const bits = name === "HMAC" ? "" : host.decode(compute({ op: "import", name, namedCurve, ...material }));
    const key = new CryptoKey({ name, namedCurve, hash: hash && { name: String(nameOf(hash)) }, modulusLength: Number(bits) || undefined }, [...usages]);
    materials.set(key, material);
    return key;
  },

  /** @type {(algorithm: string | Method, key: CryptoKey, data: ArrayBuffer) => Promise<ArrayBufferLike>} */
  async sign(algorithm, key, data) {
    if (key.type !== "secret") throw new TypeError("a script signs only with HMAC");
    return compute({ op: "sign", ...requestWith("sign", algorithm, key) }, data).buffer;
  },

  /** @type {(algorithm: string | Method, key: CryptoKey, signature: ArrayBuffer, data: ArrayBuffer) => Promise<boolean>} */
  async verify(algorithm, key, signature, data) {
    return host.decode(compute({ op: "verify", signature: base64(signature), ...requestWith("verify", algorithm, key) }, data)) === "true";
  },
};

export const crypto = {
  subtle,

  /** @param {ArrayBufferView} array */
  getRandomValues(array) {
    host.random(bytesOf(array));
    return array;
  },

  randomUUID() {
    const bytes = new Uint8Array(16);
    host.random(bytes);
    bytes[6] = (bytes[6] & 0x0f) | 0x40;
    bytes[8] = (bytes[8] & 0x3f) | 0x80;
    return bytes.toHex().replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  },
};
