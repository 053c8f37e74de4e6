/* edgecache_socket.h: what ABI 1.3 adds for adapters in C (docs/extend/plugin-abi.md):
 * sockets, watches, the DNS and secrets. Include it instead of edgecache_adapter.h.
 *
 * A module imports only what it calls. edgecache_adapter_test.h has none of these
 * imports, so test with `edgecache plugin test`, or define the ec_host_ functions.
 */
#ifndef EDGECACHE_SOCKET_H
#define EDGECACHE_SOCKET_H

#include "edgecache_adapter.h"

EC_IMPORT("sock_open") int32_t ec_host_sock_open(const char *url, uint32_t length, int32_t timeout);
EC_IMPORT("sock_tls") int32_t ec_host_sock_tls(int32_t fd, int32_t timeout);
EC_IMPORT("sock_read") int32_t ec_host_sock_read(int32_t fd, char *buffer, uint32_t capacity, int32_t timeout);
EC_IMPORT("sock_write") int32_t ec_host_sock_write(int32_t fd, const char *bytes, uint32_t length);
EC_IMPORT("sock_close") int32_t ec_host_sock_close(int32_t fd);
EC_IMPORT("http_fd") int32_t ec_host_http_fd(int64_t handle);
EC_IMPORT("commit") int32_t ec_host_commit(int32_t flags);
EC_IMPORT("dns_lookup") int32_t ec_host_dns_lookup(int32_t type, const char *name, uint32_t name_length, char *buffer, uint32_t capacity);
EC_IMPORT("secret_get") int32_t ec_host_secret_get(const char *name, uint32_t name_length, char *buffer, uint32_t capacity);

/* A timeout is in milliseconds, or one of these. Only a read takes EC_NO_WAIT. */
enum { EC_UNTIL_DEADLINE = 0, EC_NO_WAIT = -1 };

/* Connects to tcp://host:port, tls://host:port or unix:///path. Returns a descriptor,
 * which outlives the call, or a code. */
static inline int32_t ec_socket_open(ec_string url, int32_t timeout) { return ec_host_sock_open(url.text, url.length, timeout); }
/* Starts TLS on a tcp:// socket. Returns 0 or a code, as write and close do. */
static inline int32_t ec_socket_tls(int32_t fd, int32_t timeout) { return ec_host_sock_tls(fd, timeout); }
/* Returns how many bytes came, 0 if the other side has closed, or a code. After
 * EC_TIMEOUT the socket stays usable. */
static inline int32_t ec_socket_read(int32_t fd, char *buffer, uint32_t capacity, int32_t timeout) {
	return ec_host_sock_read(fd, buffer, capacity, timeout);
}
static inline int32_t ec_socket_write(int32_t fd, ec_string bytes) { return ec_host_sock_write(fd, bytes.text, bytes.length); }
static inline int32_t ec_socket_close(int32_t fd) { return ec_host_sock_close(fd); }

/* Returns a descriptor from which ec_socket_read gets the body of an answer, or a code. */
static inline int32_t ec_response_socket(const ec_response *a) { return ec_host_http_fd(a->handle); }

/* Exports int32_t watch(void), which stays on a stream and returns only when it fails. It
 * reports with ec_poll_upsert and its kin, and then commits. The call has no end, so free
 * the memory of each round with ec_mark and ec_release. */
#define EC_ADAPTER_WATCH(watch) \
	EC_EXPORT("ec_watch") int32_t ec_export_watch(void) { return ec_begin(), watch(); }

/* Passes on what was reported. EC_COMPLETE says that this is all there is. After that, a
 * commit says that every change is reported which the registry had made when it last
 * spoke. The watch must return a code that it gets here. */
enum { EC_COMPLETE = 1 };
static inline int32_t ec_commit(int32_t flags) { return ec_host_commit(flags); }

/* The milliseconds after which a watch should get a sign of life, and commit. */
static inline int32_t ec_heartbeat(void) {
	int64_t ms;
	return ec_digits(ec_input(4), &ms) ? (int32_t)ms : EC_UNSUPPORTED;
}

/* The next two return the length of the text, or a code. If the length is greater than
 * the capacity, nothing was copied. */

/* A line "NAME TTL TYPE DATA" for each record, at most 64 KiB. EC_NOT_FOUND: no such name. */
enum { EC_DNS_A = 1, EC_DNS_TXT = 16, EC_DNS_AAAA = 28, EC_DNS_SRV = 33 };
static inline int32_t ec_dns_lookup(int32_t type, ec_string name, char *buffer, uint32_t capacity) {
	return ec_host_dns_lookup(type, name.text, name.length, buffer, capacity);
}
/* A secret with reveal: true. Its file may change, so read it at each login. */
static inline int32_t ec_secret(ec_string name, char *buffer, uint32_t capacity) {
	return ec_host_secret_get(name.text, name.length, buffer, capacity);
}

/* Says, before a call fails, for how many milliseconds the registry asks to be left alone. */
static inline int32_t ec_retry_after(uint64_t ms) {
	ec_buffer digits = {0};
	ec_add_uint(&digits, ms);
	return ec_host_output_set(5, digits.text, digits.length);
}

#endif
