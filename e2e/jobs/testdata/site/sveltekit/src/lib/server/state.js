export const texts = new Map(["home", "edited", "rare", "deleted", "private", "office"].map((name) => [name, `[page:${name}:1]`]));
export const sessions = new Map();
export const userOf = (cookies) => sessions.get(cookies.get("session"));
