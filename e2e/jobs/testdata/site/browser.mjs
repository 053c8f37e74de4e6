// The visitors of a web site, in Chromium. The arguments are the site's host, its application, and the scene.
// Each read in READS leaves its page in the folder got, if that has come with all its files.
import assert from "node:assert";
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { setTimeout } from "node:timers/promises";
import { click, findLink, launch } from "./chromium.mjs";

const { HOST, READS, STAGE, KEPT, EXPIRY } = process.env;
const [host, application, scene] = process.argv.slice(2);
const site = `${scene === "edit" ? "https" : "http"}://${host}`;
const urlOf = (name) => (name === "home" ? `${site}/` : `${site}/${name}/`);

// follow does something that leads to another page, and returns the response of that page.
const follow = async (tab, act) => (await Promise.all([tab.waitForNavigation(), act()]))[0];

async function send(tab, fields, button) {
  for (const [name, value] of Object.entries(fields)) await tab.$eval(`[name=${name}]`, (input, text) => (input.value = text), value);
  const response = await follow(tab, () => tab.$eval(button, (found) => found.click()));
  assert(response.ok(), `a form has got ${response.status()} at ${response.url()}`);
}

const { logIn, comment, retitle, afterPayment } = {
  wordpress: {
    async logIn(tab, name) {
      await tab.goto(`${site}/wp-login.php?redirect_to=/`);
      await send(tab, { log: name, pwd: name }, "#wp-submit");
    },
    async comment(tab, text) { // on the post that the tab shows
      await send(tab, { comment: text, author: "Visitor", email: "visitor@shop.example" }, "#submit");
    },
    async retitle(tab, title) {
      await tab.goto(await tab.getAttribute("#wp-admin-bar-edit a", "href"));
      await tab.waitForFunction(() => globalThis.wp?.data?.select("core/editor")?.getCurrentPostId());
      await tab.evaluate(async (title) => {
        wp.data.dispatch("core/editor").editPost({ title });
        await wp.data.dispatch("core/editor").savePost();
      }, title);
      await tab.goto("about:blank"); // the editor goes on asking, also for what WordPress refuses
    },
    afterPayment: "/post-2/",
  },
  django: {
    async logIn(tab, name) {
      await tab.goto(`${site}/login/`);
      await send(tab, { username: name, password: name }, "button");
    },
    async comment(tab, text) {
      await tab.goto(`${site}/contact/`);
      await send(tab, { text }, "button");
    },
    async retitle(tab, text) {
      await tab.goto(`${site}/edit/`);
      await send(tab, { text }, "button");
    },
    afterPayment: "/paid/",
  },
}[application];

const elsewhere = createServer((request, response) => {
  const to = new URL(request.url, "http://any").searchParams.get("to");
  response.setHeader("Content-Type", "text/html").end(`<link rel=icon href="data:,"><a href="${to}">shop</a><form method=post action="${to}"><button>pay</button></form>`);
}).listen(0, "127.0.0.1");
await once(elsewhere, "listening");
const openElsewhere = (tab, to) => tab.goto(`http://elsewhere.localhost/?to=${to}`);

const browser = await launch({ [host]: HOST, "elsewhere.localhost": `127.0.0.1:${elsewhere.address().port}` });

// arrive returns the tab of a person with an empty cache and a cookie of analytics. A user keeps the login and the address from run to run.
async function arrive(who, locale) {
  const session = `${KEPT}/${who}.json`;
  const person = await browser.newPerson(who === "anybody" ? undefined : who, { locale, storageState: existsSync(session) ? session : undefined });
  await person.addCookies([{ name: "_ga", value: `GA1.1.${Math.random()}`, url: site }]);
  const tab = await person.newPage();
  if (who !== "anybody" && !existsSync(session)) {
    await logIn(tab, who);
    await person.storageState({ path: session });
    await setTimeout(Number(EXPIRY)); // of the files that the login has loaded
  }
  return tab;
}

// view clicks the link to a page, on this site or on another one. It returns the page's text, and fails if the page or one of its files does.
async function view(tab, name, fromElsewhere) {
  if (fromElsewhere) await openElsewhere(tab, urlOf(name));
  const link = await findLink(tab, urlOf(name));
  const lost = [];
  const note = (response) => response.status() >= 400 && lost.push(`${response.status()} ${response.url()}`);
  tab.on("response", note);
  const response = await follow(tab, () => click(link));
  tab.off("response", note);
  assert.deepEqual(lost, []);
  return { text: await tab.evaluate(() => document.body.textContent), status: response.headers()["cache-status"] };
}

const keep = (read, { text }) => writeFileSync(`got/${read}`, text.match(/\[\w+:[\w@-]+:\d+\]/g)?.join(" ") ?? text);

// While the origin works, all who need a page or a file ask for it at once, so that its calls do not depend on the machine's speed.
async function visit() {
  const reads = READS.split(" ").map((read) => ({ read, person: read.replace(/\.[^.]*$/, ""), page: read.split(".")[2] }));
  const people = [...new Set(reads.map((one) => one.person))];
  const tabs = Object.fromEntries(await Promise.all(people.map(async (person) => [person, await arrive(...person.split("."))])));
  // Whoever is left on an error page has no link, and comes anew, so that one lost page does not cost the cache all further reads.
  const onSite = new Set();
  async function get({ read, person, page }) {
    try {
      keep(read, await view(tabs[person], page, !onSite.has(person)));
      onSite.add(person);
    } catch (error) {
      onSite.delete(person);
      console.log(read, error.actual ?? error.message);
    }
  }
  if (STAGE !== "working") {
    await Promise.all(people.map(async (person) => {
      for (const one of reads) if (one.person === person) await get(one);
    }));
    return;
  }
  for (const page of new Set(reads.map((one) => one.page))) await Promise.all(reads.filter((one) => one.page === page).map(get));
  await comment(tabs[people[0]], `Said at ${Date.now()}`);
}

async function edit() {
  const [reader, writer, editor] = [await arrive("anybody", "de"), await arrive("anybody", "de"), await arrive("alice", "de")];
  const viewPost = (tab) => view(tab, "post-1", true);
  const mustShow = async (tab, words) => {
    const got = await viewPost(tab);
    assert(got.text.includes(words), `"${words}" does not show (${got.status})`);
    return got;
  };
  const store = async () => {
    await viewPost(reader);
    assert.match((await viewPost(writer)).status, /; hit/);
  };
  await store();
  await viewPost(editor);
  await retitle(editor, "A better title");
  await mustShow(editor, "A better title");
  await mustShow(reader, "A better title");
  await store();
  await comment(writer, "My comment");
  assert((await writer.content()).includes("My comment"), "the writer does not see the comment");
  await openElsewhere(writer, site + afterPayment);
  await send(writer, {}, "button");
  keep("alice.de.post-1", await mustShow(editor, "My comment"));
  keep("anybody.de.post-1", await mustShow(reader, "My comment"));
}

try {
  await { visit, edit }[scene]();
} catch (error) {
  for (const read of READS.split(" ")) writeFileSync(`got/${read}`, String(error)); // the trial counts these as wrong
} finally {
  await browser.close();
  elsewhere.close();
}
