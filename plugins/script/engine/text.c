/* Conversions between strings and UTF-8, as the Encoding standard has them. QuickJS would let
 * surrogates pass, and counts mistakes in another way. */
#include "engine.h"

#include <stdlib.h>
#include <string.h>

static const char replacement[3] = "\xef\xbf\xbd";

text text_of(JSValueConst value) {
	text t;
	t.bytes = JS_ToCStringLen(engine, &t.length, value);
	if (!t.bytes) give_up("the kit has passed a value that is no text");
	/* Only a string of ASCII shares its bytes, so those with a surrogate are a copy. */
	for (char *at = (char *)t.bytes, *end = at + t.length; (at = memchr(at, 0xed, end - at)); at += 3)
		if ((uint8_t)at[1] >= 0xa0) memcpy(at, replacement, 3);
	return t;
}

void free_text(text t) { JS_FreeCString(engine, t.bytes); }

/* Returns the length of the character whose first byte is not ASCII, or the negative number of
 * bytes that one U+FFFD replaces. */
static int character_at(const uint8_t *at, const uint8_t *end) {
	if (*at < 0xc2 || *at > 0xf4) return -1;
	int length = *at < 0xe0 ? 2 : *at < 0xf0 ? 3 : 4;
	uint8_t least = *at == 0xe0 ? 0xa0 : *at == 0xf0 ? 0x90 : 0x80, most = *at == 0xed ? 0x9f : *at == 0xf4 ? 0x8f : 0xbf;
	for (int i = 1; i < length; i++, least = 0x80, most = 0xbf)
		if (at + i == end || at[i] < least || at[i] > most) return -i;
	return length;
}

static bool eight_are_ascii(const uint8_t *at) {
	uint64_t word;
	memcpy(&word, at, 8);
	return (word & 0x8080808080808080) == 0;
}

/* Returns where the bytes cease to be UTF-8, or their end. */
static const uint8_t *first_mistake(const uint8_t *at, const uint8_t *end) {
	for (int length; at < end; at += length) {
		if (*at < 0x80) length = end - at >= 8 && eight_are_ascii(at) ? 8 : 1;
		else if ((length = character_at(at, end)) < 0) break;
	}
	return at;
}

JSValue decoded(const void *bytes, size_t length) {
	const uint8_t *at = bytes, *end = at + length, *mistake = first_mistake(at, end);
	if (mistake == end) return JS_NewStringLen(engine, bytes, length);
	char *mended = allocate(length <= SIZE_MAX / 3 ? 3 * length : SIZE_MAX), *to = mended;
	for (; mistake < end; mistake = first_mistake(at, end)) {
		to = mempcpy(mempcpy(to, at, mistake - at), replacement, 3);
		at = mistake - character_at(mistake, end);
	}
	to = mempcpy(to, at, end - at);
	JSValue string = JS_NewStringLen(engine, mended, to - mended);
	free(mended);
	return string;
}

NATIVE(encode) {
	text t = text_of(argv[0]);
	JSValue bytes = JS_NewUint8ArrayCopy(js, (const uint8_t *)t.bytes, t.length);
	free_text(t);
	return bytes;
}

NATIVE(decode) {
	size_t length;
	const uint8_t *bytes = JS_GetUint8Array(js, &length, argv[0]);
	if (!bytes) return JS_EXCEPTION;
	if (JS_ToBool(js, argv[1]) && first_mistake(bytes, bytes + length) < bytes + length) return JS_ThrowTypeError(js, "the bytes are not valid UTF-8");
	return decoded(bytes, length);
}

static bool is_word(uint8_t c) { return (uint8_t)((c | 0x20) - 'a') < 26 || (uint8_t)(c - '0') < 10 || c == '-' || c == '_'; }
static bool is_delimiter(char c) { return c == '/' || c == '?' || c == '=' || c == '&'; }

/* A dot after a slash may begin a segment that a URL resolves. */
NATIVE(is_plain_path) {
	text t = text_of(argv[0]);
	const char *at = t.bytes;
	if (*at == '/')
		while (is_word(*at) || is_delimiter(*at) || (*at == '.' && at[-1] != '/')) at++;
	bool plain = t.length > 0 && at == t.bytes + t.length;
	free_text(t);
	return JS_NewBool(js, plain);
}

NATIVE(is_plain_value) {
	if (!JS_IsString(argv[0])) return JS_FALSE;
	text t = text_of(argv[0]);
	const char *at = t.bytes, *end = at + t.length;
	while ((uint8_t)*at >= ' ') at++;
	bool plain = at == end && (t.length == 0 || (t.bytes[0] != ' ' && end[-1] != ' '));
	free_text(t);
	return JS_NewBool(js, plain);
}

void add_text_natives(JSValueConst host) {
	add_native(host, "isPlainPath", is_plain_path, 1);
	add_native(host, "isPlainValue", is_plain_value, 1);
	add_native(host, "encode", encode, 1);
	add_native(host, "decode", decode, 2);
}
