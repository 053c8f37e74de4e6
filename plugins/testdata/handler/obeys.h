// A handler that obeys the commands in the header X-Do, or an adapter that obeys those in the
// name and gives its log as the version. "|" separates them. A command is a
// letter and its argument, where "~" stands for a line feed and "^" for a slash.
// Most add their result to a log.
#include <stdint.h>

#define IMPORT(name) __attribute__((import_module("edgecache_v1"), import_name(#name))) extern
#define EXPORT(name) __attribute__((export_name(name)))

IMPORT(input_get) int32_t input_get(int32_t, char *, uint32_t);
IMPORT(error_set) void error_set(const char *, uint32_t);
IMPORT(error_get) int32_t error_get(char *, uint32_t);
IMPORT(http_send) int64_t http_send(const char *, uint32_t, const char *, uint32_t, uint32_t);
IMPORT(http_start) int64_t http_start(const char *, uint32_t, const char *, uint32_t, uint32_t);
IMPORT(http_status) int32_t http_status(int64_t);
IMPORT(http_header) int32_t http_header(int64_t, const char *, uint32_t, char *, uint32_t);
IMPORT(http_load) int32_t http_load(int64_t);
IMPORT(http_read) int32_t http_read(int64_t, char *, uint32_t);
IMPORT(http_close) int32_t http_close(int64_t);
IMPORT(http_respond) int32_t http_respond(const char *, uint32_t, const char *, uint32_t, uint32_t);
IMPORT(output_set) int32_t output_set(int32_t, const char *, uint32_t);
IMPORT(call_id) int32_t call_id(void);
IMPORT(call_wake) int32_t call_wake(int32_t);
IMPORT(wake_after) int32_t wake_after(int32_t);
IMPORT(event_next) int64_t event_next(void);
__attribute__((import_module("wasi_snapshot_preview1"), import_name("random_get"))) extern int32_t random_get(void *, uint32_t);

enum { CLOSED = -10, WAITS = -11, CALLS = 128, ROOM = 1024 };

typedef struct {
	int32_t id, at, length, logged;
	char commands[ROOM], log[ROOM];
} Call;

static Call calls[CALLS];
static volatile uint32_t turns;

static void say(Call *c, int32_t n) {
	char digits[12], *at = digits;
	if (n < 0) c->log[c->logged++] = '-', n = -n;
	do *at++ = '0' + n % 10;
	while (n /= 10);
	while (at > digits) c->log[c->logged++] = *--at;
	c->log[c->logged++] = ' ';
}

// quote keeps a text that an import has put at the end of the log.
static void quote(Call *c, int32_t length) {
	if (length < 0) return say(c, length);
	c->logged += length;
	c->log[c->logged++] = ' ';
}

static void work(uint32_t n) {
	while (n--) turns++;
}

static void grow(uint32_t pages) {
	if (__builtin_wasm_memory_grow(0, pages) == (uintptr_t)-1) __builtin_trap();
}

// obey returns 0 to go on, WAITS to repeat the command later, 1 to go on later, or a code.
static int32_t obey(Call *c, char letter, const char *text, int32_t length) {
	int32_t n = 0, result = 0, room = ROOM / 2;
	char *end = c->log + c->logged;
	for (int i = 0; i < length; i++) n = n * 10 + text[i] - '0';
	switch (letter) {
	case 's': result = http_send(text, length, 0, 0, 0); break;
	case 'a': result = http_start(text, length, 0, 0, 0); break;
	case 'q': result = http_start(text, length, 0, 0, 50); break;
	case 'p': // a request whose body differs each time
		random_get(end, 16);
		result = http_start(text, length, end, 16, 0);
		break;
	case 'k':
		for (int i = 0; i < 1000; i++) result = http_start(text, length, 0, 0, 0);
		break;
	case 't': result = http_status(n); break;
	case 'l': result = http_load(n); break;
	case 'c': result = http_close(n); break;
	case 'b': return quote(c, http_read(n, end, room)), 0;
	case 'h': return quote(c, http_header(1, text, length, end, room)), 0;
	case 'i': return quote(c, input_get(n, end, room)), 0;
	case 'e': return quote(c, error_get(end, room)), 0;
#ifdef ADAPTER
	case 'r': return output_set(3, c->log, c->logged), output_set(0, "{}", 2);
	case 'N': return -1;
#else
	case 'r': return http_respond(text, length, c->log, c->logged, 0), 0;
	case 'R': return http_respond(text, length, 0, 0, 3), 0;
#endif
	case 'w': return wake_after(n), 1;
	case 'n': return 1;
	case 'u': result = call_wake(n); break;
	case '#':
		for (int i = 0; i < CALLS; i++) result += calls[i].id != 0;
		break;
	case 'F': return error_set(text, length), -7;
	case 'G': return grow(n), 0;
	case 'T': __builtin_trap();
	case 'L':
		for (;;) work(1000);
	case 'S': return work(10000), call_wake(c->id), wake_after(1), WAITS; // a loop of short steps
	}
	if (result == WAITS) return WAITS;
	return say(c, result), 0;
}

static int32_t proceed(Call *c) {
	int32_t result = 0;
	while (result == 0 && c->at < c->length) {
		int32_t end = c->at;
		while (end < c->length && c->commands[end] != '|') end++;
		result = obey(c, c->commands[c->at], c->commands + c->at + 1, end - c->at - 1);
		if (result != WAITS) c->at = end + 1;
	}
	if (result == 1 || result == WAITS) return WAITS;
	c->id = 0;
	return result;
}

static Call *find(int32_t id) {
	Call *c = calls;
	while (c->id != id)
		if (++c == calls + CALLS) __builtin_trap();
	return c;
}

EXPORT("edgecache_abi_v1") void marker(void) {}

EXPORT("ec_abi") int32_t abi(void) { return 1 << 16 | 5; }

EXPORT("ec_init") int32_t init(void) { return 0; }

#ifdef ADAPTER
EXPORT("ec_lookup")
#else
EXPORT("ec_handle")
#endif
int32_t handle(void) {
	Call *c = find(0);
	c->id = call_id(), c->at = c->logged = 0;
#ifdef ADAPTER
	c->length = input_get(0, c->commands, ROOM);
#else
	c->length = http_header(1, "x-do", 4, c->commands, ROOM);
#endif
	for (int i = 0; i < c->length; i++)
		if (c->commands[i] == '~') c->commands[i] = '\n';
		else if (c->commands[i] == '^') c->commands[i] = '/';
	return proceed(c);
}
