// What Cloudflare tells a Worker about its client. The node knows only what a trusted proxy says. A check against a value
// that is missing may admit anybody, so its read fails, unless the script only shows it (shown.go), or the operator has set it to null.
import { CLIENT, whenAbsent } from "./headers.js";
import { about, host } from "./host.js";
import { current } from "./loop.js";

const { fields, shown } = /** @type {import("./host.js").Cloudflare} */ (about.cf);
const WARN = 3;

/** @param {string} field */
const setting = (field) => `request.cf.${field}`;

const waived = new Set(Object.keys(fields).filter((field) => config[setting(field)] === null));
const fieldOf = new Map(Object.keys(fields).map((field) => [fields[field], field]));

/** @type {Set<string>} */
const warned = new Set();

/** @type {(error: Error) => never} */
let fail;

/** @param {typeof fail} failure throws, and fails the request even if the script catches that */
export const failWith = (failure) => void (fail = failure);

/** @type {(field: string, name: string, what: string) => void} name is that of the field or its header, as the script has read it */
function judge(field, name, what) {
  if (waived.has(field)) return;
  const why = fields[field] ? `no proxy in http.trusted_proxies has sent ${fields[field]}` : "the node does not know that of a client";
  if (!shown[name] && !Reflect.get(current ?? {}, "answered")) {
    fail(new ReferenceError(`${what} is missing, since ${why}, so a check against it could admit anybody; if it may be missing, set config: {${setting(field)}: null}`));
  }
  if (!warned.has(what)) host.log(WARN, `${what} is missing, since ${why}`);
  warned.add(what);
}

whenAbsent((header) => {
  const field = fieldOf.get(header);
  if (field) judge(field, header, `the header ${header}`);
});

/** A copy reads all listed fields, and a cached result depends on each one that is read. So only those that the script names are listed. */
const listed = Object.keys(fields).filter((field) => Object.hasOwn(shown, field));

export const cf = new Proxy({}, {
  ownKeys: () => listed,
  getOwnPropertyDescriptor: (_, name) => (listed.includes(String(name)) ? { enumerable: true, configurable: true } : undefined),
  set: () => false,
  defineProperty: () => false,
  preventExtensions: () => false,
  get(empty, name) {
    if (typeof name !== "string" || !Object.hasOwn(fields, name)) return Reflect.get(empty, name);
    const value = fields[name] && current ? host.httpHeader(CLIENT, fields[name]) : undefined;
    if (value === undefined) judge(name, name, setting(name));
    return value;
  },
});
