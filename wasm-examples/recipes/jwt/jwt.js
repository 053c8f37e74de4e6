/* edgecache {name: jwt, kind: handler} */
const bytes = (base64url) => Uint8Array.fromBase64(base64url, { alphabet: "base64url" });
const key = await crypto.subtle.importKey("jwk", config.key, { name: "ECDSA", namedCurve: "P-256" }, false, ["verify"]);

// Returns until when a token is valid, or 0. The key decides the algorithm, whatever the token's header says.
async function endOf(authorization) {
  const [, signed, claims, signature] = /^Bearer ([\w-]+\.([\w-]+))\.([\w-]+)$/i.exec(authorization);
  if (!(await crypto.subtle.verify({ name: "ECDSA", hash: "SHA-256" }, key, bytes(signature), new TextEncoder().encode(signed)))) return 0;
  const { iss, aud, exp, nbf = 0 } = JSON.parse(new TextDecoder().decode(bytes(claims)));
  const meant = iss === config.issuer && [aud].flat().includes(config.audience);
  return meant && nbf * 1000 <= Date.now() ? exp * 1000 : 0;
}

export default { async fetch(request, env, ctx) {
  if (request.method !== "GET") return new Response(null, { status: 405, headers: { allow: "GET, HEAD" } });
  const until = await endOf(request.headers.get("authorization")).catch(() => 0);
  if (Date.now() < until) return ctx.admit({ until, headers: { authorization: null, cookie: null } });
  return new Response(null, { status: 401, headers: { "www-authenticate": "Bearer" } });
} };
