/* edgecache {name: cors, kind: handler} */
export const cacheable = true;
export default { async fetch(request) {
  const origin = request.headers.get("origin");
  if (!config.origins.includes(origin)) return fetch(request);
  const allowed = { "access-control-allow-origin": origin, "access-control-allow-methods": "GET", "access-control-allow-headers": "content-type" };
  if (request.method === "OPTIONS") return new Response(null, { status: 204, headers: { ...allowed, "access-control-max-age": "3600" } });
  const fetched = await fetch(request), response = new Response(fetched.body, fetched);
  response.headers.set("access-control-allow-origin", origin);
  return response;
} };
