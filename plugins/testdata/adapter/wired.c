// An adapter for the host's tests of sockets, streams and the DNS. It obeys commands,
// one a line: a lookup those in the version that the host has, and a watch those that
// the server at /url of its configuration sends. The first failure is its result.
#include <stdint.h>

#define IMPORT(name) __attribute__((import_module("edgecache_v1"), import_name(name))) extern
#define WASI(name) __attribute__((import_module("wasi_snapshot_preview1"), import_name(name))) extern
#define EXPORT(name) __attribute__((export_name(name)))
#define TEXT(text) text, sizeof text - 1

IMPORT("config_get") int32_t config_get(const char *key, uint32_t length, char *to, uint32_t capacity);
IMPORT("input_get") int32_t input_get(int32_t slot, char *to, uint32_t capacity);
IMPORT("output_set") int32_t output_set(int32_t kind, const char *text, uint32_t length);
IMPORT("emit") int32_t emit(int32_t op, const char *name, uint32_t length, const char *text, uint32_t text_length);
IMPORT("commit") int32_t commit(int32_t flags);
IMPORT("http_send") int64_t http_send(const char *head, uint32_t length, const char *body, uint32_t body_length, uint32_t timeout);
IMPORT("http_fd") int32_t http_fd(int64_t handle);
IMPORT("sock_open") int32_t sock_open(const char *url, uint32_t length, int32_t timeout);
IMPORT("sock_tls") int32_t sock_tls(int32_t fd, int32_t timeout);
IMPORT("sock_read") int32_t sock_read(int32_t fd, char *to, uint32_t capacity, int32_t timeout);
IMPORT("sock_write") int32_t sock_write(int32_t fd, const char *text, uint32_t length);
IMPORT("sock_close") int32_t sock_close(int32_t fd);
IMPORT("dns_lookup") int32_t dns_lookup(int32_t type, const char *name, uint32_t length, char *to, uint32_t capacity);
IMPORT("fuel_left") int32_t fuel_left(void);

struct vector { const char *at; uint32_t length; };
WASI("fd_read") int32_t fd_read(int32_t fd, const struct vector *vectors, uint32_t count, uint32_t *n);
WASI("fd_write") int32_t fd_write(int32_t fd, const struct vector *vectors, uint32_t count, uint32_t *n);
WASI("random_get") int32_t random_get(char *to, uint32_t length);
WASI("poll_oneoff") int32_t poll_oneoff(const uint64_t *in, uint64_t *out, uint32_t count, uint32_t *n);

enum { NOT_FOUND = -1, UNAVAILABLE = -2, INVALID = -5, INTERNAL = -7, UNSUPPORTED = -8, AGAIN = 6 };

static char commands[4096], got[1 << 16];
static int32_t fd, got_length;

static int32_t number(const char *text, uint32_t length) {
	int32_t n = 0;
	for (uint32_t i = 0; i < length && text[i] != ' '; i++)
		n = 10 * n + text[i] - '0';
	return n;
}

// exchange writes and reads as the runtime of Go does.
static int32_t exchange(const char *text, uint32_t length) {
	struct vector out[] = {{text, 0}, {text, length}}, in = {got, sizeof got};
	uint64_t subscription[6] = {0, 1, (uint64_t)fd}, event[4];
	uint32_t n;
	int32_t error = fd_write(fd, out, 2, &n);
	while (!error && (error = fd_read(fd, &in, 1, &n)) == AGAIN)
		error = poll_oneoff(subscription, event, 1, &n);
	return error || !n ? INTERNAL : (got_length = (int32_t)n);
}

static int32_t obey(const char *line, uint32_t length) {
	const char *rest = line + 2;
	int32_t code = 0;
	length = length > 2 ? length - 2 : 0;
	switch (line[0]) {
	case 'k': // open, unless one is kept
		if (fd > 0)
			return 0; // fall through
	case 'o': return fd = sock_open(rest, length, 0);
	case 'h': return fd = http_fd(http_send(rest, length, 0, 0, 0));
	case 't': return sock_tls(fd, 0);
	case 'w': return sock_write(fd, rest, length);
	case 'r': return got_length = sock_read(fd, got, sizeof got, number(rest, length));
	case 'b': return got_length = sock_read(fd, got, 1, 0);
	case 'x': return exchange(rest, length);
	case 'z': // write random bytes
		random_get(got, 16);
		return sock_write(fd, got, 16);
	case 'c': return sock_close(fd);
	case 'q': return got_length = dns_lookup(number(rest, length), rest + 3, length - 3, got, sizeof got);
	case 'f': return -number(rest, length);
	case 'n': // read, and take whatever happens for "no such name"
		sock_read(fd, got, sizeof got, 0);
		return NOT_FOUND;
	case 'N': // obey the rest, and take whatever happens for "no such name"
		obey(rest, length);
		return NOT_FOUND;
	case 'M': return output_set(6, 0, 0); // the removal is meant
	case 'U': return emit(0, rest, length, TEXT("{}"));
	case 'D': return emit(1, rest, length, 0, 0);
	case 'A': return emit(3, 0, 0, 0, 0);
	case 'C': return commit(number(rest, length));
	case 'L': // commit for ever, with an event if there is a name
		while (code == 0 && (length == 0 || (code = emit(1, rest, length, 0, 0)) == 0))
			code = commit(0);
		return code;
	}
	return INVALID;
}

// obey_all obeys whole lines.
static int32_t obey_all(int32_t length) {
	for (int32_t from = 0, at = 0; at < length; at++)
		if (commands[at] == '\n') {
			int32_t code = obey(commands + from, (uint32_t)(at - from));
			if (code < 0)
				return code;
			from = at + 1;
		}
	return 0;
}

EXPORT("edgecache_abi_v1") void marker(void) {}

EXPORT("ec_abi") int32_t abi(void) { return 1 << 16 | 3; }

EXPORT("ec_init") int32_t init(void) { return fuel_left() < 0; }

// The version of the record is what was read last.
EXPORT("ec_lookup") int32_t lookup(void) {
	got_length = 0;
	int32_t code = obey_all(input_get(2, commands, sizeof commands));
	if (code < 0)
		return code;
	output_set(3, got, (uint32_t)got_length);
	return output_set(0, TEXT("{}"));
}

EXPORT("ec_watch") int32_t watch(void) {
	int32_t n = config_get(TEXT("/url"), got, sizeof got);
	if (n < 0)
		return UNSUPPORTED;
	int32_t from = got[0] == 'G' ? http_fd(http_send(got, (uint32_t)n, 0, 0, 0)) : sock_open(got, (uint32_t)n, 0), code = from;
	while (code >= 0 && (code = n = sock_read(from, commands, sizeof commands, 0)) > 0)
		code = obey_all(n);
	return n == 0 ? UNAVAILABLE : code;
}

EXPORT("ec_poll") int32_t poll(void) {
	emit(0, TEXT("polled"), TEXT("{}"));
	return 1000;
}
