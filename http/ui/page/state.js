// What the page knows. All parts draw themselves from this one object.

/** @import { Status, Member, Registry, Plugin, History, Change } from "../types" */

/**
 * @typedef {object} State
 * @property {number} now when the node last answered, or tried to
 * @property {number} [silent] since when the node has not answered
 * @property {string} [trouble] why not
 * @property {string} [locked] why the user must give a token
 * @property {Status} [status]
 * @property {Member[]} [members]
 * @property {Registry[]} [registries]
 * @property {import("../types").BusiestReads} [busiest]
 * @property {Plugin[]} [plugins]
 * @property {History} [history]
 * @property {Sample[]} samples those of the last minute, the oldest first
 * @property {string} [refused] why the token gets nothing about the whole node
 * @property {import("./invalidate.js").Order[]} orders what was asked for with this token, the newest first
 * @property {boolean} live whether changes are coming in
 * @property {boolean} paused whether the list of changes stands still
 * @property {Change[]} changes the newest first
 * @property {number} minute how many came in the last minute
 * @property {number} [moment] which step of the history the user points at, from the end
 * @property {string[]} branch the names of the nodes that are open in the tree of the fleet, from the top
 * @property {URL} place the fragment of the address, as a URL
 */

/** @typedef {{uptime: number, requests: NonNullable<Status["requests"]>}} Sample the counts of requests at one moment */

/** @returns {URL} */
const place = () => new URL(`http://page/${location.hash.replace(/^#\/*/, "")}`);

/** @returns {State} */
const blank = () => ({ now: Date.now(), live: false, paused: false, samples: [], changes: [], orders: [], minute: 0, branch: [], place: place() });

export const state = blank();

/** Drops all that the page has learned, so that the next token sees none of it. */
export function forget() {
  for (const field of Object.keys(state)) Reflect.deleteProperty(state, field);
  update(blank());
}

/** @type {() => void} */
let draw = () => {};
let waiting = false;

/** @param {() => void} how */
export function drawWith(how) {
  draw = how;
  draw();
}

/**
 * Changes the state, and draws the page before the browser shows its next frame.
 * @param {Partial<State>} changes
 */
export function update(changes) {
  Object.assign(state, changes);
  if (waiting) return;
  waiting = true;
  requestAnimationFrame(() => {
    waiting = false;
    draw();
  });
}

/**
 * Returns a link to a place on this page.
 * @param {string} path @param {Record<string, string | undefined>} [parameters]
 */
export function link(path, parameters = {}) {
  const given = Object.entries(parameters).filter(([, value]) => value);
  const search = new URLSearchParams(/** @type {[string, string][]} */ (given)).toString();
  return `#${path}${search && `?${search}`}`;
}

/**
 * Returns a link to the first page of this view, with some parameters changed.
 * @param {Record<string, string | undefined>} changes
 */
export const vary = (changes) => link(state.place.pathname, { ...Object.fromEntries(state.place.searchParams), offset: "", cursor: "", ...changes });

/**
 * Goes to a place without a new entry in the browser's history.
 * @param {string} to a link
 */
export function replace(to) {
  history.replaceState(null, "", to);
  update({ place: place() });
}

addEventListener("hashchange", () => update({ place: place() }));
