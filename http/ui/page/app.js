// The frame of the page: which view is shown, and what the user must know in any view.

import { render } from "./lib/preact.js";
import { Changes } from "./changes.js";
import { Entries } from "./entries.js";
import { Entry } from "./entry.js";
import { Fleet } from "./fleet.js";
import { Invalidate } from "./invalidate.js";
import { MemberPage } from "./members.js";
import { begin, hasToken, signIn, signOut } from "./node.js";
import { Outage } from "./outages.js";
import { Overview } from "./overview.js";
import { Alert, Empty, html, Name, Prose, Section, State } from "./parts.js";
import { Client } from "./readers.js";
import { Responses } from "./responses.js";
import { drawWith, link, state } from "./state.js";
import { clock, duration, plain } from "./text.js";

const views = /** @type {const} */ ([["/", "Overview"], ["/fleet", "Fleet"], ["/entries", "Entries"], ["/changes", "Changes"], ["/invalidate", "Invalidate"]]);

/** @type {Record<string, string>} */
const partOf = { "/entry": "/entries", "/url": "/entries", "/client": "/entries", "/member": "/fleet" };

function View() {
  const { pathname, search, searchParams } = state.place;
  switch (pathname) {
    case "/entries": return html`<${Entries} />`;
    case "/entry": return html`<${Entry} key=${search} registry=${searchParams.get("registry") ?? ""} name=${searchParams.get("name") ?? ""} />`;
    case "/url": return html`<${Responses} key=${search} registry=${searchParams.get("registry") ?? ""} url=${searchParams.get("url") ?? ""} />`;
    case "/changes": return html`<${Changes} />`;
    case "/invalidate": return html`<${Invalidate} key=${search} />`;
  }
  if (state.refused) return html`<${Refused} why=${state.refused} />`;
  switch (pathname) {
    case "/fleet": return html`<${Fleet} />`;
    case "/member": return html`<${MemberPage} name=${searchParams.get("name") ?? ""} id=${searchParams.get("id") ?? ""} />`;
    case "/client": return html`<${Client} address=${searchParams.get("address") ?? ""} token=${searchParams.get("token") ?? ""} />`;
  }
  return html`<${Overview} />`;
}

/** It is no fault of the node that a token has rules. @param {{why: string}} props */
const Refused = ({ why }) => html`<${Section} title="Not for this token">
  <${Empty}><${Name}>${why}<//>.<//><p><a href=${link("/entries")}>Show the entries</a></p><//>`;

/** @param {SubmitEvent & {currentTarget: HTMLFormElement}} event */
function unlock(event) {
  event.preventDefault();
  signIn(String(new FormData(event.currentTarget).get("token")).trim());
}

/** The attribute autofocus works only once for a page. @param {HTMLElement | null} field */
const focus = (field) => field?.focus();

const Locked = () => html`<form class="alone" onSubmit=${unlock}>
  <h1>edgecache</h1>
  <p>This node wants a token. It stays in this tab, and is forgotten when you close it.</p>
  ${state.locked && html`<${Alert}>${state.locked}<//>`}
  <label>Token <input name="token" type="password" required autocomplete="off" ref=${focus} /></label>
  <button class="main">Open</button>
</form>`;

/** @param {import("../types").Status} s @returns {[import("./parts.js").Mood, string]} */
function nodeState(s) {
  if (state.silent) return ["bad", "does not answer"];
  if (!s.ready) return ["bad", "not ready"];
  if (!s.synced) return ["bad", "ready, but not synced"];
  return s.degraded.length > 0 ? ["warn", "ready, with problems"] : ["good", "ready"];
}

/** @param {{why: import("../types").Unsynced}} props */
const Unsynced = ({ why }) => html`<div class="alert explained" role="status">
  <p><strong>This node is not synced, so clients get <${Prose} text=${why.clients_get} />.</strong></p>
  <dl><dt>Why</dt><dd><${Prose} text=${`${why.because[0].toUpperCase()}${why.because.slice(1)}.`} /></dd><dt>What to do</dt><dd><${Prose} text=${why.remedy} /></dd></dl>
</div>`;

function Head() {
  const { status, place } = state;
  return html`<header class="top">
    <a class="skip" href="#main" onClick=${(/** @type {Event} */ e) => { e.preventDefault(); focusMain(); }}>Skip to the content</a>
    <h1><img src="icon.svg" alt="edgecache" width="22" height="22" /> <${Name}>${status?.node ?? "edgecache"}<//></h1>
    ${status && html`<p><${State} mood=${nodeState(status)[0]}>${nodeState(status)[1]}<//> ${" "}
      <small>${!state.silent && `up ${duration(status.uptime_ms)}, `}<${Name}>${status.version}<//></small></p>`}
    <nav aria-label="Views">${views.map(([path, title]) => html`<a href=${link(path)} aria-current=${(partOf[place.pathname] ?? place.pathname) === path ? "page" : undefined}>${title}</a>`)}
      ${hasToken() && html`<button class="leave" onClick=${() => signOut("")}>Sign out</button>`}</nav>
  </header>`;
}

function Page() {
  if (state.locked !== undefined) return html`<${Locked} />`;
  const { silent, trouble, status } = state;
  const cutOff = status?.outages?.find((o) => o.of === "parent"); // it also says why the leaf is not synced
  return html`<${Head} />
    <main id="main" tabindex="-1">
      ${silent && html`<${Alert}>The node has not answered since ${clock(silent)}${trouble && `: ${plain(trouble)}`}. ${status ? "This is what it said before." : ""}<//>`}
      ${cutOff ? html`<${Outage} outage=${cutOff} />` : status?.unsynced && html`<${Unsynced} why=${status.unsynced} />`}
      <${View} />
    </main>`;
}

function focusMain() {
  document.getElementById("main")?.focus();
  scrollTo(0, 0);
}

drawWith(() => {
  render(html`<${Page} />`, /** @type {HTMLElement} */ (document.getElementById("app")));
  const title = views.find(([path]) => path === state.place.pathname)?.[1] ?? ["name", "url", "address"].map((field) => state.place.searchParams.get(field)).find(Boolean) ?? "Overview";
  document.title = `${plain(title)} · ${plain(state.status?.node ?? "edgecache")}`;
});
// A link was followed, maybe to the next page of a list. One that sorts a table keeps the focus, so that it can be used again.
addEventListener("hashchange", () => document.activeElement?.closest("th") || focusMain());
begin();
