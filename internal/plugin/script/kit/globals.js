// The globals that all scripts have, beside those of the language.
import { TextDecoder, TextEncoder } from "./bytes.js";
import { crypto, CryptoKey } from "./crypto.js";
import { host } from "./host.js";
import { show } from "./script.js";
import { URL, URLSearchParams } from "./url.js";

/** @type {(level: number) => (...values: unknown[]) => void} */
const logger = (level) => (...values) => {
  const rest = values.slice(1);
  const first = typeof values[0] === "string"
    ? values[0].replace(/%[sdifjoO]/g, (verb) => (rest.length > 0 ? show(rest.shift()) : verb))
    : values.slice(0, 1).map(show).join("");
  host.log(level, [first, ...rest.map(show)].join(" "));
};

const console = { debug: logger(1), log: logger(2), info: logger(2), warn: logger(3), error: logger(4) };

Object.assign(globalThis, { config: JSON.parse(host.config()), console, crypto, CryptoKey, structuredClone: host.clone, TextDecoder, TextEncoder, URL, URLSearchParams });
