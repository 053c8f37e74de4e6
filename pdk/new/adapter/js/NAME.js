/* edgecache
name: {{name}}
kind: adapter
settings: [url]
*/

/** @type {Lookup} */
export async function lookup(name) {
  const items = await getAll(`/services/${encodeURIComponent(name)}`);
  return items && { instances: items.map((item) => ({ id: item.id, address: item.host, port: item.port, zone: item.zone })) };
}

/** @type {List} */
export async function list() {
  const items = await getAll("/services");
  if (!items) throw new Error(`${config.url}/services: not found`);
  return items.map((item) => item?.name);
}

/**
 * Returns the items of all pages, or null if there is no such path.
 * @param {string} path
 */
async function getAll(path) {
  const items = [];
  for (let url = new URL(config.url + path); ; ) {
    const response = await fetch(url);
    if (response.status === 404 && items.length === 0) return null;
    if (!response.ok) throw new Error(`${url.pathname}: status ${response.status}`);
    const page = await response.json();
    for (const item of page.items) items.push(item);
    if (!page.next) return items;
    url = new URL(page.next, url);
  }
}
