/* edgecache {name: edit-body, kind: handler} */
export const cacheable = true;
export default { async fetch(request) {
  const response = await fetch(request);
  if (!response.body || !response.headers.get("content-type")?.includes("json")) return response;
  const edited = JSON.stringify(await response.json(), (name, value) => (name === "cost" ? undefined : value));
  return new Response(edited, response);
} };
