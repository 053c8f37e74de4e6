/* edgecache
name: {{name}}
kind: filter
needs: {headers: [x-tier]}
*/

/** @type {Filter} */
export function filter(instances, request) {
  const tier = request.headers["x-tier"];
  return tier ? instances.filter((instance) => instance.metadata.tier === tier) : instances;
}
