/* edgecache {name: own-response, kind: handler} */
export const cacheable = true;
export default { fetch: () => new Response("User-agent: *\nDisallow: /\n") };
