// An adapter that exports every call, and offers those whose bits are in the setting
// "offers". Its watch fails.
#include <stdint.h>

#define IMPORT(name) __attribute__((import_module("edgecache_v1"), import_name(name))) extern
#define EXPORT(name) __attribute__((export_name(name)))
#define TEXT(text) text, sizeof text - 1

IMPORT("config_get") int32_t config_get(const char *key, uint32_t length, char *to, uint32_t capacity);
IMPORT("output_set") int32_t output_set(int32_t kind, const char *text, uint32_t length);
IMPORT("emit") int32_t emit(int32_t op, const char *name, uint32_t length, const char *text, uint32_t text_length);

enum { UNAVAILABLE = -2 };

static char digit;

EXPORT("edgecache_abi_v1") void marker(void) {}

EXPORT("ec_abi") int32_t abi(void) { return 1 << 16; }

EXPORT("ec_init") int32_t init(void) { return config_get(TEXT("/offers"), &digit, 1) != 1; }

EXPORT("ec_offers") int32_t offers(void) { return digit - '0'; }

EXPORT("ec_lookup") int32_t lookup(void) { return output_set(0, TEXT("{}")); }

EXPORT("ec_list") int32_t list(void) { return output_set(1, TEXT("listed")); }

EXPORT("ec_poll") int32_t poll(void) { return emit(0, TEXT("polled"), TEXT("{}")); }

EXPORT("ec_watch") int32_t watch(void) { return UNAVAILABLE; }
