/* JSON.parse and JSON.stringify for plain data; speed.patch includes this file in quickjs.c.
 *
 * These functions run no JavaScript, so they can give up at anything unusual. QuickJS then does
 * the work again in its own way, with its own errors. script_json_test.go compares the two. */

/* Deeper data is left to QuickJS, which finds cycles and watches the stack. */
enum { PLAIN_DEPTH = 32, PLAIN_STACK = 8 << 10 };

/* Whether a character stands for itself in a string, in JSON as in QuickJS and in UTF-8. */
#define IS_LITERAL(c) ((int8_t)(c) >= ' ' && (c) != '"' && (c) != '\\')

/* The functions that write return false to give up. A full buffer remembers its error until its end. */
static bool plain_write(StringBuffer *b, JSValueConst value, int depth);

static inline void plain_put(StringBuffer *b, char c) {
	if (b->len < b->size && !b->is_wide_char) str8(b->str)[b->len++] = c;
	else string_buffer_putc8(b, c);
}

static bool plain_write_string(StringBuffer *b, JSValueConst value) {
	JSString *s = JS_VALUE_GET_STRING(value);
	if (JS_VALUE_GET_TAG(value) == JS_TAG_STRING && !s->is_wide_char && !b->is_wide_char && b->len + s->len + 2 <= b->size) {
		const uint8_t *from = str8(s), *end = from + s->len;
		uint8_t *to = str8(b->str) + b->len;
		*to++ = '"';
		while (from < end && IS_LITERAL(*from)) *to++ = *from++;
		if (from == end) {
			*to = '"';
			b->len += s->len + 2;
			return true;
		}
	}
	return !string_buffer_concat_value_free(b, JS_ToQuotedString(b->ctx, value));
}

static bool plain_write_array(StringBuffer *b, JSObject *p, int depth) {
	JSValue length = p->prop[0].u.value;
	bool has_only_elements = p->fast_array && p->shape->prop_count == 1;
	if (!has_only_elements || JS_VALUE_GET_TAG(length) != JS_TAG_INT || JS_VALUE_GET_INT(length) != p->u.array.count) return false;
	plain_put(b, '[');
	for (uint32_t i = 0; i < p->u.array.count; i++) {
		if (i > 0) plain_put(b, ',');
		if (!plain_write(b, p->u.array.u.values[i], depth + 1)) return false;
	}
	plain_put(b, ']');
	return true;
}

/* Returns the name of a property that is written in the order of its creation and without a call, or NULL. */
static JSString *plain_name(JSRuntime *rt, const JSShapeProperty *property) {
	if (property->atom == JS_ATOM_toJSON || __JS_AtomIsTaggedInt(property->atom)) return NULL;
	if ((property->flags & (JS_PROP_TMASK | JS_PROP_ENUMERABLE)) != JS_PROP_ENUMERABLE) return NULL;
	JSString *name = rt->atom_array[property->atom];
	bool may_be_index = name->len > 0 && is_digit(string_get(name, 0));
	return name->atom_type == JS_ATOM_TYPE_STRING && !may_be_index ? name : NULL;
}

static bool plain_write_object(StringBuffer *b, JSObject *p, int depth) {
	const JSShapeProperty *properties = get_shape_prop(p->shape);
	int written = 0;
	plain_put(b, '{');
	for (int i = 0; i < p->shape->prop_count; i++) {
		if (properties[i].atom == JS_ATOM_NULL) continue; /* it was deleted */
		JSString *name = plain_name(b->ctx->rt, &properties[i]);
		if (!name) return false;
		if (JS_IsUndefined(p->prop[i].u.value)) continue;
		if (written++ > 0) plain_put(b, ',');
		if (!plain_write_string(b, JS_MKPTR(JS_TAG_STRING, name))) return false;
		plain_put(b, ':');
		if (!plain_write(b, p->prop[i].u.value, depth + 1)) return false;
	}
	plain_put(b, '}');
	return true;
}

static bool plain_write(StringBuffer *b, JSValueConst value, int depth) {
	char digits[16];
	switch (JS_VALUE_GET_NORM_TAG(value)) {
	case JS_TAG_STRING:
	case JS_TAG_STRING_ROPE:
		return plain_write_string(b, value);
	case JS_TAG_INT:
		return !string_buffer_write8(b, (uint8_t *)digits, i32toa(digits, JS_VALUE_GET_INT(value)));
	case JS_TAG_FLOAT64:
		return !string_buffer_concat_value(b, isfinite(JS_VALUE_GET_FLOAT64(value)) ? value : JS_NULL);
	case JS_TAG_BOOL:
	case JS_TAG_NULL:
		return !string_buffer_concat_value(b, value);
	case JS_TAG_OBJECT: {
		JSObject *p = JS_VALUE_GET_OBJ(value);
		if (depth == PLAIN_DEPTH || (p->class_id != JS_CLASS_OBJECT && p->class_id != JS_CLASS_ARRAY)) return false;
		if (p->shape->proto != JS_VALUE_GET_OBJ(b->ctx->class_proto[p->class_id])) return false;
		return p->class_id == JS_CLASS_ARRAY ? plain_write_array(b, p, depth) : plain_write_object(b, p, depth);
	}
	}
	return false;
}

/* Whether plain objects and arrays may inherit a toJSON. */
static bool plain_is_changed(JSContext *ctx) {
	JSObject *objects = JS_VALUE_GET_OBJ(ctx->class_proto[JS_CLASS_OBJECT]), *arrays = JS_VALUE_GET_OBJ(ctx->class_proto[JS_CLASS_ARRAY]);
	return arrays->shape->proto != objects || find_own_property1(objects, JS_ATOM_toJSON) || find_own_property1(arrays, JS_ATOM_toJSON);
}

/* Returns undefined if it gives up. */
static JSValue plain_stringify(JSContext *ctx, JSValueConst value) {
	if (js_check_stack_overflow(ctx->rt, PLAIN_STACK) || plain_is_changed(ctx)) return JS_UNDEFINED;
	StringBuffer b;
	if (!string_buffer_init(ctx, &b, 400) && plain_write(&b, value, 0) && !b.error_status) return string_buffer_end(&b);
	string_buffer_free(&b);
	JS_FreeValue(ctx, JS_GetException(ctx));
	return JS_UNDEFINED;
}

/* The functions that read return JS_EXCEPTION to give up. They begin at s->buf_ptr, and leave it
 * after their value. The zero that follows the text ends each loop. */
static JSValue plain_read(JSParseState *s, int depth);

/* Skips spaces, and returns the next byte. */
static inline uint8_t plain_peek(JSParseState *s) {
	uint8_t c;
	while ((c = *s->buf_ptr) <= ' ' && (c == ' ' || c == '\n' || c == '\t' || c == '\r')) s->buf_ptr++;
	return c;
}

static inline bool plain_take(JSParseState *s, uint8_t c) { return plain_peek(s) == c && s->buf_ptr++; }

static bool plain_take_word(JSParseState *s, const char *word) {
	for (; *word; word++)
		if (*s->buf_ptr++ != *word) return false;
	return true;
}

/* Takes the rest of a string if all of it is literal, and returns its length, or else -1. */
static inline int plain_take_literal(JSParseState *s) {
	const uint8_t *from = s->buf_ptr, *at = from;
	while (IS_LITERAL(*at)) at++;
	if (*at != '"') return -1;
	s->buf_ptr = at + 1;
	return at - from;
}

/* Begins after the quote. */
static JSValue plain_read_string(JSParseState *s) {
	const char *from = (const char *)s->buf_ptr;
	int length = plain_take_literal(s);
	if (length < 0) return json_parse_string(s, &s->buf_ptr) ? JS_EXCEPTION : s->token.u.str.str;
	return length > 0 ? js_new_string8_len(s->ctx, from, length) : js_empty_string(s->ctx->rt);
}

/* Begins after the quote, and returns JS_ATOM_NULL to give up. */
static JSAtom plain_read_name(JSParseState *s) {
	const char *from = (const char *)s->buf_ptr;
	int length = plain_take_literal(s);
	if (length >= 0) return JS_NewAtomLen(s->ctx, from, length);
	JSValue name = plain_read_string(s);
	return JS_IsException(name) ? JS_ATOM_NULL : JS_NewAtomStr(s->ctx, JS_VALUE_GET_STRING(name));
}

static JSValue plain_read_number(JSParseState *s) {
	enum { MOST_DIGITS = 9 }; /* they fit into 32 bits */
	const uint8_t *from = s->buf_ptr, *at = from;
	int32_t number = 0;
	while (is_digit(*at) && at - from < MOST_DIGITS) number = number * 10 + (*at++ - '0');
	bool goes_on = is_digit(*at) || *at == '.' || (*at | 0x20) == 'e', is_padded = *from == '0' && at - from > 1;
	if (at == from || goes_on || is_padded) return json_parse_number(s, &s->buf_ptr) ? JS_EXCEPTION : s->token.u.num.val;
	s->buf_ptr = at;
	return js_int32(number);
}

static bool plain_read_element(JSParseState *s, JSValueConst array, int depth) {
	JSValue value = plain_read(s, depth);
	return !JS_IsException(value) && add_fast_array_element(s->ctx, JS_VALUE_GET_OBJ(array), value, 0) >= 0;
}

static bool plain_read_property(JSParseState *s, JSValueConst object, int depth) {
	JSAtom name = plain_take(s, '"') ? plain_read_name(s) : JS_ATOM_NULL;
	if (name == JS_ATOM_NULL) return false;
	JSValue value = plain_take(s, ':') ? plain_read(s, depth) : JS_EXCEPTION;
	bool added = !JS_IsException(value) && define_field(s->ctx, object, name, value) >= 0;
	JS_FreeAtom(s->ctx, name);
	return added;
}

/* Reads the parts of an array or an object, up to its last bracket. */
static JSValue plain_fill(JSParseState *s, JSValue whole, uint8_t last, int depth) {
	if (JS_IsException(whole) || plain_take(s, last)) return whole;
	while (depth < PLAIN_DEPTH && (last == ']' ? plain_read_element(s, whole, depth + 1) : plain_read_property(s, whole, depth + 1))) {
		if (plain_take(s, last)) return whole;
		if (!plain_take(s, ',')) break;
	}
	JS_FreeValue(s->ctx, whole);
	return JS_EXCEPTION;
}

static JSValue plain_read(JSParseState *s, int depth) {
	uint8_t first = plain_peek(s);
	if (first == '-' || is_digit(first)) return plain_read_number(s);
	s->buf_ptr++;
	switch (first) {
	case '"': return plain_read_string(s);
	case '{': return plain_fill(s, JS_NewObject(s->ctx), '}', depth);
	case '[': return plain_fill(s, JS_NewArray(s->ctx), ']', depth);
	case 't': return plain_take_word(s, "rue") ? JS_TRUE : JS_EXCEPTION;
	case 'f': return plain_take_word(s, "alse") ? JS_FALSE : JS_EXCEPTION;
	case 'n': return plain_take_word(s, "ull") ? JS_NULL : JS_EXCEPTION;
	}
	return JS_EXCEPTION;
}

/* Returns undefined if it gives up. */
static JSValue plain_parse(JSContext *ctx, const char *text, size_t length) {
	if (js_check_stack_overflow(ctx->rt, PLAIN_STACK)) return JS_UNDEFINED;
	JSParseState s;
	js_parse_init(ctx, &s, text, length, "<input>", 1);
	JSValue value = plain_read(&s, 0);
	if (!JS_IsException(value) && plain_peek(&s) == 0 && s.buf_ptr == s.buf_end) return value;
	JS_FreeValue(ctx, value);
	JS_FreeValue(ctx, JS_GetException(ctx));
	return JS_UNDEFINED;
}
