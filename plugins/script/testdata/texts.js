// Seeded cases for URL, URLSearchParams, TextEncoder, TextDecoder, atob and btoa.
// Node.js and the engine each run this file, and must describe every case with the same words.
// The engine's parser is newer than that of Node.js 20, so these are left out: ^ in a path, broken punycode,
// a port that is set to a text without digits, and a host that is set to only a port.
let state = 0;
const below = (n) => (state = (Math.imul(state, 1664525) + 1013904223) >>> 0, (state >>> 8) % n);
const pick = (list) => list[below(list.length)];
const some = (most, make) => Array.from({ length: below(most + 1) }, make);
const mix = (most, list) => some(most, () => pick(list)).join("");

const odd = ["", " ", "\t", "\n", "\0", "/", "//", "\\", ".", "..", "%2e", "%2F", "%", "%zz", "%00", "%C3%BC", "%ff", "?", "#", "@", ":", "[", "]", "&", "=", "+",
  "'", '"', "<", "`", "{", "|", "~", "*", "a", "B", "0", "80", "ü", "ß", "。", "😀", "\ud800", "\ufeff"];
const schemes = ["http:", "https:", "HTTP:", "ws:", "ftp:", "file:", "grpc:", "blob:https:", "mailto:", "a+b:", "1a:", ""];
const hosts = ["h.example", "H.Example.", "other.example\\.corp.example", "bücher.example", "xn--bcher-kva.example", "faß.example", "ａ.example", "a..b", "a_b",
  "localhost", "10.0.0.1", "0x7f.1", "017.0.0.1", "2130706433", "1.2.3.256", "1.-2.3.4", "a.1", "[::1]", "[0:0:0:0:0:ffff:1.2.3.4]", "[1::2::3]", "[[::1]]", "%61.example", ""];
const ports = ["", "", ":", ":80", ":443", ":0080", ":65535", ":65536", ":8a"];
const slashes = ["//", "//", "//", "//", "/", "", "///", "\\\\"];

const reference = () => (below(5) ? pick(schemes) + pick(slashes) + pick(["", "", "u@", "u:p@", "u:p:@q@"]) + pick(hosts) + pick(ports) + pick(["/", ""]) : "") + mix(6, odd);
const bases = [undefined, undefined, "http://u:p@b.example:81/a/b?q#f", "grpc://b/a/b", "file:///a/b", "no base"];
const parts = ["href", "protocol", "username", "password", "host", "hostname", "port", "pathname", "search", "hash"];
function setting(part) {
  if (part === "port") return pick(ports).slice(1);
  if (part === "host") return (pick(hosts) || "h") + pick(ports) + pick(["", "/a"]);
  return pick([mix(3, odd), pick(schemes), pick(hosts) + pick(ports), reference()]);
}
const change = () => [pick(parts)].flatMap((part) => [part, setting(part)]);
const describe = (url) => [...parts.map((part) => url[part]), url.origin, String(url), url];

const bytes = [0, 0x41, 0x7f, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc0, 0xc2, 0xe0, 0xe1, 0xed, 0xef, 0xf0, 0xf1, 0xf4, 0xf5, 0xff,
  [0xef, 0xbb, 0xbf], [0xc3, 0xbc], [0xe2, 0x82, 0xac], [0xf0, 0x9f, 0x98, 0x80], [...Array(9).fill(0x61)]];
const words = ["a", "a", "b", "", "a b", "ü&=", "😀", "\uffff", "\ud800", "+%20", "!'()~*", 1, null];
const queryParts = ["?", "&", "&", "=", "=", "+", "a", "b", "%", "%2", "%26", "%C3", "%BC", "%EF%BB%BF", "%ED%A0%80", "#", " "];
const operation = () => [pick(["append", "set", "delete", "get", "getAll", "has", "sort"]), ...[pick(words), pick(words)].slice(0, pick([0, 1, 1, 2, 2, 2]))];

function attempt(run) {
  try {
    return run() ?? null;
  } catch (error) {
    return { thrown: error.name };
  }
}

// Each kind makes the arguments of a case, and runs them.
const kinds = {
  parse: [() => [reference(), pick(bases)], (text, base) => [URL.canParse(text, base), attempt(() => describe(new URL(text, base)))]],
  set: [
    () => [pick(["http://u:p@h.example:81/a/b?q=1#f", "https://h.example/", "grpc://h:1", "file:///a", "mailto:a@b"]),
      some(3, change)],
    (text, changes) => {
      const url = new URL(text);
      // Node.js 20 aborts if it sets a part of a URL that it cannot parse again.
      return changes.map(([part, value]) => URL.canParse(url.href) && attempt(() => ((url[part] = value), describe(url).slice(0, -1))));
    },
  ],
  parameters: [
    () => [pick([mix(8, queryParts), mix(8, queryParts), some(3, () => some(3, () => pick(words))), { a: pick(words), b: [1, 2] }, undefined, 7]), some(4, operation)],
    (source, operations) => {
      const all = new URLSearchParams(source);
      return [operations.map(([name, ...args]) => attempt(() => all[name](...args))), String(all), all.size, [...all], [...all.keys()], [...all.values()]];
    },
  ],
  linked: [
    () => [mix(6, queryParts), some(4, () => (below(3) ? operation() : [pick(["search", "href"]), mix(4, queryParts)]))],
    (query, operations) => {
      const url = new URL("http://h/?" + query), all = url.searchParams;
      return operations.map(([name, ...args]) => {
        if (name === "search" || name === "href") url[name] = (name === "href" ? "http://o/" : "") + args[0];
        else attempt(() => all[name](...args));
        return [url.href, [...all], all === url.searchParams];
      });
    },
  ],
  decode: [
    () => [{ fatal: below(4) === 0, ignoreBOM: below(3) === 0 }, some(6, () => pick(bytes)).flat(), some(3, () => below(5))],
    (options, all, cuts) => {
      const decoder = new TextDecoder("UTF8", options), rest = [...all];
      const streamed = attempt(() => [...cuts.map((n) => decoder.decode(Uint8Array.from(rest.splice(0, n)), { stream: true })), decoder.decode(Uint8Array.from(rest).buffer)]);
      return [attempt(() => new TextDecoder("utf-8", options).decode(Uint8Array.from(all))), streamed, decoder.fatal, decoder.ignoreBOM, decoder.encoding];
    },
  ],
  encode: [
    () => [mix(5, ["a", "ü", "€", "\ud7ff", "😀", "\ud800", "\udc00", "\ufeff", "\0"]), below(10)],
    (text, room) => {
      const target = new Uint8Array(room);
      return [[...new TextEncoder().encode(text)], new TextEncoder().encodeInto(text, target), [...target]];
    },
  ],
  base64: [() => [mix(7, ["Y", "Q", "w", "+", "/", "YWJj", "=", "==", " ", "\n", "-", "ÿ", "€"])], (text) => [attempt(() => btoa(text)), attempt(() => atob(text))]],
  other: [
    () => [below(others.length)],
    (index) => [String(others[index]), attempt(others[index])],
  ],
};

const others = [
  () => [new URL("http://h"), new URLSearchParams()].map((object) => [Object.prototype.toString.call(object), Object.keys(object)]),
  () => { try { return new URL("/"); } catch (error) { return error.code; } },
  () => new URL(new URL("http://h/a?b"), new URL("http://o")),
  () => [URL.parse("/"), URL.parse("/a", "http://h")],
  () => { const all = new URLSearchParams("a&b&c"); for (const [name] of all) all.delete(name); return String(all); },
  () => { const seen = []; new URLSearchParams("a=1").forEach(function (...args) { seen.push(this, args.map(String)); }, 7); return seen; },
  () => String(new URLSearchParams(new Map([["a", 1]]))) + new URLSearchParams(new URLSearchParams("b=2")),
  () => new URLSearchParams(["ab"]),
  () => new TextDecoder(" Unicode-1-1-UTF-8\n").encoding,
  () => new TextDecoder("no such"),
  () => new TextDecoder().decode("text"),
  () => new TextDecoder().decode(new DataView(Uint8Array.of(97, 98, 99).buffer, 1, 1)) + new TextDecoder().decode(),
  () => [undefined, null, 1].map((value) => [...new TextEncoder().encode(value)]),
  () => [btoa(null), btoa(1), atob(null)],
];

/** Returns lines that each have a case and its result, in ASCII. */
export function results(seed, count) {
  state = seed;
  return Object.entries(kinds).flatMap(([kind, [make, run]]) => Array.from({ length: count }, () => {
    const args = make();
    const line = `${kind} ${JSON.stringify(args)} gives ${JSON.stringify(attempt(() => run(...args)))}`;
    return line.replace(/[^ -~]/g, (c) => "\\u" + c.charCodeAt(0).toString(16).padStart(4, "0"));
  }));
}
