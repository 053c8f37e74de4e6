// What the cases of workers.txt may use. The test appends them as `all`, and then the Worker's entry.
const subtle = crypto.subtle;
const bytes = (text) => new TextEncoder().encode(text);
const text = (buffer) => new TextDecoder().decode(buffer);
const hex = (buffer) => [...new Uint8Array(buffer)].map((byte) => byte.toString(16).padStart(2, "0")).join("");
const filled = (length, byte = 1) => new Uint8Array(length).fill(byte);
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const stream = (...texts) => new ReadableStream({ start: (c) => (texts.forEach((one) => c.enqueue(bytes(one))), c.close()) });

const packed = (text) => stream(text).pipeThrough(new CompressionStream("gzip"));

const get = (path, init) => fetch("http://shop.example" + path, init);
const tried = (init) => get("/directives", init).then((response) => response.text());
const moved = (to, status, init) => get(`/moved?${new URLSearchParams({ to, status })}`, init);
const seen = async (response) => [response.status, response.redirected, new URL(response.url).pathname, await response.text()];

const secret = (algorithm, usages, length = 32) => subtle.importKey("raw", filled(length), algorithm, true, usages);

/** Returns the ciphertext, and what becomes of it again. */
async function cipher(algorithm, plain = "a secret of more than one block") {
  const key = await secret(algorithm.name, ["encrypt", "decrypt"]), sealed = await subtle.encrypt(algorithm, key, bytes(plain));
  return [hex(await subtle.digest("SHA-1", sealed)), text(await subtle.decrypt(algorithm, key, sealed)) === plain];
}

/** Signs with a new key that has been exported and imported, and checks the signature of two texts. */
async function signed(algorithm, privateFormat, publicFormat) {
  const pair = await subtle.generateKey(algorithm, true, ["sign", "verify"]);
  const again = async (format, key) => subtle.importKey(format, await subtle.exportKey(format, key), algorithm, false, key.usages);
  const signature = await subtle.sign(algorithm, await again(privateFormat, pair.privateKey), bytes("a")), key = await again(publicFormat, pair.publicKey);
  return [signature.byteLength, await subtle.verify(algorithm, key, signature, bytes("a")), await subtle.verify(algorithm, key, signature, bytes("b"))];
}

/** An RSA key for these tests only. Its primes are the first above 3 * 2 ** 1022 and 7 * 2 ** 1021. */
function rsaKey(name, usage) {
  const p = 3n * 2n ** 1022n + 1037n, q = 7n * 2n ** 1021n + 309n, e = 65537n;
  const inverse = (a, m) => (a === 1n ? 1n : (1n + m * (a - inverse(m % a, a))) / a);
  const d = inverse(e, (p - 1n) * (q - 1n)), isPublic = usage === "verify" || usage === "encrypt";
  const numbers = isPublic ? { n: p * q, e } : { n: p * q, e, d, p, q, dp: d % (p - 1n), dq: d % (q - 1n), qi: inverse(q % p, p) };
  const encode = (number) => {
    const digits = number.toString(16), raw = (digits.length % 2 ? "0" + digits : digits).replace(/../g, (pair) => String.fromCharCode(parseInt(pair, 16)));
    return btoa(raw).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
  };
  const jwk = Object.fromEntries(Object.entries(numbers).map(([part, number]) => [part, encode(number)]));
  return subtle.importKey("jwk", { kty: "RSA", ...jwk }, { name, hash: "SHA-256" }, true, [usage]);
}

/** An exception that the entry does not catch. */
class Uncaught extends Error {}

async function answer(request, env, ctx) {
  try {
    const value = await all[new URL(request.url).pathname.slice(1)](request, env, ctx);
    return value instanceof Response ? value : new Response(JSON.stringify(value) ?? "undefined", { headers: { value: "1" } });
  } catch (error) {
    if (error instanceof Uncaught) throw error;
    return new Response("throws " + error.name, { headers: { value: "1", message: error.message.replace(/[^ -~]/g, " ") } });
  }
}

