#include "engine.h"

IMPORT("http_respond") int32_t host_respond(const char *head, uint32_t head_length, const void *body, uint32_t body_length, int32_t flags);

NATIVE(respond) {
	text head = text_of(argv[0]);
	payload body = payload_of(argv[1]);
	int32_t code = host_respond(head.bytes, head.length, body.bytes, body.length, number_of(argv[2]));
	free_text(head), free_text(body.held);
	return JS_NewInt32(js, code);
}

const char kit_module[] = "kit/handler.js";

void add_natives(JSValueConst host) {
	add_call_natives(host);
	add_native(host, "respond", respond, 3);
}

EXPORT("ec_handle") int32_t handle(void) { return call_kit("handle", 0, NULL); }
