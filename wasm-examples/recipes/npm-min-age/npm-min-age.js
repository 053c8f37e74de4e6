/* edgecache {name: npm-min-age, kind: handler, settings: [days]} */
export const cacheable = true;

const PACKAGE = /^\/(@[^/]+\/)?[^/]+\/?$/, RELEASE = /^\d+\.\d+\.\d+$/;
const numbers = (version) => version.split(".").map((part) => parseInt(part));
const compare = (a, b) => numbers(a).map((n, i) => n - numbers(b)[i]).find((difference) => difference) ?? 0;

export default { async fetch(request, { days = 7 }) {
  const { pathname, searchParams } = new URL(request.url);
  // With ?write, npm reads a list to send it back, and would delete what we have hidden.
  if (request.method !== "GET" || !PACKAGE.test(pathname) || searchParams.has("write")) return fetch(request);
  request.headers.set("accept", "application/json"); // the short list that npm prefers has no dates
  const response = await fetch(request);
  if (response.status !== 200) return response;

  const list = await response.json(), { versions = {}, time = {}, "dist-tags": tags = {} } = list;
  const limit = Date.now() - days * 86400e3, { latest } = tags;
  for (const version in versions) {
    if (Date.parse(time[version]) <= limit) continue;
    delete versions[version];
    delete time[version];
  }
  for (const tag in tags) if (!versions[tags[tag]]) delete tags[tag];
  if (latest && !tags.latest) {
    const earlier = Object.keys(versions).filter((version) => RELEASE.test(version) && compare(version, latest) < 0);
    tags.latest = earlier.reduce((best, version) => (compare(version, best) > 0 ? version : best), earlier[0]);
  }

  const edited = new Response(JSON.stringify(list), response);
  edited.headers.set("cache-control", "max-age=0, s-maxage=900"); // a version that comes of age shows within this time
  return edited;
} };
