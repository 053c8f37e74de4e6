// Requests to the node. Its answers go into the state.

import { forget, state, update } from "./state.js";

/** @import { Notice } from "../types" */
/** @import { State } from "./state.js" */

const tokenKey = "edgecache-token";

/** An answer that says what was wrong. With the status 0, there was no answer. */
export class Problem extends Error {
  /** @param {number} status @param {string} detail */
  constructor(status, detail) {
    super(detail);
    this.status = status;
  }
}

const wrongToken = "The token is wrong.";

/** All requests with one token. Their answers must not arrive after the user has signed out. */
let session = new AbortController();

/**
 * Keeps the token until the tab is closed. It is only sent as a header, so no other site can use it.
 * @param {string} token
 */
export function signIn(token) {
  if (/[\u0000-\u001f\u007f]/.test(token)) return signOut(wrongToken);
  sessionStorage.setItem(tokenKey, String.fromCharCode(...new TextEncoder().encode(token))); // a header has bytes, and the commands send UTF-8
  update({ locked: undefined });
  begin();
}

/** @param {string} why for the user */
export function signOut(why) {
  sessionStorage.removeItem(tokenKey);
  session.abort();
  session = new AbortController();
  [fresh, seconds, lastID] = [[], [0], ""];
  forget();
  update({ locked: why });
}

export const hasToken = () => sessionStorage.getItem(tokenKey) !== null;

/** Whether the node has accepted the token, if it wants one. */
const isAdmitted = () => !!(state.status || state.refused);

/**
 * Sends a request, and returns the response if it is none of an error.
 * @param {string} path without the slash at the beginning
 * @param {{body?: object, headers?: Record<string, string>, signal?: AbortSignal}} [options]
 */
export async function send(path, { body, headers = {}, signal } = {}) {
  const token = sessionStorage.getItem(tokenKey);
  headers = { ...headers, "Cache-Control": "edgecache-inspect" }; // so no lookup counts as a client's, or asks a registry
  if (token) headers.Authorization = `Bearer ${token}`;
  if (body) headers["Content-Type"] = "application/json";
  signal = AbortSignal.any(signal ? [session.signal, signal] : [session.signal]);
  const response = await fetch(`../${path}`, { method: body ? "POST" : "GET", body: body && JSON.stringify(body), headers, signal, cache: "no-store" })
    .catch(() => Promise.reject(new Problem(0, "The node does not answer.")));
  if (response.ok) return response;
  const problem = await response.json().catch(() => ({}));
  if (response.status === 401) signOut(!token ? "" : isAdmitted() ? "The node does not accept the token any more." : wrongToken);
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
  const first = !isAdmitted(); // the status tells whether a token is needed, and whether it may see the whole node
  const due = state.refused ? [] : polled.filter(([field, , , every]) => field === "status" || (!first && (!state[field] || (overview && ticks % every === 0))));
  if (!first) ticks++;
  const asker = session, signal = AbortSignal.timeout(5000);
  /** @type {Partial<State>} */
  const news = { silent: undefined };
  const failed = (/** @type {any} */ error) => Object.assign(news, error.status === 403 ? { refused: error.message }
    : { silent: state.silent ?? Date.now(), trouble: error.status ? error.message : "" });
  if (state.refused) await send("healthz", { signal }).catch(failed);
  await Promise.all(due.map(([field, path, part]) => ask(path, { signal }).then((answer) => (news[field] = part ? answer[part] : answer), failed)));
  if (asker !== session) return;
  if (news.status) news.samples = withSample(news.status);
  update({ ...news, now: Date.now() });
  if (first && isAdmitted()) {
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
 * Takes over the changes that came since the last time. Drawing each of them at once would cost too much, and only one
 * view shows them.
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
  if ((news || before !== state.minute) && state.place.pathname === "/changes") update({});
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
  if (following || document.hidden || !isAdmitted()) return;
  const control = new AbortController();
  following = control;
  let alarm = setTimeout(() => control.abort(), silence);
  try {
    const headers = /** @type {Record<string, string>} */ (lastID ? { "Last-Event-ID": lastID } : {});
    const response = await send(`v1/watch?prefix=&view=names&authors=${!state.refused}`, { headers, signal: control.signal });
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
  follow();
}

document.addEventListener("visibilitychange", () => {
  if (!document.hidden) begin();
  else following?.abort();
});
addEventListener("hashchange", () => poll());
setInterval(show, 1000);
