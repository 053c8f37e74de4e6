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
