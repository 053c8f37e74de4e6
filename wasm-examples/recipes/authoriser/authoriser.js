/* edgecache {name: authoriser, kind: handler} */
export default { async fetch(request, env, ctx) {
  if (request.method !== "GET") return new Response(null, { status: 405, headers: { allow: "GET, HEAD" } });
  const target = request.url.replace(/^https?:\/\/[^/]+/, ""); // as the origin gets it
  const headers = { authorization: request.headers.get("authorization") ?? "", "x-original-uri": target };
  const answer = await fetch("http://auth/check", { headers });
  if (answer.ok) return ctx.admit({ until: Infinity, headers: { authorization: null, cookie: null } }); // while that answer holds
  return new Response(null, { status: answer.status < 500 ? 403 : 503 });
} };
