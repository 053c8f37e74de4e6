// How numbers, times and names are written.

const number = new Intl.NumberFormat("en", { notation: "compact", maximumFractionDigits: 1 });
const clockTime = new Intl.DateTimeFormat(undefined, { hour: "2-digit", minute: "2-digit", second: "2-digit", hourCycle: "h23" });

/** @param {number} n */
export const count = (n) => (n < 10000 ? n.toLocaleString("en") : number.format(n));

/** Rounds down, so that 100 % means all. @param {number} part @param {number} whole */
export const percent = (part, whole) => `${Math.floor((1000 * part) / whole) / 10} %`;

/** @param {number} perSecond */
export function rate(perSecond) {
  return `${perSecond > 0 && perSecond < 10 ? +perSecond.toFixed(1) : count(Math.round(perSecond))}/s`;
}

/** @param {number} n @param {string} one @param {string} [many] */
export const plural = (n, one, many = `${one}s`) => `${count(n)} ${n === 1 ? one : many}`;

/** @param {number} n */
export function bytes(n) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let unit = 0;
  for (; n >= 1024 && unit < units.length - 1; unit++) n /= 1024;
  return `${n < 10 && unit > 0 ? n.toFixed(1) : Math.round(n)} ${units[unit]}`;
}

/** @param {number} ms */
export function duration(ms) {
  const sign = ms < 0 ? "−" : "";
  ms = Math.abs(ms);
  if (ms < 1) return ms === 0 ? "0 s" : `${sign}${ms.toFixed(1)} ms`;
  if (ms < 1000) return `${sign}${ms < 10 ? +ms.toFixed(1) : Math.round(ms)} ms`;
  for (const [unit, size, next] of /** @type {[string, number, number][]} */ ([["s", 1e3, 60], ["min", 6e4, 100], ["h", 36e5, 48]])) {
    if (ms / size < next) return `${sign}${Math.floor(ms / size)} ${unit}`;
  }
  return `${sign}${Math.floor(ms / 864e5)} days`;
}

/** @param {number} us */
export const micros = (us) => (us < 1000 ? `${us < 10 ? +us.toFixed(1) : Math.round(us)} µs` : duration(us / 1000));

/** @param {number | string} at milliseconds, or as the API writes times */
export const clock = (at) => clockTime.format(new Date(at));

/** @param {number | string} at */
export const minute = (at) => new Date(at).toLocaleTimeString("en-GB", { hour: "2-digit", minute: "2-digit" });

/** Returns "15:35 UTC" for today, and otherwise "3 Jan 2027, 15:35 UTC". @param {string} at @param {number} now */
export function moment(at, now) {
  const time = new Date(at);
  const day = time.toDateString() === new Date(now).toDateString() ? "" : `${time.toLocaleDateString("en-GB", { dateStyle: "medium" })}, `;
  return day + time.toLocaleTimeString("en-GB", { hour: "2-digit", minute: "2-digit", timeZoneName: "short" });
}

/** @param {string} text with times as the API writes them @param {number} now */
export const withLocalTimes = (text, now) => text.replace(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ/g, (at) => moment(at, now));

/** @param {string} at @param {number} now */
export const ago = (at, now) => `${duration(Math.max(Math.floor((now - Date.parse(at)) / 1000) * 1000, 0))} ago`;

// Characters that are invisible or change the order of others.
const obeyed = /[\u0000-\u001f\u007f-\u009f\u061c\u200b-\u200f\u2028-\u202e\u2060-\u2069\ufeff]/g;

/**
 * Returns text in which nothing is hidden: a right-to-left override becomes \u202e.
 * @param {string} text
 */
export const plain = (text) => text.replace(obeyed, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);

/**
 * The same for a text of several lines.
 * @param {string} text
 */
export const plainLines = (text) => text.replace(/[^\n\t]+/g, plain);
