// Timers of an adapter. They end with the call that has set them.
import { host } from "./host.js";

/** @type {Map<number, {due: number, run: () => void}>} */
const timers = new Map();
let lastID = 0;

/** @type {(callback: (...args: unknown[]) => void, ms?: number, ...args: unknown[]) => number} */
function setTimeout(callback, ms = 0, ...args) {
  timers.set(++lastID, { due: Date.now() + (Number(ms) || 0), run: () => callback(...args) });
  return lastID;
}

/** @param {number} id */
function clearTimeout(id) {
  timers.delete(id);
}

/** Waits for the next timer and runs it. Returns false if there is none. */
export function runNextTimer() {
  if (timers.size === 0) return false;
  const [id, { due, run }] = timers.entries().reduce((first, next) => (next[1].due < first[1].due ? next : first));
  timers.delete(id);
  host.sleep(Math.min(Math.max(due - Date.now(), 0), 2 ** 31 - 1));
  run();
  return true;
}

export function dropTimers() {
  timers.clear();
}

Object.assign(globalThis, { setTimeout, clearTimeout });
