/* edgecache {name: signed-url, kind: handler} */
if (!(config.key?.length >= 32)) throw new Error("config.key: at least 32 random characters expected");
const bytes = (text) => new TextEncoder().encode(text);
const key = await crypto.subtle.importKey("raw", bytes(config.key), { name: "HMAC", hash: "SHA-256" }, false, ["verify"]);

export default { async fetch(request) {
  const { pathname, search } = new URL(request.url);
  const [, expires, hex] = /^\?expires=(\d+)&signature=([0-9a-f]{64})$/.exec(search) ?? [];
  const signature = Uint8Array.from(hex?.match(/../g) ?? [], (pair) => parseInt(pair, 16));
  const current = request.method === "GET" && Date.now() / 1000 < Number(expires);
  if (!current || !(await crypto.subtle.verify("HMAC", key, signature, bytes(`${pathname}?expires=${expires}`)))) return new Response(null, { status: 403 });
  const file = await fetch(pathname), response = new Response(file.body, file);
  response.headers.set("cache-control", "private, no-cache"); // no other cache may serve the link after it has expired
  return response;
} };
