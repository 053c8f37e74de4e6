/* edgecache {name: graphql, kind: handler} */
const ALL = "graphql";

/** Splits a document into names and punctuation, without its strings and comments. */
const tokensOf = (query) => (query.match(/"""(?:\\"""|[^])*?"""|"(?:\\.|[^"\\])*"|#[^\r\n]*|\w+|[{}():]/g) ?? []).filter((token) => !/^["#]/.test(token));

/** Returns the fields that the operations and fragments of a document begin with. */
function rootFields(tokens) {
  let braces = 0, parentheses = 0;
  return tokens.filter((token, i) => {
    braces += (token === "{") - (token === "}");
    parentheses += (token === "(") - (token === ")");
    return braces === 1 && parentheses === 0 && /^\w/.test(token) && tokens[i + 1] !== ":";
  });
}

export default { async fetch(request, { ttl, changes = {} }) {
  if (request.method !== "POST") return fetch(request);
  const { query } = (await request.clone().json().catch(() => null)) ?? {};
  const tokens = typeof query === "string" ? tokensOf(query) : [];
  const tagsOf = (fields) => [...new Set(fields)].map((field) => `${ALL}:${field}`);

  if (tokens.length > 0 && !tokens.includes("mutation") && !tokens.includes("subscription")) {
    const changing = Object.values(changes).flat().filter((field) => tokens.includes(field));
    return fetch(request, { cf: { cachePost: true, cacheTtl: ttl, cacheTags: [ALL, ...tagsOf(changing)] } });
  }
  // Whatever the script does not understand, such as a batch, may change everything.
  const mutations = rootFields(tokens), known = mutations.length > 0 && mutations.every((name) => Object.hasOwn(changes, name));
  return fetch(request, { cf: { purgeTags: known ? tagsOf(mutations.flatMap((name) => changes[name])) : [ALL] } });
} };
