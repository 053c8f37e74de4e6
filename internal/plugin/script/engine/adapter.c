#include "engine.h"

#include <stdlib.h>
#include <time.h>

IMPORT("output_set") int32_t host_output(int32_t kind, const char *text, uint32_t length);
IMPORT("emit") int32_t host_emit(int32_t op, const char *name, uint32_t name_length, const char *text, uint32_t length);
IMPORT("http_send") int64_t host_send(const char *head, uint32_t head_length, const uint8_t *body, uint32_t body_length, int32_t timeout);
IMPORT("http_status") int32_t host_status(int64_t handle);
IMPORT("http_header") int32_t host_header(int64_t handle, const char *name, uint32_t name_length, char *buffer, uint32_t capacity);
IMPORT("http_read") int32_t host_read(int64_t handle, uint8_t *buffer, uint32_t capacity);
IMPORT("http_close") int32_t host_close(int64_t handle);

NATIVE(set_output) {
	text t = text_of(argv[1]);
	int32_t code = host_output(number_of(argv[0]), t.bytes, t.length);
	free_text(t);
	return JS_NewInt32(js, code);
}

NATIVE(emit) {
	text name = text_of(argv[1]), record = text_of(argv[2]);
	int32_t code = host_emit(number_of(argv[0]), name.bytes, name.length, record.bytes, record.length);
	free_text(name), free_text(record);
	return JS_NewInt32(js, code);
}

static JSValue headers_of(int64_t handle) {
	int32_t length = host_header(handle, "", 0, NULL, 0);
	char *bytes = allocate(length);
	JSValue headers = JS_NewStringLen(engine, bytes, host_header(handle, "", 0, bytes, length));
	free(bytes);
	return headers;
}

/* Returns the whole body, or the code with which it broke off. */
static JSValue body_of(int64_t handle) {
	size_t length = 0, room = 16 << 10;
	uint8_t *bytes = allocate(room);
	int32_t n;
	while ((n = host_read(handle, bytes + length, room - length)) > 0)
		if ((length += n) == room) bytes = reallocate(bytes, room += room / 2);
	JSValue body = n < 0 ? JS_NewInt32(engine, n) : JS_NewUint8ArrayCopy(engine, bytes, length);
	free(bytes);
	return body;
}

NATIVE(send) {
	size_t length;
	const uint8_t *body = JS_GetUint8Array(js, &length, argv[1]);
	if (!body) return JS_EXCEPTION;
	text head = text_of(argv[0]);
	int64_t handle = host_send(head.bytes, head.length, body, length, number_of(argv[2]));
	free_text(head);
	if (handle <= 0) return JS_NewInt32(js, (int32_t)handle);
	JSValue answer[] = {JS_NewInt32(js, host_status(handle)), headers_of(handle), body_of(handle)};
	host_close(handle);
	return JS_NewArrayFrom(js, 3, answer);
}

NATIVE(sleep_for) {
	int32_t ms = number_of(argv[0]);
	nanosleep(&(struct timespec){ms / 1000, ms % 1000 * 1000000}, NULL);
	return (void)js, JS_UNDEFINED;
}

const char kit_module[] = "kit/adapter.js";

void add_natives(JSValueConst host) {
	add_call_natives(host);
	add_native(host, "output", set_output, 2);
	add_native(host, "emit", emit, 3);
	add_native(host, "send", send, 3);
	add_native(host, "sleep", sleep_for, 1);
}

EXPORT("ec_offers") int32_t offers(void) { return call_kit("offers", 0, NULL); }
EXPORT("ec_lookup") int32_t lookup(void) { return call_kit("lookup", 0, NULL); }
EXPORT("ec_list") int32_t list(void) { return call_kit("list", 0, NULL); }
EXPORT("ec_poll") int32_t poll(void) { return call_kit("poll", 0, NULL); }
