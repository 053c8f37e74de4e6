/* edgecache {name: signed-url, kind: handler} */
if (!(config.key?.length >= 32)) throw new Error("config.key: at least 32 random characters expected");
const bytes = (text) => new TextEncoder().encode(text);
const key = await crypto.subtle.importKey("raw", bytes(config.key), { name: "HMAC", hash: "SHA-256" }, false, ["verify"]);

export default { async fetch(request, env, ctx) {
  const [, signed, expires, hex] = /^https?:\/\/[^/]+(\/[^?]*\?expires=(\d+))&signature=([0-9a-f]{64})$/.exec(request.url) ?? [];
  const until = expires * 1000, current = request.method === "GET" && Date.now() < until;
  if (!current || !(await crypto.subtle.verify("HMAC", key, Uint8Array.fromHex(hex), bytes(signed)))) return new Response(null, { status: 403 });
  return ctx.admit({ until, headers: { authorization: null, cookie: null } });
} };
