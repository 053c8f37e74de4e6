// An adapter whose values expire. A name is the text of output 4, unless it is
// "never". With a leading "=", the record has no version. If the host has a
// version, the answer is "not modified".
#include <stdint.h>

#define IMPORT(name) __attribute__((import_module("edgecache_v1"), import_name(name))) extern
#define EXPORT(name) __attribute__((export_name(name)))
#define TEXT(text) text, sizeof text - 1

IMPORT("input_get") int32_t input_get(int32_t slot, char *to, uint32_t capacity);
IMPORT("output_set") int32_t output_set(int32_t kind, const char *text, uint32_t length);
IMPORT("emit") int32_t emit(int32_t op, const char *name, uint32_t length, const char *text, uint32_t text_length);

enum { NOT_MODIFIED = 1, UNAVAILABLE = -2 };

static char name[512];

EXPORT("edgecache_abi_v1") void marker(void) {}

EXPORT("ec_abi") int32_t abi(void) { return 1 << 16; }

EXPORT("ec_init") int32_t init(void) { return 0; }

EXPORT("ec_lookup") int32_t lookup(void) {
	uint32_t length = (uint32_t)input_get(0, name, sizeof name), bare = name[0] == '=';
	if (name[bare] != 'n')
		output_set(4, name + bare, length - bare);
	if (input_get(2, name, sizeof name) >= 0)
		return NOT_MODIFIED;
	if (!bare)
		output_set(3, TEXT("v"));
	return output_set(0, TEXT("{}"));
}

// Only the first poll succeeds.
EXPORT("ec_poll") int32_t poll(void) {
	if (input_get(3, name, sizeof name) >= 0)
		return UNAVAILABLE;
	output_set(4, TEXT("7200000"));
	emit(0, TEXT("leased"), TEXT("{}"));
	emit(0, TEXT("never"), TEXT("{}"));
	return emit(2, TEXT("3600000"), 0, 0);
}
