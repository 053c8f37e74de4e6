/* edgecache {name: jwt, kind: handler} */
const bytes = (base64url) => Uint8Array.from(atob(base64url.replaceAll("-", "+").replaceAll("_", "/")), (c) => c.charCodeAt(0));
const key = await crypto.subtle.importKey("jwk", config.key, { name: "ECDSA", namedCurve: "P-256" }, false, ["verify"]);

// The key decides the algorithm, whatever the token's header says.
async function valid(authorization) {
  const [, signed, claims, signature] = /^Bearer ([\w-]+\.([\w-]+))\.([\w-]+)$/i.exec(authorization);
  if (!(await crypto.subtle.verify({ name: "ECDSA", hash: "SHA-256" }, key, bytes(signature), new TextEncoder().encode(signed)))) return false;
  const { iss, aud, exp, nbf = 0 } = JSON.parse(new TextDecoder().decode(bytes(claims)));
  const now = Date.now() / 1000, current = nbf <= now && now < exp;
  return current && iss === config.issuer && [aud].flat().includes(config.audience);
}

export default { async fetch(request) {
  if (request.method !== "GET") return new Response(null, { status: 405, headers: { allow: "GET, HEAD" } });
  if (await valid(request.headers.get("authorization")).catch(() => false)) return fetch(request.url);
  return new Response(null, { status: 401, headers: { "www-authenticate": "Bearer" } });
} };
