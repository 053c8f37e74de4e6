/* edgecache {name: redirect, kind: handler} */
export const cacheable = true;
const moved = new Map([["/old", "/new"], ["/blog", "https://blog.example/"]]);

export default { fetch(request) {
  const { pathname, search } = new URL(request.url);
  if (!moved.has(pathname)) return fetch(request);
  return new Response(null, { status: 301, headers: { location: moved.get(pathname) + search } });
} };
