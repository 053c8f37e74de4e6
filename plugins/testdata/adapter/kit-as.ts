// An adapter that makes each call of socket.ts. kit-c.c does the same, and says what for.
import { Answer, Code, Poll, Record, adapter, config, failed, found, http, mark, release } from "../../../pdk/as/adapter";
import { DNS, NO_WAIT, commit, dnsLookup, heartbeat, retryAfter, secret, socket } from "../../../pdk/as/socket";
export { ec_abi, ec_init, ec_lookup, edgecache_abi_v1 } from "../../../pdk/as/adapter";

adapter(() => true, lookup);

function must(code: i32): i32 {
  if (code < 0) throw new Error("code " + code.toString());
  return code;
}

function lookup(name: string, held: string | null): Answer {
  if (name == "busy") {
    retryAfter(7000);
    return failed(Code.RateLimited, "busy");
  }
  const record = new Record(name);
  const buffer = new ArrayBuffer(256);
  const fd = must(socket.open(config("/socket")!));
  must(socket.tls(fd));
  if (socket.read(fd, buffer, NO_WAIT) != Code.Timeout) throw new Error("a timeout expected");
  must(socket.write(fd, buffer.slice(0, must(secret("key", buffer)))));
  record.metadata("socket", String.UTF8.decode(buffer.slice(0, must(socket.read(fd, buffer)))));
  must(socket.close(fd));
  record.metadata("dns", String.UTF8.decode(buffer.slice(0, must(dnsLookup(DNS.TXT, name, buffer)))));
  return found(record);
}

export function ec_watch(): i32 {
  const fd = must(socket.ofBody(http.request("GET", config("/url")!).send()));
  const changes = new Poll(null);
  const byte = new ArrayBuffer(1);
  for (let first = true; must(socket.read(fd, byte)) > 0; first = false) {
    const since = mark();
    const name = String.UTF8.decode(byte);
    const record = new Record(name);
    record.instance("one").address("10.0.0.1").port(heartbeat());
    changes.upsert(name, record);
    const code = commit(changes, first);
    if (code != 0) return code;
    release(since);
  }
  return failed(Code.Unavailable, "the stream has ended");
}
