/* edgecache {name: flag-and-price, kind: handler} */
export const cacheable = true;
export default { async fetch(request, env) {
  const id = new URL(request.url).searchParams.get("id") ?? "";
  const [sale, quote] = await Promise.all([
    env.FLAGS.get("sale"),
    env.PRICES.fetch(`/prices?id=${encodeURIComponent(id)}`, { cf: { cacheTtl: 60 } }),
  ]);
  if (!quote.ok) return new Response("no price", { status: quote.status === 404 ? 404 : 502 });
  const price = Number((await quote.json()).price), old = quote.headers.has("edgecache-stale");
  const page = `${sale === "on" ? "<h1>Sale</h1>" : ""}<p>${price}${old ? " (may be out of date)" : ""}</p>`;
  return new Response(page, { headers: { "content-type": "text/html" } });
} };
