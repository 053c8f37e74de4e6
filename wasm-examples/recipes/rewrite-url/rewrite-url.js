/* edgecache {name: rewrite-url, kind: handler} */
export const cacheable = true;
export default { fetch(request) {
  const url = new URL(request.url);
  if (url.pathname.endsWith("/")) url.pathname += "index.json";
  return fetch(new Request(url, request));
} };
