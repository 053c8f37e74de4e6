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

const console = { trace: logger(1), debug: logger(1), log: logger(2), info: logger(2), dir: logger(2), table: logger(2), warn: logger(3), error: logger(4) };

/**
 * Makes a method refuse a locale and options. QuickJS would ignore them, and give a wrong result.
 * @param {any} prototype
 * @param {string} name
 * @param {number} usual how many arguments come before the locale
 */
function refuseLocale(prototype, name, usual = 0) {
  const method = prototype[name];
  prototype[name] = function (/** @type {unknown[]} */ ...args) {
    if (args.slice(usual).some((arg) => arg !== undefined)) throw new RangeError(`${name} cannot take a locale or options, because scripts have no Intl`);
    return method.apply(this, args);
  };
}

refuseLocale(String.prototype, "localeCompare", 1);
refuseLocale(Number.prototype, "toLocaleString");
for (const name of ["toLocaleString", "toLocaleDateString", "toLocaleTimeString"]) refuseLocale(Date.prototype, name);

Object.assign(globalThis, { config: JSON.parse(host.config()), console, crypto, CryptoKey, structuredClone: host.clone, TextDecoder, TextEncoder, URL, URLSearchParams });
