// Compares the fast path for JSON with QuickJS's own code, which runs if there is a reviver or a replacer, even null.

/** Tells values apart without JSON: also by the order of keys, by prototypes, and -0 from 0. */
function describe(value) {
  if (typeof value === "string") return `'${escape(value)}'`;
  if (typeof value !== "object" || value === null) return Object.is(value, -0) ? "-0" : String(value);
  const parts = Reflect.ownKeys(value).map((key) => {
    const { value: part, writable, enumerable, configurable } = Object.getOwnPropertyDescriptor(value, key);
    return `${escape(key)}${writable && enumerable && configurable ? ":" : "!"}${describe(part)}`;
  });
  return `${Object.getPrototypeOf(value).constructor.name}(${parts})`;
}

function outcome(f) {
  try {
    return describe(f());
  } catch (error) {
    return `throws ${error}`;
  }
}

function expectSame(what, fast, own) {
  const got = outcome(fast), want = outcome(own);
  if (got !== want) throw new Error(`${what.slice(0, 200)} gives ${got.slice(0, 200)}, want ${want.slice(0, 200)}`);
}

const compareWriting = (value) => expectSame("stringify", () => JSON.stringify(value), () => JSON.stringify(value, null));

function compareReading(text) {
  let parsed;
  expectSame(`parse of ${escape(text)}`, () => (parsed = JSON.parse(text)), () => JSON.parse(text, (_, value) => value));
  compareWriting(parsed);
}

let state = 0;
const below = (n) => ((state = (Math.imul(state, 1664525) + 1013904223) >>> 0) >>> 8) % n;
const pick = (list) => list[below(list.length)];
const some = (most, make) => Array.from({ length: below(most + 1) }, make);

const names = ["a", "b", "id", "", "0", "1", "07", "-1", "4294967294", "4294967295", "1a", "__proto__", "toJSON", "length", "é", "Ã©", "a b"];
const spaces = ["", "", "", "", " ", "\n", "\t\r"];
const pieces = ["a", "word", " ", "\x7f", "é", "€", "😀", "\ud800", "\\n", '\\"', "\\\\", "\\/", "\\u0000", "\\u0061", "\\ud83d", "x".repeat(150)];
const words = ["true", "false", "null", "0", "-0", "7", "-12", "999999999", "1000000000", "2147483648", "12345678901234567890", "1.5", "0.0", "1e3", "1E-2", "123456789e1", "1e999"];
const mistakes = ["", ",", ":", "[", "]", "{", "}", '"', "\\", "0", "-", "+", ".", "e", "x", "\0", "\n", "\f", "\xa0", "\ufeff"];

const spaced = (text) => pick(spaces) + text + pick(spaces);
const quoted = () => `"${some(3, () => pick(pieces)).join("")}"`;

function textOf(depth) {
  switch (below(depth > 3 ? 2 : 4)) {
    case 0: return spaced(pick(words));
    case 1: return spaced(quoted());
    case 2: return spaced(`[${some(4, () => textOf(depth + 1)).join(",")}${pick(spaces)}]`);
    default: return spaced(`{${some(4, () => `${spaced(below(6) ? `"${pick(names)}"` : quoted())}:${textOf(depth + 1)}`).join(",")}${pick(spaces)}}`);
  }
}

function spoiled(text) {
  const at = below(text.length + 1);
  return text.slice(0, at) + pick(mistakes) + text.slice(at + below(2));
}

const nested = (depth, value) => (depth === 0 ? value : nested(depth - 1, below(2) ? [value] : { value }));

/** Each makes a value that JSON has no text for, or writes in a way of its own. */
const oddities = [
  () => pick([undefined, NaN, -Infinity, 1n, Symbol(), () => 1, new Date(0), /a/, new Map([[1, 2]]), new Uint8Array(2), JSON.rawJSON("1.0")]),
  () => Object(pick([1, "a", true])),
  () => pick(pieces).repeat(20) + "y".repeat(600) + pick(pieces), // a rope
  () => pick([[1, , 3], Array(2), Object.assign([1], { length: 3 }), Object.assign([1], { a: 2 }), Object.freeze([1]), new (class extends Array {})(1, 2)]),
  (inner) => Object.assign(pick([{}, []]), { toJSON: pick([() => inner, 1]) }),
  (inner) => Object.create({ toJSON: () => inner }),
  (inner) => Object.assign(Object.create(pick([null, { inherited: 1 }])), { inner }),
  (inner) => Object.defineProperty({ a: 1 }, "b", pick([{ value: inner }, { get: () => inner, enumerable: true }])),
  (inner) => ({ a: undefined, [Symbol("s")]: 1, inner }),
  (inner) => ((object) => (delete object[pick(["a", "b", "c"])], Object.assign(object, { a: 2 })))({ a: 1, b: inner, c: 3 }),
  (inner) => new Proxy({ inner }, {}),
  (inner) => nested(28 + below(8), inner),
  (inner) => ((cycle) => (cycle.push({ cycle }), cycle))([inner]),
];

function valueOf(depth) {
  switch (below(depth > 3 ? 2 : 5)) {
    case 0: return JSON.parse(pick(words));
    case 1: return JSON.parse(quoted());
    case 2: return some(4, () => valueOf(depth + 1));
    case 3: return Object.fromEntries(some(4, () => [below(3) ? pick(["a", "b", "c"]) : pick(names), valueOf(depth + 1)]));
    default: return pick(oddities)(valueOf(depth + 1));
  }
}

function compareGenerated(seed) {
  state = seed;
  for (let i = 0; i < 100; i++) {
    const text = textOf(0);
    compareReading(text);
    compareReading(spoiled(text));
    compareWriting(valueOf(0));
  }
  compareReading(JSON.stringify(nested(28 + below(8), 1)));
  for (const prototype of [Object.prototype, Array.prototype]) {
    prototype.toJSON = () => "changed";
    compareWriting({ a: [1] });
    delete prototype.toJSON;
  }
}
