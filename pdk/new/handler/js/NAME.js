/* edgecache
name: {{name}}
kind: handler
*/

// The node keeps each response for as long as all that it was made of stays the same. It notices
// each header that the script reads, and keeps nothing for which the script has used the clock or chance.
// Remove this line if a response depends on a variable that outlasts the request.
export const cacheable = true;

/** @type {Handler} */
export default {
  async fetch(request) {
    const { pathname, search } = new URL(request.url);
    if (pathname === "/old") return Response.redirect("/new", 301);
    if (pathname !== "/product") return fetch(request);

    const [item, stock] = await Promise.all([fetch("/item" + search), fetch("/stock" + search)]);
    if (!item.ok) return item;
    if (!stock.ok) return stock;
    return Response.json({ ...(await item.json()), stock: await stock.json() });
  },
};
