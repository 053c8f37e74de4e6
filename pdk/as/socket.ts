// What ABI 1.3 adds for adapters (docs/extend/plugin-abi.md): sockets, watches, the DNS and
// secrets. A module imports only what it calls. test.mjs has none of these imports, so test
// with `edgecache plugin test`.
//
// A watch is the adapter's own export. It stays on a stream, and returns only when it fails.
// The call has no end, so free the memory of each round with mark and release.
//
//   export function ec_watch(): i32 {
//     const changes = new Poll(null);
//     changes.upsert(name, record);
//     const code = commit(changes, true);
//     …
import { Poll } from "./adapter";
import { Response } from "./http";

@external("edgecache_v1", "sock_open")
declare function hostOpen(url: usize, length: u32, timeout: i32): i32;
@external("edgecache_v1", "sock_tls")
declare function hostTLS(fd: i32, timeout: i32): i32;
@external("edgecache_v1", "sock_read")
declare function hostRead(fd: i32, buffer: usize, capacity: u32, timeout: i32): i32;
@external("edgecache_v1", "sock_write")
declare function hostWrite(fd: i32, bytes: usize, length: u32): i32;
@external("edgecache_v1", "sock_close")
declare function hostClose(fd: i32): i32;
@external("edgecache_v1", "http_fd")
declare function hostBody(handle: i64): i32;
@external("edgecache_v1", "commit")
declare function hostCommit(flags: i32): i32;
@external("edgecache_v1", "dns_lookup")
declare function hostDNS(type: i32, name: usize, nameLength: u32, buffer: usize, capacity: u32): i32;
@external("edgecache_v1", "secret_get")
declare function hostSecret(name: usize, nameLength: u32, buffer: usize, capacity: u32): i32;
@external("edgecache_v1", "input_get")
declare function hostInput(slot: i32, buffer: usize, capacity: u32): i32;
@external("edgecache_v1", "output_set")
declare function hostOutput(kind: i32, text: usize, length: u32): i32;

/** The timeout of a read that takes only what has come. Other timeouts are milliseconds,
 *  and 0 waits until the call's deadline. */
export const NO_WAIT: i32 = -1;

export namespace socket {
  /** Connects to tcp://host:port, tls://host:port or unix:///path. Returns a descriptor,
   *  which outlives the call, or a code. */
  export function open(url: string, timeout: i32 = 0): i32 {
    const b = String.UTF8.encode(url);
    return hostOpen(changetype<usize>(b), b.byteLength, timeout);
  }

  /** Returns a descriptor from which read gets the body of an answer, or a code. */
  export function ofBody(answer: Response): i32 {
    return answer.code != 0 ? answer.code : hostBody(answer.handle);
  }

  /** Starts TLS on a tcp:// socket. Returns 0 or a code, as write and close do. */
  export function tls(fd: i32, timeout: i32 = 0): i32 {
    return hostTLS(fd, timeout);
  }

  /** Returns how many bytes came, 0 if the other side has closed, or a code. After
   *  Code.Timeout the socket stays usable. */
  export function read(fd: i32, buffer: ArrayBuffer, timeout: i32 = 0): i32 {
    return hostRead(fd, changetype<usize>(buffer), buffer.byteLength, timeout);
  }

  export function write(fd: i32, bytes: ArrayBuffer): i32 {
    return hostWrite(fd, changetype<usize>(bytes), bytes.byteLength);
  }

  export function close(fd: i32): i32 {
    return hostClose(fd);
  }
}

/** Passes on what a watch has reported. complete says that this is all there is. After
 *  that, a commit says that every change is reported which the registry had made when it
 *  last spoke. The watch must return a code that it gets here. */
export function commit(changes: Poll, complete: bool = false): i32 {
  const code = changes.end(0);
  return code != 0 ? code : hostCommit(complete ? 1 : 0);
}

/** The milliseconds after which a watch should get a sign of life, and commit; or a code. */
export function heartbeat(): i32 {
  const b = changetype<usize>(new ArrayBuffer(20));
  const n = hostInput(4, b, 20);
  return n < 0 ? n : I32.parseInt(String.UTF8.decodeUnsafe(b, n));
}

export enum DNS {
  A = 1,
  TXT = 16,
  AAAA = 28,
  SRV = 33,
}

/** Reads a line "NAME TTL TYPE DATA" for each record, at most 64 KiB. Returns their length,
 *  or a code; Code.NotFound: no such name. If the buffer is too short, it gets nothing. */
export function dnsLookup(type: DNS, name: string, buffer: ArrayBuffer): i32 {
  const b = String.UTF8.encode(name);
  return hostDNS(type, changetype<usize>(b), b.byteLength, changetype<usize>(buffer), buffer.byteLength);
}

/** Reads a secret with reveal: true, and returns as dnsLookup does. Its file may change,
 *  so read it at each login. */
export function secret(name: string, buffer: ArrayBuffer): i32 {
  const b = String.UTF8.encode(name);
  return hostSecret(changetype<usize>(b), b.byteLength, changetype<usize>(buffer), buffer.byteLength);
}

/** Says, before a call fails, for how many milliseconds the registry asks to be left alone. */
export function retryAfter(ms: u32): i32 {
  const b = String.UTF8.encode(ms.toString());
  return hostOutput(5, changetype<usize>(b), b.byteLength);
}
