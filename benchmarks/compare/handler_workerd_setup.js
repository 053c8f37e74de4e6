// This module runs before a task's script, and gives it what only edgecache has: config, fetches of a path, and a cache.
import settings from "./settings.json";

globalThis.config = settings.config;

// remembering returns a function that calls make once an hour for each key, as the origin's max-age allows.
export function remembering(make) {
  const kept = new Map();
  const replay = (copy) => new Response(copy.body, copy.head);
  async function fill(key, args) {
    const response = await make(...args);
    if (response.status >= 400) return response;
    const head = { status: response.status, headers: Object.fromEntries(response.headers) };
    const copy = { head, body: response.body && await response.arrayBuffer(), until: Date.now() + 3600_000 };
    kept.set(key, copy);
    return replay(copy);
  }
  return (key, ...args) => {
    const copy = kept.get(key);
    return copy && Date.now() < copy.until ? replay(copy) : fill(key, args);
  };
}

const fromOrigin = fetch.bind(globalThis), fromMemory = remembering(fromOrigin);

globalThis.fetch = (input) => {
  if (typeof input === "string" && input.startsWith("/")) input = settings.base + input;
  return settings.keeps === "inputs" ? fromMemory(input.url ?? input, input) : fromOrigin(input);
};
