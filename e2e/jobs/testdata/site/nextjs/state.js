// Next.js bundles the middleware and each route apart, so they share their state through the process.
export const texts = (globalThis.texts ??= new Map(["home", "edited", "rare", "deleted", "private", "office"].map((name) => [name, `[page:${name}:1]`])));
export const sessions = (globalThis.sessions ??= new Map());
export const userOf = (request) => sessions.get(request.cookies.get("session")?.value);
