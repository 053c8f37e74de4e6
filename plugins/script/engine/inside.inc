/* Functions for the kit that need the inside of QuickJS. speed.patch includes this file at the end
 * of quickjs.c, and engine.h describes them. */

JSValue js_callers(JSContext *ctx, JSAtom file) {
	JSValue parts[4];
	int n = 0;
	for (JSStackFrame *frame = ctx->rt->current_stack_frame; frame && n < countof(parts); frame = frame->prev_frame) {
		JSFunctionBytecode *code = JS_GetFunctionBytecode(frame->cur_func);
		if (!code || code->filename != file || !frame->cur_pc) continue;
		parts[n++] = js_dup(frame->cur_func);
		parts[n++] = js_int32(frame->cur_pc - code->byte_code_buf - 1);
	}
	return JS_NewArrayFrom(ctx, n, parts);
}

int js_line_of(JSContext *ctx, JSValueConst function, uint32_t offset, int *column) {
	JSFunctionBytecode *code = JS_GetFunctionBytecode(function);
	return code ? find_line_num(ctx, code, offset, column) : (*column = 0);
}

JSValue js_watch(JSContext *ctx, JSValueConst value, JSValueConst handlers[2]) {
	JSValue promise = js_promise_resolve(ctx, ctx->promise_ctor, 1, &value, 0);
	if (JS_IsException(promise)) return promise;
	int failed = perform_promise_then(ctx, promise, handlers, (JSValueConst[]){JS_UNDEFINED, JS_UNDEFINED});
	JS_FreeValue(ctx, promise);
	return failed ? JS_EXCEPTION : JS_UNDEFINED;
}

bool js_elements(JSContext *ctx, JSValueConst array, const JSValue **elements, uint32_t *count) {
	if (!js_get_fast_array(ctx, array, (JSValue **)elements, count)) return false;
	JSValue length = JS_VALUE_GET_OBJ(array)->prop[0].u.value;
	return JS_VALUE_GET_TAG(length) == JS_TAG_INT && JS_VALUE_GET_INT(length) == *count;
}

JSValue js_new_array(JSContext *ctx, uint32_t count, const JSValue *elements) {
	for (uint32_t i = 0; i < count; i++) js_dup(elements[i]);
	return JS_NewArrayFrom(ctx, count, elements);
}

void js_define_field(JSContext *ctx, JSValueConst object, JSValueConst name, JSValue value) {
	JSAtom atom = JS_ValueToAtom(ctx, name);
	define_field(ctx, object, atom, value);
	JS_FreeAtom(ctx, atom);
}

void js_set_mark(JSValueConst object, uint32_t mark) { JS_VALUE_GET_OBJ(object)->u.opaque = (void *)mark; }

uint32_t js_mark_of(JSValueConst value) {
	return JS_IsObject(value) && JS_VALUE_GET_OBJ(value)->class_id == JS_CLASS_OBJECT ? (uint32_t)JS_VALUE_GET_OBJ(value)->u.opaque : 0;
}

size_t js_heap_size(JSRuntime *rt) { return rt->malloc_state.malloc_size; }

JSValue *js_new_like(JSContext *ctx, JSValueConst model, uint32_t count, JSValue *object) {
	_Static_assert(sizeof(JSProperty) == sizeof(JSValue), "the properties are no array of values");
	JSShape *shape = JS_VALUE_GET_OBJ(model)->shape;
	if (!shape->is_hashed || shape->prop_count != count) return NULL; /* only hashed shapes can be shared */
	*object = JS_NewObjectFromShape(ctx, js_dup_shape(shape), JS_CLASS_OBJECT, NULL);
	JS_VALUE_GET_OBJ(*object)->extensible = false;
	return &JS_VALUE_GET_OBJ(*object)->prop->u.value;
}
