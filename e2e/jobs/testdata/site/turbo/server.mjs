// A site with Turbo Drive, and with the habits of Rails: every page is private, has a new token against forged
// forms, and sets the session's cookie anew, also for visitors.
import { createHash, randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { text as bodyOf } from "node:stream/consumers";

const names = ["home", "edited", "rare", "deleted", "private", "office"];
const texts = new Map(names.map((name) => [name, `[page:${name}:1]`]));
const sessions = new Map(); // each value that the cookie has had, with its user
const assets = {
  "/assets/turbo-1a2b3c4d.js": ["text/javascript", readFileSync(new URL(import.meta.resolve("@hotwired/turbo/dist/turbo.es2017-esm.js")))],
  "/assets/site-1a2b3c4d.css": ["text/css", "body { color: navy; }"],
  "/assets/logo-1a2b3c4d.svg": ["image/svg+xml", `<svg xmlns="http://www.w3.org/2000/svg" width="8" height="8"/>`],
};
const deployed = new Date().toUTCString();
const pathOf = (name) => (name === "home" ? "/" : `/${name}`);
const random = () => randomBytes(32).toString("base64url");

const layout = (main) => `<!doctype html><html lang="en"><head><title>Shop</title><meta name="csrf-token" content="${random()}">
<link rel="icon" href="data:,"><link rel="stylesheet" href="/assets/site-1a2b3c4d.css" data-turbo-track="reload">
<script type="module" src="/assets/turbo-1a2b3c4d.js" data-turbo-track="reload"></script></head>
<body><img src="/assets/logo-1a2b3c4d.svg" alt="Shop">${names.map((name) => `<a href="${pathOf(name)}">${name}</a>`).join(" ")}<main>${main}</main></body></html>`;

// answer returns the status, and either the page's content or where to go. A form with `user` logs that user in.
function answer(url, form, user) {
  const name = url.pathname.slice(1) || "home";
  if (form.has("user")) return { status: 303, location: "/" };
  if (form.has("text") && user) {
    const [page, text] = [url.searchParams.get("page"), form.get("text")];
    texts.set(page, text);
    return { status: 303, location: text ? pathOf(page) : "/" };
  }
  if (name === "login") return { status: 200, main: `<form method="post" action="/write"><input name="user"></form>` };
  if (name === "private" && user !== "alice") return { status: 302, location: "/login" };
  if (!texts.get(name)) return { status: 404, main: "There is no such page." };
  const editor = user ? `<form method="post" action="/write?page=${name}"><b id="user">${user}</b><input name="text"></form>` : "";
  return { status: 200, main: `<p>${texts.get(name)}</p>${editor}` };
}

createServer(async (request, response) => {
  if (request.url in assets) {
    const [type, content] = assets[request.url];
    response.writeHead(200, { "Content-Type": type, "Cache-Control": "public, max-age=31556952", "Last-Modified": deployed }).end(content);
    return;
  }
  const form = new URLSearchParams(await bodyOf(request));
  const user = form.get("user") ?? sessions.get(request.headers.cookie?.match(/_shop_session=([\w-]+)/)?.[1]);
  const { status, main, location } = answer(new URL(request.url, "http://any"), form, user);
  const [session, html] = [random(), location ? "" : layout(main)];
  sessions.set(session, user);
  response.writeHead(status, {
    "Content-Type": "text/html; charset=utf-8",
    "Set-Cookie": `_shop_session=${session}; path=/; httponly; samesite=lax`,
    "Cache-Control": status === 200 ? "max-age=0, private, must-revalidate" : "no-cache",
    ...(location ? { Location: location } : { Vary: "Accept", ETag: `W/"${createHash("sha256").update(html).digest("hex").slice(0, 32)}"` }),
  }).end(html);
}).listen(process.env.PORT, process.env.HOST);
