/* edgecache {name: origin-by-path, kind: handler} */
export const cacheable = true;
export default { fetch(request) {
  const { pathname, search } = new URL(request.url);
  return fetch(pathname.startsWith("/v2/") ? new Request(`http://next${pathname}${search}`, request) : request);
} };
