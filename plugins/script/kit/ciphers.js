// The methods of crypto.subtle that few scripts need: ciphers, and keys that are derived, generated or exported.
import { bytesOf } from "./bytes.js";
import { askChance, base64, compute, computeLong, crypto, CryptoKey, isAES, materials, nameOf, parametersOf, requestWith } from "./crypto.js";
import { host } from "./host.js";

/**
 * @typedef {import("./crypto.js").Method} Method
 * @typedef {import("./crypto.js").Bytes} Bytes
 */

/** @type {(bytes: Bytes | undefined) => string | undefined} */
const optional = (bytes) => (bytes === undefined ? undefined : base64(bytes));

/** @type {(request: object, data?: Bytes) => ArrayBufferLike} libraries know a wrong key by the name of this error */
function operate(request, data) {
  try {
    return computeLong(request, data).buffer;
  } catch (error) {
    throw new DOMException(/** @type {Error} */ (error).message, "OperationError");
  }
}

/** @type {(op: string, usage: string, algorithm: string | Method, key: CryptoKey, data: Bytes) => ArrayBufferLike} */
function crypt(op, usage, algorithm, key, data) {
  const method = parametersOf(algorithm), { name, iv, counter, additionalData, label, tagLength, length } = method;
  if (!isAES(name) && name !== "RSA-OAEP") throw new DOMException(`${name}: AES-GCM, AES-CBC, AES-CTR or RSA-OAEP expected`, "NotSupportedError");
  if (name === "RSA-OAEP" && op === "encrypt") askChance();
  const parameters = { iv: optional(iv ?? counter), additionalData: optional(additionalData), label: optional(label), tagLength, length };
  return operate({ ...requestWith(usage, method, key), ...parameters, op }, bytesOf(data));
}

/** @type {(algorithm: string | Method, key: CryptoKey, data: Bytes) => Promise<ArrayBufferLike>} */
export const encrypt = async (algorithm, key, data) => crypt("encrypt", "encrypt", algorithm, key, data);
/** @type {typeof encrypt} */
export const decrypt = async (algorithm, key, data) => crypt("decrypt", "decrypt", algorithm, key, data);

/** @type {(usage: string, algorithm: Method, key: CryptoKey, length: number | undefined) => ArrayBufferLike} */
function derive(usage, algorithm, key, length) {
  const method = parametersOf(algorithm), { name, salt, info, iterations } = method;
  if (!["PBKDF2", "HKDF", "ECDH"].includes(name)) throw new DOMException(`${name}: PBKDF2, HKDF or ECDH expected`, "NotSupportedError");
  if (name !== "ECDH" && !(length && salt && method.hash)) throw new TypeError(`${name} needs a salt, a hash and a length`);
  const parameters = { salt: optional(salt), info: optional(info), iterations, length, public: materials.get(method.public)?.key };
  return operate({ ...requestWith(usage, method, key), ...parameters, op: "derive" });
}

/** @type {(algorithm: Method, key: CryptoKey, length?: number) => Promise<ArrayBufferLike>} */
export const deriveBits = async (algorithm, key, length) => derive("deriveBits", algorithm, key, length);

/** @type {(method: Method) => number | undefined} an HMAC takes a block of its hash by default */
const bitsOf = ({ name, length, hash }) => length ?? (name !== "HMAC" ? undefined : /384|512/.test(`${nameOf(hash)}`) ? 1024 : 512);

/** @type {(algorithm: Method, key: CryptoKey, wanted: Method, extractable: boolean, usages: string[]) => Promise<CryptoKey>} */
export async function deriveKey(algorithm, key, wanted, extractable, usages) {
  return crypto.subtle.importKey("raw", derive("deriveKey", algorithm, key, bitsOf(parametersOf(wanted))), wanted, extractable, usages);
}

/** @type {(algorithm: string | Method, extractable: boolean, usages: string[]) => Promise<CryptoKey | Record<string, CryptoKey>>} */
export async function generateKey(algorithm, extractable, usages) {
  const method = parametersOf(algorithm), { name, namedCurve } = method;
  if (name === "HMAC" || isAES(name)) {
    return crypto.subtle.importKey("raw", crypto.getRandomValues(new Uint8Array((bitsOf(method) ?? 0) / 8)), method, extractable, usages);
  }
  askChance();
  const [own, shown] = JSON.parse(host.decode(computeLong({ op: "generate", name, namedCurve }))), described = namedCurve ? { name, namedCurve } : { name };
  return {
    publicKey: new CryptoKey(described, shown, true, usages.filter((usage) => usage === "verify")),
    privateKey: new CryptoKey(described, own, extractable, usages.filter((usage) => usage !== "verify")),
  };
}

/** @type {Record<string, string>} the format of a key's material */
const formats = { secret: "raw", public: "spki", private: "pkcs8" };

/** @type {(format: string, key: CryptoKey) => Promise<any>} */
export async function exportKey(format, key) {
  const material = materials.get(key);
  if (!material) throw new TypeError("a key of crypto.subtle.importKey expected");
  if (!key.extractable) throw new DOMException("the key is not extractable", "InvalidAccessError");
  const bytes = Uint8Array.fromBase64(material.key), request = { op: "export", format, ...material, name: key.algorithm.name, namedCurve: key.algorithm.namedCurve };
  if (format === formats[key.type]) return bytes.buffer;
  if (format === "raw") return computeLong(request).buffer;
  if (format !== "jwk") throw new DOMException(`a ${key.type} key has no format ${format}; jwk or ${formats[key.type]} expected`, "InvalidAccessError");
  const jwk = key.type === "secret" ? { kty: "oct", k: bytes.toBase64({ alphabet: "base64url", omitPadding: true }) } : JSON.parse(host.decode(computeLong(request)));
  return { ...jwk, key_ops: [...key.usages], ext: true };
}

/** @type {(format: string, key: CryptoKey, wrapper: CryptoKey, algorithm: Method) => Promise<ArrayBufferLike>} */
export async function wrapKey(format, key, wrapper, algorithm) {
  const exported = await exportKey(format, key);
  return crypt("encrypt", "wrapKey", algorithm, wrapper, format === "jwk" ? host.encode(JSON.stringify(exported)) : exported);
}

/** @type {(format: string, data: Bytes, wrapper: CryptoKey, algorithm: Method, ...ofKey: unknown[]) => Promise<CryptoKey>} */
export async function unwrapKey(format, data, wrapper, algorithm, ...ofKey) {
  const bytes = new Uint8Array(crypt("decrypt", "unwrapKey", algorithm, wrapper, data));
  return crypto.subtle.importKey(format, format === "jwk" ? JSON.parse(host.decode(bytes)) : bytes, ...ofKey);
}

/** @type {(a: Bytes, b: Bytes) => boolean} an extension of Cloudflare Workers */
export function timingSafeEqual(a, b) {
  if (a.byteLength !== b.byteLength) throw new TypeError("timingSafeEqual needs bytes of the same length");
  const both = new Uint8Array(2 * a.byteLength);
  both.set(bytesOf(a));
  both.set(bytesOf(b), a.byteLength);
  return host.decode(compute({ op: "equal" }, both)) === "true";
}
