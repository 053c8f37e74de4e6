// An adapter that looks up the secret of a name, and returns it as the metadata "s".
// After a leading "!", it logs the secret and fails with it. After a leading "+", the
// name is the text of output 5.
#include <stdint.h>

#define IMPORT(name) __attribute__((import_module("edgecache_v1"), import_name(name))) extern
#define EXPORT(name) __attribute__((export_name(name)))
#define TEXT(text) text, sizeof text - 1

IMPORT("input_get") int32_t input_get(int32_t slot, char *to, uint32_t capacity);
IMPORT("output_set") int32_t output_set(int32_t kind, const char *text, uint32_t length);
IMPORT("secret_get") int32_t secret_get(const char *name, uint32_t length, char *to, uint32_t capacity);
IMPORT("error_set") void error_set(const char *text, uint32_t length);
IMPORT("log") void say(int32_t level, const char *text, uint32_t length);

enum { UNAVAILABLE = -2, RATE_LIMITED = -9 };

#define START "{\"metadata\":{\"s\":\""

static char name[512], record[512] = START;

EXPORT("edgecache_abi_v1") void marker(void) {}

EXPORT("ec_abi") int32_t abi(void) { return 1 << 16; }

EXPORT("ec_init") int32_t init(void) { return secret_get(TEXT("none"), name, sizeof name) + 1; }

EXPORT("ec_lookup") int32_t lookup(void) {
	uint32_t length = (uint32_t)input_get(0, name, sizeof name), tells = name[0] == '!';
	if (name[0] == '+') {
		output_set(5, name + 1, length - 1);
		return RATE_LIMITED;
	}
	char *secret = record + sizeof START - 1;
	int32_t n = secret_get(name + tells, length - tells, secret, 256);
	if (n < 0)
		return n;
	if (tells) {
		say(3, secret, (uint32_t)n);
		error_set(secret, (uint32_t)n);
		return UNAVAILABLE;
	}
	__builtin_memcpy(secret + n, "\"}}", 3);
	return output_set(0, record, (uint32_t)(secret + n + 3 - record));
}

EXPORT("ec_poll") int32_t poll(void) {
	output_set(5, TEXT("7000"));
	return RATE_LIMITED;
}
