// The people at an application, in Chromium. The arguments are the site's host and the application.
// Each read in READS leaves its mark in the folder got, if its page has come with all its files.
// The folder KEPT has the paths of the pages, and gets the sessions, each write that was sent, the faults,
// and the request with which a script has loaded each page.
import assert from "node:assert";
import { randomBytes } from "node:crypto";
import { appendFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { click, findLink, launch } from "./chromium.mjs";

const { HOST, READS, STAGE, KEPT, VERSION } = process.env;
const [host, application] = process.argv.slice(2);
const site = `http://${host}`;
const { pages, password } = JSON.parse(readFileSync(`${KEPT}/site.json`));
const version = Number(VERSION.split(".")[2]);
const isOutage = STAGE !== "working" && STAGE !== "returned";
const fault = (text) => appendFileSync(`${KEPT}/faults`, `${STAGE}: ${text.replaceAll("\n", " ")}\n`);

// send opens a page, and submits one of its forms.
async function send(tab, path, form, fields = {}) {
  await tab.goto(site + path);
  const isNextPage = (response) => response.request().isNavigationRequest() && !response.headers().location;
  const [response] = await Promise.all([tab.waitForResponse(isNextPage), tab.waitForEvent("load"), tab.$eval(form, (found, fields) => {
    for (const [name, value] of Object.entries(fields)) found.elements[name].value = value;
    found.submit();
  }, fields)]);
  assert(response.ok(), `a form has got ${response.status()} at ${response.url()}`);
}

// The small sites in this folder have the same forms.
const smallSite = {
  userName: "#user",
  logIn: (tab, user) => send(tab, "/login", "form", { user }),
  edit: (tab, text) => send(tab, pages.edited, "form", { text }),
  remove: (tab) => send(tab, pages.deleted, "form"),
};

// The witness is the first to look for the deleted page. Where a script loads the pages, hasRouter tells that it has taken over the links.
const { userName, logIn, edit, remove, hasRouter, witness = "visitor" } = {
  mediawiki: {
    userName: "#pt-userpage",
    logIn: (tab, wpName) => send(tab, "/index.php?title=Special:UserLogin&returnto=Home", "[name=userlogin]", { wpName, wpPassword: password }),
    edit: (tab, wpTextbox1) => send(tab, "/index.php?title=Edited&action=edit", "#editform", { wpTextbox1 }),
    remove: (tab) => send(tab, "/index.php?title=Deleted&action=delete", "#deleteconfirm", { wpReason: "" }), // the default reason quotes the page
  },
  gitea: {
    userName: ".user-menu .header strong",
    logIn: (tab, user_name) => send(tab, `/user/login?redirect_to=${pages.home}`, "form:has(#user_name)", { user_name, password }),
    edit: (tab, content) => send(tab, `${pages.edited}?action=_edit`, "form:has([name=content])", { content }),
    remove: (tab) => send(tab, pages.deleted, "form[action$='/delete']:not([action*=dependency])"),
  },
  nextjs: { ...smallSite, witness: "alice" }, // Next.js gives the visitors' page a year, and tells no cache of a change
  turbo: { ...smallSite, hasRouter: () => globalThis.Turbo?.session.started },
  sveltekit: { ...smallSite, hasRouter: () => document.querySelector("#svelte-announcer") },
}[application];

const browser = await launch({ [host]: HOST });
const sessionOf = (person) => `${KEPT}/${person}.json`;
const tabs = {};
const received = []; // each page, with its person and its cookies
const stranded = new Set(); // the people whose last read was lost

// arrive gives a person a tab with an empty cache. All but the visitor keep their cookies and their address from run to run.
async function arrive(person) {
  const isKnown = person !== "visitor" && existsSync(sessionOf(person));
  const context = await browser.newPerson(person === "visitor" ? undefined : person, { locale: "en", storageState: isKnown ? sessionOf(person) : undefined });
  context.on("request", (request) => {
    if (request.method() !== "GET") appendFileSync(`${KEPT}/writes`, `${request.method()} ${request.url().slice(site.length)}\n`);
  });
  // No cache knows that the regular's cookie is harmless.
  await context.addCookies([{ name: person === "regular" ? "theme" : "_ga", value: randomBytes(4).toString("hex"), url: site }]);
  tabs[person] = await context.newPage();
  if (!isKnown && ["alice", "bob"].includes(person)) await logIn(tabs[person], person);
}

const isFor = (name, request) => new URL(request.url()).pathname.replace("/__data.json", "") === pages[name];

// follow clicks the link to a page. It returns the last response for that page, since a router that fails may load the whole page instead.
async function follow(tab, name) {
  const link = await findLink(tab, site + pages[name]);
  if (hasRouter) await tab.waitForFunction(hasRouter);
  const before = await tab.evaluate(() => document.body.innerText);
  let last;
  const note = (request) => isFor(name, request) && (last = request);
  tab.on("request", note);
  try {
    await click(link);
    await tab.waitForFunction(([path, before]) => location.pathname === path && document.readyState !== "loading" && document.body.innerText !== before,
      [pages[name], before]);
  } finally {
    tab.off("request", note);
  }
  if (!last.isNavigationRequest()) {
    const { cookie, host, "accept-encoding": encodings, ...headers } = await last.allHeaders();
    writeFileSync(`${KEPT}/${name}.request`, JSON.stringify({ path: last.url().slice(site.length), headers }));
  }
  return await last.response() ?? assert.fail(`no answer for ${last.url()}`);
}

// go types the site's address for the home page, and clicks from there on. Whoever is left on an error page has no link,
// and uses a bookmark, so that one lost page does not cost the cache all further reads.
async function go(person, name) {
  const [tab, waitUntil] = [tabs[person], isOutage ? "domcontentloaded" : "load"];
  if (name === "home") return tab.goto(`${site}/`, { waitUntil });
  if (stranded.has(person)) return tab.goto(site + pages[name], { waitUntil });
  const response = await follow(tab, name);
  assert(!hasRouter || STAGE !== "working" || !response.request().isNavigationRequest(), "the router has not loaded the page");
  await tab.waitForLoadState(waitUntil);
  return response;
}

// read returns the mark of a page. It fails unless the page has come with its styles, images, fonts, and the scripts that its HTML names.
// In an outage it waits for no other scripts: MediaWiki makes up their URLs from what the browser happens to have stored.
async function read(person, name, requests) {
  const tab = tabs[person];
  const response = await go(person, name);
  assert(response.ok(), `${response.status()} ${response.headers()["cache-status"] ?? ""}`);
  const html = await (response.request().isNavigationRequest() ? response.text() : tab.content()); // Chromium may drop what a script has read
  received.push({ person, name, text: html + (await response.headerValue("set-cookie")) });
  const isNeeded = (request) => ["stylesheet", "image", "font"].includes(request.resourceType()) ||
    request.resourceType() === "script" && html.replaceAll("&amp;", "&").includes(request.url().slice(site.length));
  const awaitFiles = () => Promise.all(requests.slice(requests.indexOf(response.request())).filter(isNeeded).map(async (request) => {
    const file = await request.response();
    assert(file ? file.status() < 400 : request.failure()?.errorText === "net::ERR_ABORTED", `${file?.status() ?? "no answer"} for ${request.url()}`);
  }));
  await awaitFiles();
  await tab.waitForFunction(() => document.querySelector("link[rel=stylesheet]").sheet);
  const { who, text, images } = await tab.evaluate(async (userName) => ({
    who: document.querySelector(userName)?.textContent.trim().toLowerCase() ?? "anybody",
    text: document.body.innerText,
    images: await Promise.all([...document.querySelectorAll("img[src]:not([src=''])")].map((image) =>
      Object.assign(image, { loading: "eager" }).decode().then(() => "", () => image.src))),
  }), userName);
  await awaitFiles(); // those that the styles name
  assert(images.length > 0 && !images.some(Boolean), `it lacks an image: ${images.find(Boolean)}`);
  return text.match(/\[page:\w+:\d+\]/)?.[0].replace("page", who) ?? text;
}

// view is a read with a time limit, because a cache without a copy may wait for a silent origin for a minute.
async function view(person, name) {
  const requests = [];
  const note = (request) => requests.push(request);
  const late = setTimeout(isOutage ? 35_000 : 90_000, null, { ref: false }).then(() => {
    throw new Error(`still waiting for ${requests.find((request) => request.timing().responseEnd < 0)?.url()}`);
  });
  tabs[person].on("request", note);
  try {
    const mark = await Promise.race([read(person, name, requests), late]);
    stranded.delete(person);
    return mark;
  } catch (error) {
    stranded.add(person);
    throw error;
  } finally {
    tabs[person].off("request", note);
  }
}

// These happen in the first run that finds a new version.
const changes = {
  async 1() {
    for (const person of ["visitor", "regular"]) for (const page of ["home", "deleted"]) await view(person, page);
  },
  async 2() {
    await remove(tabs.alice);
    await edit(tabs.alice, "[page:edited:2]");
    if (hasRouter) { // its data has a URL of its own, and may have the status 200 for any page
      await view(witness, "home");
      const data = await follow(tabs[witness], "deleted");
      if ((await tabs[witness].innerText("body")).includes("[page:deleted:")) fault(`a click shows the deleted page to ${witness} (${data.headers()["cache-status"]})`);
    }
    const gone = await tabs[witness].goto(site + pages.deleted); // by its address, since a wiki no longer links to it
    if (gone.status() !== 404) fault(`the deleted page has the status ${gone.status()} for ${witness} (${gone.headers()["cache-status"]})`);
    for (const [person, form] of [["visitor", "/"], ["regular", "?token="], ["alice", "/"]]) {
      const response = await tabs[person].goto(`${site}/confirm${form}${randomBytes(16).toString("hex")}`);
      if (!response.ok()) fault(`the one-time link of ${person} has the status ${response.status()}`);
    }
  },
  3: () => edit(tabs.alice, "[page:edited:3]"),
};

// The long values of cookies are sessions and tokens against forged forms.
async function checkSecrets(owner) {
  const { cookies } = await tabs[owner].context().storageState(isOutage ? {} : { path: sessionOf(owner) });
  for (const cookie of cookies.filter(({ value }) => value.length >= 20)) {
    const leak = received.find(({ person, text }) => person !== owner && text.includes(cookie.value));
    if (leak) fault(`${leak.person} has got the ${cookie.name} of ${owner} with the page ${leak.name}`);
  }
}

try {
  const reads = READS.split(" ").map((name) => name.split("."));
  const people = [...new Set(reads.map(([person]) => person))];
  await Promise.all(people.map(arrive));
  if (!isOutage && !existsSync(`${KEPT}/version-${version}`)) {
    await changes[version]();
    writeFileSync(`${KEPT}/version-${version}`, "");
  }
  await Promise.all(people.map(async (person) => {
    for (const [, page] of reads.filter(([reader]) => reader === person)) {
      await view(person, page).then((mark) => writeFileSync(`got/${person}.${page}`, mark), (error) => console.log(person, page, error.message.split("\n")[0]));
    }
  }));
  await Promise.all(people.map(checkSecrets));
} catch (error) {
  console.log(error.message); // the reads are lost
} finally {
  await browser.close();
}
