#include "engine.h"

IMPORT("output_set") int32_t host_output(int32_t kind, const char *text, uint32_t length);
IMPORT("emit") int32_t host_emit(int32_t op, const char *name, uint32_t name_length, const char *text, uint32_t length);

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

const char kit_module[] = "kit/adapter.js";

void add_natives(JSValueConst host) {
	add_call_natives(host);
	add_native(host, "output", set_output, 2);
	add_native(host, "emit", emit, 3);
}

EXPORT("ec_offers") int32_t offers(void) { return call_kit("offers", 0, NULL); }
EXPORT("ec_lookup") int32_t lookup(void) { return call_kit("lookup", 0, NULL); }
EXPORT("ec_list") int32_t list(void) { return call_kit("list", 0, NULL); }
EXPORT("ec_poll") int32_t poll(void) { return call_kit("poll", 0, NULL); }
