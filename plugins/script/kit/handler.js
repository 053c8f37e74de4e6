// Calls a handler's fetch for a client's request, and gives the host its response.
import { defineRare } from "./web.js";
import { Body, flow, isOfEvents } from "./body.js";
import { Remote } from "./exchange.js";
import { CLIENT, Headers, linesOf } from "./headers.js";
import { about, Code, host } from "./host.js";
import { begin, Call, current } from "./loop.js";
import { clientOptions, fetch } from "./mirror.js";
import { BareMessage, kind, requestOf } from "./request.js";
import { headersIn, replyIn } from "./response.js";
import { brief, load, report, show } from "./script.js";

export { resume } from "./loop.js";

const Input = { REQUEST: 0, HAS_BODY: 5 };
const CACHEABLE = 1, VOLATILE = 2, GOES_ON = 4;
const WARN = 3, ERROR = 4;

/** @type {(what: string, error: unknown) => void} */
const logError = (what, error) => host.log(ERROR, `${what}: ${show(error)}`);

/** The third argument of a script's fetch. Its methods concern the call whose code is running. */
class ExecutionContext {
  /** @param {unknown} promise */
  waitUntil(promise) {
    const watched = Promise.resolve(promise).catch((error) => logError("waitUntil", error));
    if (current instanceof ClientCall) current.hold(watched);
  }

  passThroughOnException() {
    if (current instanceof ClientCall) current.passesThrough = true;
  }

  /** @param {unknown} options */
  admit(options) { return new (verdicts().Verdict)(options); }
}

const verdicts = () => host.require("kit/verdict.js");

// The engine counts the clock and chance as one. A verdict says how it depends on the clock, but chance prevents keeping it.
const noteChance = () => void (current instanceof ClientCall && (current.chanced = true));
const { random } = Math, fillRandomly = host.random;
Object.assign(Math, { random: () => (noteChance(), random()) });
host.random = (bytes) => (noteChance(), fillRandomly(bytes));

/** Only a Worker gets one of its own, to which it may add. */
const sharedContext = Object.freeze(new ExecutionContext());

/** @type {{fetch: (request: unknown, env: unknown, context: ExecutionContext) => unknown}} */
let app;
let flags = 0;
let env = config;

kind.hasPaths = true;
defineRare("kit/compression.js", ["CompressionStream", "DecompressionStream"]);
defineRare("kit/caches.js", ["caches", "Cache", "CacheStorage"]);

let bound = false;

/** Puts the bindings into env. A script with a manifest gets them after its start, at which it may check the keys of its config. */
function bind() {
  bound = true;
  for (const name of about.bindings) config[name] = new (host.require("kit/bindings.js").Binding)(name);
}

/** @type {Error | undefined} about a name that the top level has missed in env */
let lackAtStart;

/** @param {Error} error @returns {never} */
function failForLack(error) {
  if (current instanceof ClientCall) current.abandon(error);
  else lackAtStart ??= error;
  throw error;
}

const fetchEvents = () => host.require("kit/fetchevent.js"), worker = () => host.require("kit/worker.js");

/** The node has no other events. */
Object.assign(globalThis, {
  /** @type {(type: string, listener: unknown) => void} */
  addEventListener(type, listener) {
    if (type === "scheduled") warnOfSchedule();
    if (type !== "fetch") return;
    fetchEvents().listeners.add(listener);
    app ??= fetchEvents().app;
  },
  /** @type {(type: string, listener: unknown) => void} */
  removeEventListener: (type, listener) => void (type === "fetch" && fetchEvents().listeners.delete(listener)),
});

const warnOfSchedule = () => host.log(WARN, "the node only answers requests, and never runs `scheduled`");

export function start() {
  if (about.worker) worker().failWith(failForLack);
  if (about.env) {
    bind();
    env = host.require("kit/env.js").provide(config, failForLack, sharedContext.waitUntil);
  }
  return load((exports) => {
    if (lackAtStart) throw lackAtStart;
    if (typeof exports.default?.fetch === "function") app = exports.default;
    if (!app) throw new TypeError('export default { fetch(request) { … } } or addEventListener("fetch", …) expected');
    if (exports.default?.scheduled) warnOfSchedule();
    flags = exports.cacheable === true ? CACHEABLE : 0;
  }, ["default", "cacheable"]);
}

export function handle() {
  return begin(new ClientCall());
}

/**
 * Each field costs every request, so these exist only once they are set:
 * - passesThrough: the script has called passThroughOnException; passed: the origin answers for that reason
 * - answered: the client has the response; onReleased ends the call when nothing holds it any more
 * - admits: the script has returned a verdict; chanced: it has used chance, or another call's promise
 * - pipe: the body of the response, if that flows
 * - doubtsCoding: the response of a Worker has a Content-Encoding that its body may lack
 */
class ClientCall extends Call {
  static { this.prototype.setDefaults(); }

  /** Runs once, for the prototype; see Call. */
  setDefaults() {
    /** @type {Remote | undefined} the body of the client's request */
    this.client = undefined;
    /** @type {BareMessage | undefined} the client's request */
    this.message = undefined;
    /** @type {import("./events.js").AbortController | undefined} */
    this.controller = undefined;
    /** @type {Error | undefined} why the call fails, whatever the script does */
    this.abandoned = undefined;
    /** @type {number} how many promises keep the call alive after its response */
    this.held = 0;
    /** @type {boolean} the script may know the path or the query */
    this.sawURL = false;
    this.isPrivate = true;
  }

  constructor() {
    super();
    const line = host.input(Input.REQUEST) ?? "", space = line.indexOf(" ");
    this.method = line.slice(0, space);
    this.url = line.slice(space + 1);
  }

  get origin() { return /^[^/]*\/\/[^/?]*/.exec(this.url)?.[0]; }
  get signal() { return (this.controller ??= new (host.require("kit/events.js").AbortController)())?.signal; }

  start() {
    if (!bound) bind();
    try {
      this.expect(app.fetch(this.request(), env, about.worker ? new ExecutionContext() : sharedContext));
    } catch (error) {
      this.settle("thrown", error);
    }
  }

  /** Returns the request as the client has sent it. */
  request() {
    const message = (this.message = new BareMessage(this, this.method, this.url, clientOptions, CLIENT));
    if (this.method !== "GET" && host.input(Input.HAS_BODY) !== undefined) message.body = new Body((this.client ??= new Remote(this, CLIENT)), "");
    return requestOf(message);
  }

  /**
   * Keeps the call alive until a promise has settled. Returns a promise of the same.
   * @param {Promise<unknown>} promise
   */
  hold(promise) {
    this.held++;
    return promise.finally(() => --this.held === 0 && this.onReleased?.());
  }

  /**
   * Fails the call although the script may catch the error. A call that is settled sends no further request.
   * @param {Error} error
   */
  abandon(error) { super.settle("thrown", (this.abandoned ??= error)); }

  /** @type {Call["settle"]} */
  settle(state, result) {
    if (this.abandoned) return;
    if (state === "thrown") return this.recover(result);
    try {
      this.prepare(result);
    } catch (error) {
      this.recover(error);
    }
  }

  /**
   * Passes the request on if the script has asked for that. Otherwise the call fails, but only after
   * the work that holds it, which is often the report of this very error.
   * @param {unknown} error
   */
  recover(error) {
    if (this.passesThrough) {
      logError("the request passes to the origin", error);
      this.passesThrough = false;
      this.passed = true;
      this.unhandled?.clear();
      this.expect(fetch(this.request()));
    } else if (this.held > 0) {
      this.onReleased = () => super.settle("thrown", error);
    } else {
      super.settle("thrown", error);
    }
  }

  /**
   * Settles the call with the head and the body for the host.
   * @param {unknown} response
   */
  prepare(response) {
    const reply = replyIn(response);
    if (!reply) return this.prepareVerdict(response);
    if (reply.status === 0) throw new TypeError("fetch returned Response.error()");
    const { status, headers } = reply;
    const lines = typeof headers === "string" ? headers : headers instanceof Headers ? linesOf(headers) : `:headers: ${headers.handle}\n`;
    if (about.worker) this.doubtsCoding = !reply.encoded && lines.includes("content-encoding") && worker().namesCoding(lines);
    if (reply.body?.isStream) {
      const type = headersIn(reply).get("content-type");
      return void this.prepareStream(status, lines, reply.body.takeReader(), isOfEvents(type)).catch((error) => this.recover(error));
    }
    const source = reply.body?.take();
    if (source instanceof Remote) {
      const pass = () => super.settle("returned", [`${status}\n:body: ${source.handle}\n${lines}`]);
      // Work after the response may read a clone, and the host can hand out only a loaded body twice.
      if (source.shared && this.held > 0) source.load().then(pass, pass);
      else pass();
    } else {
      super.settle("returned", [`${status}\n${lines}`, source]);
    }
  }

  /** @param {unknown} verdict */
  prepareVerdict(verdict) {
    const head = verdicts().headOf(verdict, this.sawURL, this.message?.made);
    if (!head) throw new TypeError(`fetch returned ${brief(verdict)}; a Response expected`);
    this.admits = true;
    super.settle("returned", [head]);
  }

  /**
   * Is prepare for a stream of the script. A script with a manifest waits for its end, as does one whose result may be kept.
   * @type {(status: number, lines: string, reader: import("./streams.js").Reader, hasEvents: boolean) => Promise<void>}
   */
  async prepareStream(status, lines, reader, hasEvents) {
    const mayBeKept = flags === CACHEABLE && this.method === "GET";
    const body = await flow().gather(reader, this, !hasEvents && (!about.worker || mayBeKept || this.doubtsCoding));
    if (body instanceof Uint8Array) return super.settle("returned", [`${status}\n${lines}`, body]);
    this.pipe = body;
    this.passesThrough = false;
    this.hold(body.fill().then(() => body.deserted && this.cancel(), (error) => this.recover(error)));
    super.settle("returned", [`${status}\n:body: ${body.handle}\n${lines}`]);
  }

  /** @param {[string, import("./host.js").Payload]} result */
  succeed(result) {
    if (this.abandoned) throw this.abandoned;
    const goesOn = this.held > 0;
    if (!this.answered) this.respond(result[0], result[1], goesOn);
    if (!goesOn) return Code.OK;
    this.answered = this.woken = true; // the host resumes it at once
    this.state = "";
    this.result = undefined;
    this.onReleased = () => super.settle("returned", undefined);
    return Code.WAITS;
  }

  /** @type {(head: string, body: import("./host.js").Payload, goesOn: boolean) => void} */
  respond(head, body, goesOn) {
    if (!goesOn && this.unsent?.some(({ method }) => method !== "GET" && method !== "HEAD")) {
      throw new Error("it has returned before a write was sent: await fetch(…) or ctx.waitUntil(fetch(…)) expected");
    }
    if (this.doubtsCoding && !this.pipe) head = worker().withTrueCoding(head, body);
    const volatile = this.admits ? this.chanced : this.volatile;
    const code = host.respond(head, body, (this.passed ? 0 : flags) | (volatile ? VOLATILE : 0) | (goesOn ? GOES_ON : 0));
    if (code < 0) throw new TypeError(`the response cannot be sent: ${host.lastError() || `code ${code}`}`);
  }

  /** @type {Call["overlook"]} */
  overlook(reasons) {
    if (this.pipe?.deserted) return reasons.clear(); // whatever fed the stream has failed since the client has left
    if (!about.worker) super.overlook(reasons);
    reasons.forEach((reason) => logError("a promise was rejected, and nothing awaits it", reason));
    reasons.clear();
  }

  /** @param {unknown} error */
  fail(error) {
    report(error);
    return Code.INTERNAL;
  }

  /** The host does not know what the other call has read. */
  borrow() { this.volatile = this.chanced = true; }
  cancel() { this.controller?.abort(); }
}
