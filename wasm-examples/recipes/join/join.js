/* edgecache {name: join, kind: handler} */
export const cacheable = true;
export default { async fetch(request) {
  const { search } = new URL(request.url);
  const parts = await Promise.all([fetch("/item" + search), fetch("/stock" + search)]);
  const failed = parts.find((part) => !part.ok);
  if (failed) return failed;
  const [item, stock] = await Promise.all(parts.map((part) => part.json()));
  return Response.json({ ...item, stock });
} };
