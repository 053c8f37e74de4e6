/* edgecache {name: ab-test, kind: handler} */
export default { async fetch(request) {
  if (request.method !== "GET") return fetch(request);
  const had = /(?:^|;\s*)lane=([ab])(?:;|$)/.exec(request.headers.get("cookie") ?? "")?.[1];
  const lane = had ?? (Math.random() < 0.5 ? "a" : "b");
  const { pathname, search } = new URL(request.url);
  const page = await fetch(`/${lane}${pathname}${search}`), response = new Response(page.body, page);
  if (!had) response.headers.append("set-cookie", `lane=${lane}; Path=/; Max-Age=2592000; HttpOnly; SameSite=Lax`);
  return response;
} };
