// Web Crypto, as far as it checks tokens and signs. The host computes, and ciphers.js has the rest.
import { bytesOf } from "./bytes.js";
import { host } from "./host.js";

/**
 * @typedef {{name: string, [parameter: string]: any}} Method
 * @typedef {ArrayBuffer | ArrayBufferView} Bytes
 * @typedef {{key: string, private?: boolean}} Material a secret, SPKI or PKCS #8 in base64
 */

/**
 * A script that logs a key must not show its material.
 * @type {WeakMap<CryptoKey, Material>}
 */
export const materials = new WeakMap();

/** @param {Bytes} bytes */
export const base64 = (bytes) => bytesOf(bytes).toBase64();

/** @param {string | {name: string} | undefined} hash */
export const nameOf = (hash) => (typeof hash === "string" ? hash : hash?.name)?.toUpperCase();

/** @type {Record<string, string>} the names that are not in upper case */
const spellings = { "RSASSA-PKCS1-V1_5": "RSASSA-PKCS1-v1_5", ED25519: "Ed25519" };

/** @type {(algorithm: string | Method) => Method} */
export function parametersOf(algorithm) {
  const name = `${nameOf(algorithm)}`;
  return { ...(typeof algorithm === "string" ? {} : algorithm), name: spellings[name] ?? name };
}

/** @param {string} name */
export const isAES = (name) => name === "AES-GCM" || name === "AES-CBC" || name === "AES-CTR";
/** @param {string} name */
const hasSecret = (name) => name === "HMAC" || name === "PBKDF2" || name === "HKDF" || isAES(name);

const NOTHING = new Uint8Array();

/** @type {(request: object, data?: Bytes) => Uint8Array} for a result of up to 256 bytes */
export const compute = (request, data = NOTHING) => host.crypto(JSON.stringify(request), bytesOf(data));

/** The largest key as a JWK is shorter than this, and no result exceeds its data by more. */
const ROOM = 8 << 10;

/** @type {(request: object, data?: Bytes) => Uint8Array} the host writes the result over a copy of the data */
export function computeLong(request, data = NOTHING) {
  const input = bytesOf(data), room = new Uint8Array(input.length + ROOM);
  room.set(input);
  return room.slice(0, Number(host.decode(compute({ ...request, input: input.length }, room))));
}

/** Notes that the result depends on the host's random numbers. */
export const askChance = () => host.random(NOTHING);

export class CryptoKey {
  /**
   * @param {Method} algorithm
   * @param {Material} material
   * @param {boolean} extractable
   * @param {string[]} usages
   */
  constructor(algorithm, material, extractable, usages) {
    this.type = hasSecret(algorithm.name) ? "secret" : material.private ? "private" : "public";
    this.extractable = Boolean(extractable);
    this.algorithm = algorithm;
    this.usages = [...usages];
    materials.set(this, material);
  }

  get [Symbol.toStringTag]() { return "CryptoKey"; }
}

/**
 * Returns the request for an operation with a key. The key's own algorithm and hash count, so a
 * token cannot choose others.
 * @param {string} usage
 * @param {Method} method
 * @param {CryptoKey} key
 */
export function requestWith(usage, { name, hash, saltLength }, key) {
  if (!materials.has(key)) throw new TypeError("a key of crypto.subtle.importKey expected");
  if (name !== key.algorithm.name || !key.usages.includes(usage)) throw new TypeError(`the key cannot ${usage} with ${name}: it is for ${key.usages} with ${key.algorithm.name}`);
  return { op: usage, ...materials.get(key), name, saltLength, namedCurve: key.algorithm.namedCurve, hash: nameOf(key.algorithm.hash ?? hash) };
}

/** @type {(format: string, data: any, name: string) => Uint8Array} */
function secretOf(format, data, name) {
  if (format !== "raw" && format !== "jwk") throw new TypeError(`the format ${format} is not supported; jwk or raw expected`);
  if (format === "jwk" && data.kty !== "oct") throw new TypeError(`${name} needs a key with kty: oct, not ${data.kty}`);
  const secret = format === "raw" ? bytesOf(data) : Uint8Array.fromBase64(data.k, { alphabet: "base64url" });
  if (name === "HMAC" && secret.length === 0) throw new TypeError("the key is empty");
  if (isAES(name) && ![16, 24, 32].includes(secret.length)) throw new DOMException(`the key has ${secret.length} bytes; 16, 24 or 32 expected`, "DataError");
  return secret;
}

/** @type {(format: string, data: any, algorithm: string | Method, extractable: boolean, usages: string[]) => Promise<CryptoKey>} */
async function importKey(format, data, algorithm, extractable, usages) {
  const { name, hash, namedCurve } = parametersOf(algorithm);
  /** @type {Method} */
  const described = { name, ...(namedCurve && { namedCurve }), ...(hash && { hash: { name: nameOf(hash) } }) };
  if (hasSecret(name)) {
    const secret = secretOf(format, data, name);
    if (name === "HMAC" || isAES(name)) described.length = 8 * secret.length;
    return new CryptoKey(described, { key: base64(secret) }, extractable, usages);
  }
  if (name === "AES-KW" || name === "X25519") throw new DOMException(`${name} is not supported`, "NotSupportedError");
  if (!["jwk", "spki", "pkcs8", "raw"].includes(format)) throw new TypeError(`the format ${format} is not supported; jwk, spki, pkcs8 or raw expected`);
  const given = format === "jwk" ? { jwk: { ...data, x5c: undefined } } : { key: base64(data), private: format === "pkcs8" };
  const { modulusLength, ...material } = JSON.parse(host.decode(computeLong({ op: "import", format, name, namedCurve, ...given })));
  if (material.private && usages.includes("verify")) throw new TypeError("the key cannot verify: it is private, and a public one is expected");
  return new CryptoKey(modulusLength ? { ...described, modulusLength } : described, material, extractable, usages);
}

/** @type {Record<string, (...args: any[]) => any>} */
const subtle = {
  importKey,

  /** @type {(hash: string | Method, data: Bytes) => Promise<ArrayBufferLike>} */
  digest: async (hash, data) => compute({ op: "digest", hash: nameOf(hash) }, data).buffer,

  /** @type {(algorithm: string | Method, key: CryptoKey, data: Bytes) => Promise<ArrayBufferLike>} */
  async sign(algorithm, key, data) {
    const request = requestWith("sign", parametersOf(algorithm), key);
    if (request.name === "ECDSA" || request.name === "RSA-PSS") askChance();
    return (request.name === "HMAC" ? compute : computeLong)(request, data).buffer;
  },

  /** @type {(algorithm: string | Method, key: CryptoKey, signature: Bytes, data: Bytes) => Promise<boolean>} */
  async verify(algorithm, key, signature, data) {
    return host.decode(compute({ signature: base64(signature), ...requestWith("verify", parametersOf(algorithm), key) }, data)) === "true";
  },
};

for (const name of ["encrypt", "decrypt", "deriveBits", "deriveKey", "generateKey", "exportKey", "wrapKey", "unwrapKey", "timingSafeEqual"]) {
  subtle[name] = (...args) => host.require("kit/ciphers.js")[name](...args);
}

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
