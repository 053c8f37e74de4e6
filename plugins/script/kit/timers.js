// Timers and stopwatches. They end with the call that has set them.
import { host } from "./host.js";
import { calls, current } from "./loop.js";

const LONGEST = 2 ** 31 - 1;
let lastID = 0;

/** @type {(repeats: boolean) => (callback: (...args: unknown[]) => void, ms?: number, ...args: unknown[]) => number} */
const setter = (repeats) => (callback, ms, ...args) => {
  if (typeof callback !== "function") throw new TypeError("a timer needs a function");
  const delay = Number(ms) >= 1 && Number(ms) <= LONGEST ? Math.trunc(Number(ms)) : 1;
  const timer = { due: host.now() + delay, every: repeats ? delay : 0, run: () => callback(...args) };
  if (current) (current.timers ??= new Map()).set(lastID + 1, timer);
  else host.log(3, "a timer that is set outside of a call never fires");
  return ++lastID;
};

/** @param {number | undefined} id */
function clearTimeout(id) {
  if (id === undefined || current?.timers?.delete(Number(id))) return;
  for (const call of calls.values()) call.timers?.delete(Number(id));
}

export const timers = { setTimeout: setter(false), setInterval: setter(true), clearTimeout, clearInterval: clearTimeout };

/** @type {WeakMap<object, Map<string, number>>} when each call has started its stopwatches */
const stopwatches = new WeakMap();

function startTimes() {
  const call = current ?? stopwatches;
  if (!stopwatches.has(call)) stopwatches.set(call, new Map());
  return /** @type {Map<string, number>} */ (stopwatches.get(call));
}

/** @type {(label?: string, ...values: unknown[]) => void} */
function timeLog(label = "default", ...values) {
  const start = startTimes().get(`${label}`);
  if (start === undefined) console.warn("console.time was not called for", label);
  else console.log("%s: %sms", label, (host.now() - start).toFixed(3), ...values);
}

/** These are for console. They show the time only to the log, so a result can still be kept. */
export const stopwatch = {
  time: (label = "default") => void startTimes().set(`${label}`, host.now()),
  timeLog,
  timeEnd: (label = "default") => void (timeLog(label), startTimes().delete(`${label}`)),
};
