// Requests to the node. Its answers go into the state.

import { state, update } from "./state.js";

/** @import { Notice } from "../types" */
/** @import { State } from "./state.js" */

const tokenKey = "edgecache-token";

/** An answer that says what was wrong. */
export class Problem extends Error {
  /** @param {number} status @param {string} detail */
  constructor(status, detail) {
    super(detail);
    this.status = status;
  }
}

/**
 * Keeps the token until the tab is closed. It is only sent as a header, so no other site can use it.
 * @param {string} token
 */
export function keepToken(token) {
  if (token) sessionStorage.setItem(tokenKey, token);
  else sessionStorage.removeItem(tokenKey);
}

export const hasToken = () => sessionStorage.getItem(tokenKey) !== null;

/**
 * Sends a request, and returns the response if it is none of an error.
 * @param {string} path without the slash at the beginning
 * @param {{body?: object, headers?: Record<string, string>, signal?: AbortSignal}} [options]
 */
export async function send(path, { body, headers = {}, signal } = {}) {
  const token = sessionStorage.getItem(tokenKey);
  if (token) headers = { ...headers, Authorization: `Bearer ${token}` };
  if (body) headers = { ...headers, "Content-Type": "application/json" };
  const response = await fetch(`../${path}`, { method: body ? "POST" : "GET", body: body && JSON.stringify(body), headers, signal, cache: "no-store" });
  if (response.ok) return response;
  const problem = await response.json().catch(() => ({}));
  if (response.status === 401) {
    update({ locked: token ? "This node does not know the token, or does not accept it any more." : "" });
  }
  throw new Problem(response.status, problem.detail || problem.title || `status ${response.status}`);
}

/**
 * Sends a request, and returns the JSON of the answer.
 * @param {string} path @param {Parameters<typeof send>[1]} [options]
 * @returns {Promise<any>}
 */
export async function ask(path, options) {
  return (await send(path, options)).json();
}

// What is asked again and again while the page is visible: the field of the state, the path, the field of the answer,
// and every how many ticks.
const tick = 2000;
const polled = /** @type {const} */ ([
  ["status", "v1/status", "", 1],
  ["members", "v1/members", "members", 1],
  ["registries", "v1/registries", "registries", 2],
  ["busiest", "v1/busiest", "", 5],
  ["plugins", "v1/plugins", "plugins", 3],
  ["history", "v1/history", "", 5],
]);

/** @type {number | undefined} */
let timer;
let ticks = 0;

/** Asks for all that is due, and again after a while. */
async function poll() {
  clearTimeout(timer);
  timer = undefined;
  if (document.hidden || state.locked !== undefined) return;
  const overview = ["/", "/member"].includes(state.place.pathname);
  const first = !state.status; // it tells whether a token is needed
  const due = polled.filter(([field, , , every]) => field === "status" || (!first && (!state[field] || (overview && ticks % every === 0))));
  if (!first) ticks++;
  /** @type {Partial<State>} */
  const news = { silent: undefined, refused: undefined };
  await Promise.all(due.map(async ([field, path, part]) => {
    try {
      const answer = await ask(path, { signal: AbortSignal.timeout(5000) });
      news[field] = part ? answer[part] : answer;
    } catch (/** @type {any} */ error) {
      if (error.status === 403) news.refused = error.message;
      else if (error.status !== 401) Object.assign(news, { silent: state.silent ?? Date.now(), trouble: error.status ? error.message : "" });
    }
  }));
  if (news.status) news.samples = withSample(news.status);
  update({ ...news, now: Date.now() });
  if (first && news.status) {
    follow();
    return poll();
  }
  if (timer === undefined) timer = setTimeout(poll, tick);
}

/** Drops the samples that are over a minute old, or from before a restart. @param {import("../types").Status} status */
function withSample({ uptime_ms: uptime, requests = {} }) {
  const restarted = uptime < (state.samples.at(-1)?.uptime ?? 0);
  return [...state.samples.filter((s) => !restarted && uptime - s.uptime < 61000), { uptime, requests }];
}

const keptChanges = 500;
const silence = 12000; // the node says something every 5 seconds
/** @type {AbortController | undefined} */
let following;
/** @type {import("../types").Change[]} */
let fresh = [];
let number = 0;
let lastID = "";

/** How many changes came in each of the last seconds, the present one first. */
let seconds = [0];

/**
 * Takes over the changes that came since the last time. Drawing each of them at once would cost too much, and other views
 * than these two show none of them.
 */
function show() {
  const before = state.minute;
  state.minute = seconds.reduce((sum, n) => sum + n, 0);
  seconds = [0, ...seconds.slice(0, 59)];
  const news = fresh.length > 0 && !state.paused;
  if (news) {
    state.changes = [...fresh.reverse(), ...state.changes].slice(0, keptChanges);
    fresh = [];
  }
  if ((news || before !== state.minute) && ["/changes", "/entry"].includes(state.place.pathname)) update({});
}

/** @param {string} text one event of the stream */
function take(text) {
  let kind = "";
  let data = "";
  for (const line of text.split("\n")) {
    if (line.startsWith("event: ")) kind = line.slice(7);
    else if (line.startsWith("data: ")) data = line.slice(6);
    else if (line.startsWith("id: ")) lastID = line.slice(4);
  }
  if (kind === "reset" && state.changes.length + fresh.length > 0) fresh.push({ key: number++, at: Date.now(), lost: true });
  if (kind !== "change") return;
  /** @type {Notice} */
  const notice = JSON.parse(data);
  seconds[0]++;
  fresh.push({ ...notice, key: number++, at: Date.now() });
  if (fresh.length > keptChanges) fresh.shift();
}

/** Follows what changes, on one connection, until the page is hidden. */
async function follow() {
  if (following || document.hidden || state.locked !== undefined) return;
  const control = new AbortController();
  following = control;
  let alarm = setTimeout(() => control.abort(), silence);
  try {
    const headers = /** @type {Record<string, string>} */ (lastID ? { "Last-Event-ID": lastID } : {});
    const response = await send("v1/watch?prefix=&view=names&authors=true", { headers, signal: control.signal });
    update({ live: true });
    const reader = /** @type {ReadableStream<Uint8Array>} */ (response.body).getReader();
    const decoder = new TextDecoder();
    for (let rest = ""; ; ) {
      const { done, value } = await reader.read();
      if (done) break;
      clearTimeout(alarm);
      alarm = setTimeout(() => control.abort(), silence);
      const events = (rest + decoder.decode(value, { stream: true })).split("\n\n");
      rest = /** @type {string} */ (events.pop());
      events.forEach(take);
    }
  } catch {
    // The polls tell the user if the node does not answer.
  }
  clearTimeout(alarm);
  following = undefined;
  update({ live: false });
  setTimeout(follow, tick);
}

/** Begins, or goes on after the page was hidden or locked. */
export function begin() {
  ticks = 0;
  poll();
  if (state.status) follow();
}

document.addEventListener("visibilitychange", () => {
  if (!document.hidden) begin();
  else following?.abort();
});
addEventListener("hashchange", () => poll());
setInterval(show, 1000);
