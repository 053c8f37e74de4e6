/* edgecache {name: failover, kind: handler} */
export const cacheable = true;
export default { async fetch(request) {
  const response = await fetch(request);
  if (response.status < 500 || request.method !== "GET") return response;
  const { pathname, search } = new URL(request.url);
  return fetch(new Request(`http://backup${pathname}${search}`, request));
} };
