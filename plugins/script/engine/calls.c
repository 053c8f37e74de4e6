/* The imports that adapters and handlers share. */
#include "engine.h"

#include <stdlib.h>
#include <string.h>

IMPORT("call_id") int32_t host_call_id(void);
IMPORT("call_wake") int32_t host_wake_call(int32_t id);
IMPORT("input_get") int32_t host_input(int32_t slot, char *buffer, uint32_t capacity);
IMPORT("http_start") int64_t host_start(const char *head, uint32_t head_length, const void *body, uint32_t body_length, int32_t timeout);
IMPORT("http_status") int32_t host_status(int64_t handle);
IMPORT("http_header") int32_t host_header(int64_t handle, const char *name, uint32_t name_length, char *buffer, uint32_t capacity);
IMPORT("http_load") int32_t host_load(int64_t handle);
IMPORT("http_read") int32_t host_read(int64_t handle, uint8_t *buffer, uint32_t capacity);
IMPORT("http_close") int32_t host_close(int64_t handle);
IMPORT("wake_after") int32_t host_wake(int32_t milliseconds);
IMPORT("event_next") int64_t host_event(void);
IMPORT("error_get") int32_t host_last_error(char *buffer, uint32_t capacity);

/* The host writes its texts here. Most fit at once, which saves a second call. */
static char *room;
static int32_t capacity;

/* Makes room for a text of this length. Returns true if the host must be asked again. */
static bool grown_for(int32_t length) {
	if (length <= capacity) return false;
	room = reallocate(room, capacity = length);
	return true;
}

static JSValue string_in_room(int32_t length) { return length < 0 ? JS_UNDEFINED : decoded(room, length); }

NATIVE(read_input) {
	int32_t length;
	while (grown_for(length = host_input(number_of(argv[0]), room, capacity))) {}
	return (void)js, string_in_room(length);
}

NATIVE(read_header) {
	text name = text_of(argv[1]);
	int32_t length;
	while (grown_for(length = host_header(long_of(argv[0]), name.bytes, name.length, room, capacity))) {}
	free_text(name);
	return (void)js, string_in_room(length);
}

NATIVE(read_error) {
	int32_t length;
	while (grown_for(length = host_last_error(room, capacity))) {}
	return (void)js, string_in_room(length);
}

payload payload_of(JSValueConst value) {
	payload p = {0};
	if (JS_IsString(value)) {
		p.held = text_of(value);
		p.bytes = p.held.bytes, p.length = p.held.length;
	} else if (JS_IsObject(value) && !(p.bytes = JS_GetUint8Array(engine, &p.length, value))) {
		give_up("the kit has passed a body that is neither a text nor bytes");
	}
	return p;
}

NATIVE(start) {
	text head = text_of(argv[0]);
	payload body = payload_of(argv[1]);
	int64_t handle = host_start(head.bytes, head.length, body.bytes, body.length, number_of(argv[2]));
	free_text(head), free_text(body.held);
	return JS_NewInt64(js, handle);
}

/* Returns a loaded body as `convert` makes it, or a code. */
static JSValue body_as(JSValue (*convert)(const uint8_t *, size_t), int64_t handle, int32_t length) {
	if (length < 0) return JS_NewInt32(engine, length);
	uint8_t *bytes = allocate(length);
	int32_t got = 0, n = 0;
	while (got < length && (n = host_read(handle, bytes + got, length - got)) > 0) got += n;
	if (n >= 0 && got < length) give_up("the kit has read a body twice");
	JSValue body = n < 0 ? JS_NewInt32(engine, n) : convert(bytes, length);
	free(bytes);
	return body;
}

static JSValue as_bytes(const uint8_t *bytes, size_t length) { return JS_NewUint8ArrayCopy(engine, bytes, length); }

static JSValue as_text(const uint8_t *bytes, size_t length) {
	size_t mark = length >= 3 && memcmp(bytes, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
	return decoded(bytes + mark, length - mark);
}

NATIVE(read_bytes) { return (void)js, body_as(as_bytes, long_of(argv[0]), number_of(argv[1])); }
NATIVE(read_text) { return (void)js, body_as(as_text, long_of(argv[0]), number_of(argv[1])); }
NATIVE(read_id) { return JS_NewInt32(js, host_call_id()); }
NATIVE(read_status) { return JS_NewInt32(js, host_status(long_of(argv[0]))); }
NATIVE(load) { return JS_NewInt32(js, host_load(long_of(argv[0]))); }
NATIVE(close_handle) { return JS_NewInt32(js, host_close(long_of(argv[0]))); }
NATIVE(wake) { return JS_NewInt32(js, host_wake(number_of(argv[0]))); }
NATIVE(wake_call) { return JS_NewInt32(js, host_wake_call(number_of(argv[0]))); }
NATIVE(next_event) { return JS_NewInt64(js, host_event()); }

void add_call_natives(JSValueConst host) {
	grown_for(4 << 10);
	add_native(host, "callID", read_id, 0);
	add_native(host, "input", read_input, 1);
	add_native(host, "httpStart", start, 3);
	add_native(host, "httpStatus", read_status, 1);
	add_native(host, "httpHeader", read_header, 2);
	add_native(host, "httpLoad", load, 1);
	add_native(host, "httpBytes", read_bytes, 2);
	add_native(host, "httpText", read_text, 2);
	add_native(host, "httpClose", close_handle, 1);
	add_native(host, "wakeAfter", wake, 1);
	add_native(host, "wake", wake_call, 1);
	add_native(host, "nextEvent", next_event, 0);
	add_native(host, "lastError", read_error, 0);
}

EXPORT("ec_resume") int32_t resume(void) { return call_kit("resume", 0, NULL); }
