/* edgecache
name: {{name}}
kind: filter
abi: "1.7"
needs: {headers: [x-tier]}
*/

/** @type {Filter} */
export function filter(instances, request) {
  const tier = request.headers["x-tier"];
  return tier ? instances.filter((instance) => instance.metadata.tier === tier) : instances;
}
