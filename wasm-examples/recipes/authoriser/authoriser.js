/* edgecache {name: authoriser, kind: handler} */
export default { async fetch(request) {
  if (request.method !== "GET") return new Response(null, { status: 405, headers: { allow: "GET, HEAD" } });
  const { pathname, search } = new URL(request.url);
  const headers = { authorization: request.headers.get("authorization") ?? "", "x-original-uri": pathname + search };
  const verdict = await fetch("http://auth/check", { headers });
  if (verdict.ok) return fetch(request.url);
  return new Response(null, { status: verdict.status < 500 ? 403 : 503 });
} };
