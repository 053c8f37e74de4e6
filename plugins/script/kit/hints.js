// What to do about the errors of scripts that were written for other platforms.

/** @type {[RegExp, string][]} */
const hints = [
  [/^(module|exports|require) is not defined/, "a script is an ES module, with `export function`"],
  [/^'(weight|priority)' is read-only/, "return a copy of the instance, such as {...instance, weight: 2}"],
  [/^secret is not defined/, "write ${secret.NAME} in plain quotes, not in backticks"],
  [/^HTMLRewriter is not defined/, "edgecache has no HTMLRewriter: edit the text, or bundle a parser of HTML"],
  [/^WebSocket(Pair)? is not defined/, "a script cannot use WebSockets: let a handshake go on with ctx.admit()"],
  [/^(Intl|URLPattern|WebAssembly|Buffer|process) is not defined/, "edgecache does not have it: bundle a library in its place"],
  [/^[A-Z][A-Z\d_]+ is not defined|^cannot read property 'get' of undefined/, "if that is a variable or a binding of a Worker, set it in `config` or `bindings`; edgecache has no R2, and no writes to KV"],
  [/^cannot import 'node:/, "edgecache has no modules of Node.js, so bundle a library in its place"],
  [/^cannot import 'cloudflare:/, "edgecache has only env and waitUntil of cloudflare:workers, for a Worker, and so no Durable Objects, sockets or e-mail"],
  [/^cannot read property '(prepare|batch|head|put|idFromName|getByName|newUniqueId|limit|writeDataPoint)' of undefined/,
    "if that is a binding, edgecache has no databases, Durable Objects or shared counters: fetch from a mirror in `allow`"],
];

/** @param {string} message */
export function hintFor(message) {
  const hint = hints.find(([pattern]) => pattern.test(message));
  return hint ? `; ${hint[1]}` : "";
}
