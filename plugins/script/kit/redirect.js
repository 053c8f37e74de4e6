// How fetch follows a redirect.
import { about } from "./host.js";
import { URL } from "./url.js";

const MOST_REDIRECTS = 20;

const ofOneOrigin = ["authorization", "cookie", "proxy-authorization"];
const ofBody = ["content-encoding", "content-language", "content-location", "content-type"];

/**
 * Changes a message to the one that follows a redirect. Returns why it cannot, or undefined.
 * @param {import("./request.js").Message} message
 * @param {{status: number, location: string, from: string, count: number}} redirect from is absolute, and count includes this one
 */
export function follow(message, { status, location, from, count }) {
  if (count > MOST_REDIRECTS) return "too many redirects";
  if (!URL.canParse(location, from)) return "it redirects to something that is no URL";
  const url = new URL(location, from);
  if (url.origin !== new URL(from).origin) ofOneOrigin.forEach((name) => message.headers.delete(name));
  if (status === 303 ? message.method !== "HEAD" : status < 303 && message.method === "POST") {
    message.method = "GET";
    message.body = null;
    if (!about.worker) ofBody.forEach((name) => message.headers.delete(name)); // Cloudflare keeps them
  }
  message.url = url.href;
  return undefined;
}
