/* edgecache {name: block, kind: handler} */
const hostOf = (url) => (URL.canParse(url) ? new URL(url).hostname : "");

export default { fetch(request, env, ctx) {
  const blocked = config.addresses.includes(request.headers.get("edgecache-client"))
    || config.referrers.includes(hostOf(request.headers.get("referer") ?? ""));
  return blocked ? new Response(null, { status: 403 }) : ctx.admit({ until: Infinity });
} };
