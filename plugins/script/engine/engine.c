#include "engine.h"

#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <wasi/api.h>

IMPORT("log") void host_log(int32_t level, const char *text, uint32_t length);
IMPORT("error_set") void host_error(const char *text, uint32_t length);
IMPORT("config_get") int32_t host_config(const char *key, uint32_t key_length, char *buffer, uint32_t capacity);
IMPORT("script_get") int32_t host_script(const char *name, uint32_t name_length, char *buffer, uint32_t capacity);
IMPORT("script_keep") void host_keep(const char *name, uint32_t name_length, const uint8_t *bytecode, uint32_t length);
IMPORT("script_crypto") int32_t host_crypto(const char *request, uint32_t request_length, const uint8_t *data, uint32_t length, char *buffer, uint32_t capacity);

/* What the linker reserves, less room for the C below the deepest function of a script. That is
 * about 1000 calls. With more, the host's bound would end a recursion first, and name no line. */
enum { STACK = (384 - 32) << 10 };

/* QuickJS asks whether to go on after about 10 000 jumps and calls. */
enum { ASKS_BETWEEN_NOTES = 8 };

JSContext *engine;
static JSValue kit, required;
static unsigned asks;

static const char *script_name;
static JSAtom frames_file; /* what the frames of the script's functions have as their file */

void give_up(const char *why) {
	host_error(why, strlen(why));
	__builtin_trap();
}

/* Tells the host some words, and the innermost function of the script that is running. No
 * JavaScript may run here, since a regular expression or an allocation may be at work. */
static void say_where(const char *words) {
	JSValue error = JS_NewError(engine), stack = JS_GetPropertyStr(engine, error, "stack");
	text frames = text_of(stack);
	for (const char *line = frames.bytes, *end; (end = strchr(line, '\n')); line = end + 1) {
		/* QuickJS has no position for a function that has not called another yet. */
		const char *missing = memmem(line, end - line, "(missing)", 9);
		if (!missing && !memmem(line, end - line, script_name, strlen(script_name))) continue;
		line += strspn(line, " ");
		char said[512];
		if (missing) snprintf(said, sizeof said, "%s %.*s(%s)", words, (int)(missing - line), line, script_name);
		else snprintf(said, sizeof said, "%s %.*s", words, (int)(end - line), line);
		host_error(said, strlen(said));
		break;
	}
	free_text(frames);
	JS_FreeValue(engine, stack);
	JS_FreeValue(engine, error);
}

static void *spare; /* freed when the memory is full, so that say_where has some */

/* While the engine does something that it can do without, a full memory only makes that fail. */
static enum { NEEDED, OPTIONAL, MISSED } memory_is;

/* An exception would leave a script that catches it with half of its data. */
static void *or_give_up(void *memory) {
	static const char full[] = "the script is out of memory (limits.memory_pages of its manifest raises that)";
	if (memory) return memory;
	if (memory_is != NEEDED) return memory_is = MISSED, NULL;
	host_error(full, sizeof full - 1);
	if (spare && script_name) {
		free(spare), spare = NULL;
		JS_SetGCThreshold(JS_GetRuntime(engine), SIZE_MAX);
		say_where(full);
	}
	__builtin_trap();
}

void *allocate(size_t size) { return or_give_up(malloc(size ? size : 1)); }
void *reallocate(void *old, size_t size) { return or_give_up(realloc(old, size ? size : 1)); }

static void *on_calloc(void *opaque, size_t count, size_t size) { return (void)opaque, or_give_up(calloc(count, size)); }
static void *on_malloc(void *opaque, size_t size) { return (void)opaque, allocate(size); }
static void *on_realloc(void *opaque, void *old, size_t size) { return (void)opaque, reallocate(old, size); }
static void on_free(void *opaque, void *memory) { (void)opaque, free(memory); }
static size_t size_of(const void *memory) { return malloc_usable_size((void *)memory); }

int32_t number_of(JSValueConst value) {
	int32_t number = 0;
	JS_ToInt32(engine, &number, value);
	return number;
}

int64_t long_of(JSValueConst value) {
	int64_t number = 0;
	JS_ToInt64(engine, &number, value);
	return number;
}

typedef int32_t getter(const char *key, uint32_t key_length, char *buffer, uint32_t capacity);

/* Returns what the host has under a key, with a zero after it, or NULL. */
static char *get(getter *from, const char *key, int32_t *length) {
	if ((*length = from(key, strlen(key), NULL, 0)) < 0) return NULL;
	char *bytes = allocate(*length + 1);
	from(key, strlen(key), bytes, *length);
	bytes[*length] = 0;
	return bytes;
}

static JSValue get_string(getter *from, const char *key) {
	int32_t length;
	char *bytes = get(from, key, &length);
	JSValue string = bytes ? JS_NewStringLen(engine, bytes, length) : JS_UNDEFINED;
	free(bytes);
	return string;
}

/* Gives the host the bytecode of a module, for later instances of the same script. QuickJS trusts
 * bytecode, so the host takes it from nowhere else. */
static void keep(const char *key, JSValueConst module, int flags) {
	size_t length;
	memory_is = OPTIONAL;
	uint8_t *bytecode = JS_WriteObject(engine, &length, module, JS_WRITE_OBJ_BYTECODE | flags);
	if (bytecode && memory_is != MISSED) host_keep(key, strlen(key), bytecode, length);
	memory_is = NEEDED;
	js_free(engine, bytecode);
	JS_FreeValue(engine, JS_GetException(engine));
}

/* The host has the modules of the kit, and the script. The key of a module differs from its
 * name only for the script, whose name is that of the author's file. */
static JSValue compile(const char *key, const char *name) {
	char kept[128];
	snprintf(kept, sizeof kept, "bytecode/%s", key);
	int32_t length;
	char *bytes = get(host_script, kept, &length);
	if (bytes) {
		JSValue module = JS_ReadObject(engine, (uint8_t *)bytes, length, JS_READ_OBJ_BYTECODE);
		free(bytes);
		return JS_IsException(module) || JS_ResolveModule(engine, module) < 0 ? JS_EXCEPTION : module;
	}
	if (!(bytes = get(host_script, key, &length))) return JS_ThrowReferenceError(engine, "no module %s", name);
	JSValue module = JS_Eval(engine, bytes, length, name, JS_EVAL_TYPE_MODULE | JS_EVAL_FLAG_COMPILE_ONLY);
	free(bytes);
	/* A script may read the source of its own functions. */
	if (!JS_IsException(module)) keep(kept, module, name == script_name ? 0 : JS_WRITE_OBJ_STRIP_SOURCE);
	return module;
}

static JSModuleDef *on_import(JSContext *js, const char *name, void *opaque) {
	(void)opaque;
	JSValue module = compile(name, name);
	if (JS_IsException(module)) return NULL;
	JS_FreeValue(js, module); /* the context has another reference */
	return JS_VALUE_GET_PTR(module);
}

static char *refuse_import(JSContext *js, const char *from, const char *name, void *opaque) {
	(void)from, (void)opaque;
	JS_ThrowReferenceError(js, "cannot import '%s': a script is one file, so bundle it with what it imports, as edgecache plugin build does", name);
	return NULL;
}

/* Starts a module. Returns its exports, and sets done to the promise of its end. */
static JSValue start(JSValue module, JSValue *done) {
	if (JS_IsException(module)) return module;
	JSModuleDef *definition = JS_VALUE_GET_PTR(module);
	*done = JS_EvalFunction(engine, module);
	return JS_IsException(*done) ? JS_EXCEPTION : JS_GetModuleNamespace(engine, definition);
}

NATIVE(load_script) {
	script_name = text_of(argv[0]).bytes;
	frames_file = JS_ValueToAtom(js, argv[1]);
	JSValue parts[2];
	parts[0] = start(compile("script", script_name), &parts[1]);
	return JS_IsException(parts[0]) ? JS_EXCEPTION : JS_NewArrayFrom(js, 2, parts);
}

/* Returns the exports of a module of the kit. An import finds one that has run already. */
static JSValue require(const char *name) {
	char source[128];
	snprintf(source, sizeof source, "export * from '%s'", name);
	JS_SetModuleLoaderFunc(JS_GetRuntime(engine), NULL, on_import, NULL);
	JSValue done, exports = start(JS_Eval(engine, source, strlen(source), "require", JS_EVAL_TYPE_MODULE | JS_EVAL_FLAG_COMPILE_ONLY), &done);
	JS_SetModuleLoaderFunc(JS_GetRuntime(engine), refuse_import, on_import, NULL);
	if (JS_IsException(exports)) return exports;
	return JS_PromiseState(engine, done) == JS_PROMISE_FULFILLED ? exports : JS_Throw(engine, JS_PromiseResult(engine, done));
}

/* QuickJS never frees a module, so each name gets only one. */
NATIVE(require_once) {
	text name = text_of(argv[0]);
	JSValue exports = JS_GetPropertyStr(js, required, name.bytes);
	if (JS_IsUndefined(exports) && !JS_IsException(exports = require(name.bytes))) JS_SetPropertyStr(js, required, name.bytes, JS_DupValue(js, exports));
	free_text(name);
	return exports;
}

NATIVE(read_config) { return (void)js, get_string(host_config, ""); }
NATIVE(read_about) { return (void)js, get_string(host_script, "about"); }

NATIVE(write_log) {
	text line = text_of(argv[1]);
	host_log(number_of(argv[0]), line.bytes, line.length);
	free_text(line);
	return (void)js, JS_UNDEFINED;
}

NATIVE(set_error) {
	text why = text_of(argv[0]);
	host_error(why.bytes, why.length);
	free_text(why);
	return (void)js, JS_UNDEFINED;
}

NATIVE(enter) { return (void)js, js_owner = long_of(argv[0]), JS_UNDEFINED; }
NATIVE(ready_owners) { return js_job_owners(js); }

NATIVE(run_jobs) {
	JSRuntime *runtime = JS_GetRuntime(js);
	while (js_select_job(runtime))
		if (JS_ExecutePendingJob(runtime, &(JSContext *){NULL}) < 0) return JS_EXCEPTION;
	return JS_NewBool(js, JS_IsJobPending(runtime));
}

NATIVE(watch) { return js_watch(js, argv[0], argv + 1); }
NATIVE(read_callers) { return js_callers(js, frames_file); }

NATIVE(read_position) {
	int column, line = js_line_of(js, argv[0], number_of(argv[1]), &column);
	return JS_NewArrayFrom(js, 2, (JSValue[]){JS_NewInt32(js, line), JS_NewInt32(js, column)});
}

NATIVE(count_asked) { return JS_NewUint32(js, js_asked); }

NATIVE(read_clock) {
	__wasi_timestamp_t ns = 0;
	(void)__wasi_clock_time_get(__WASI_CLOCKID_MONOTONIC, 1, &ns);
	return JS_NewFloat64(js, ns / 1000000 + ns % 1000000 / 1e6);
}

NATIVE(fill_randomly) {
	size_t length;
	uint8_t *bytes = JS_GetUint8Array(js, &length, argv[0]);
	js_asked++;
	return bytes ? JS_NewInt32(js, __wasi_random_get(bytes, length)) : JS_EXCEPTION;
}

NATIVE(run_crypto) {
	size_t length;
	const uint8_t *data = JS_GetUint8Array(js, &length, argv[1]);
	if (!data) return JS_EXCEPTION;
	char result[256];
	text request = text_of(argv[0]);
	int32_t n = host_crypto(request.bytes, request.length, data, length, result, sizeof result);
	free_text(request);
	return n < 0 ? JS_ThrowTypeError(js, "%.*s", -n, result) : JS_NewUint8ArrayCopy(js, (uint8_t *)result, n);
}

NATIVE(clone) {
	size_t length;
	uint8_t *bytes = JS_WriteObject(js, &length, argv[0], JS_WRITE_OBJ_REFERENCE);
	if (!bytes) return JS_EXCEPTION;
	JSValue copy = JS_ReadObject(js, bytes, length, JS_READ_OBJ_REFERENCE);
	js_free(js, bytes);
	return copy;
}

void add_native(JSValueConst host, const char *name, JSCFunction *function, int arguments) {
	JS_SetPropertyStr(engine, host, name, JS_NewCFunction(engine, function, name, arguments));
}

static JSValue invoke(const char *name, int argc, JSValueConst *argv) {
	JSValue function = JS_GetPropertyStr(engine, kit, name);
	JSValue result = JS_Call(engine, function, JS_UNDEFINED, argc, argv);
	JS_FreeValue(engine, function);
	return result;
}

/* The kit catches what a script throws, so this is for a script that has broken the kit. */
static _Noreturn void give_up_with(JSValue error) {
	const char *why = JS_ToCString(engine, error);
	give_up(why ? why : "the script has thrown something that is no text");
}

int64_t call_kit(const char *name, int argc, JSValueConst *argv) {
	asks = 0;
	int64_t number;
	JSValue result = invoke(name, argc, argv);
	if (JS_IsException(result) || JS_ToInt64(engine, &number, result)) give_up_with(JS_GetException(engine));
	return number;
}

/* The host ends a call that takes too long, and knows nothing of lines. So a call that goes on
 * tells it now and then where it is. */
static int note_place(JSContext *js, void *opaque) {
	(void)js, (void)opaque;
	if (++asks % ASKS_BETWEEN_NOTES == 0 && script_name) say_where("it was last seen");
	return 0;
}

/* The kit looks at the list when a call ends, since a handler may come until then. */
static void note_rejection(JSContext *js, JSValueConst promise, JSValueConst reason, bool handled, void *list) {
	JSValue event[] = {JS_DupValue(js, promise), JS_DupValue(js, reason), JS_NewBool(js, handled)};
	int64_t length;
	JS_GetLength(js, *(JSValue *)list, &length);
	JS_SetPropertyInt64(js, *(JSValue *)list, length, JS_NewArrayFrom(js, 3, event));
}

EXPORT("edgecache_abi_v1") void marker(void) {}
EXPORT("ec_abi") int32_t abi(void) { return 1 << 16 | 5; }

EXPORT("ec_init") int32_t init(void) {
	static const JSMallocFunctions memory = {on_calloc, on_malloc, on_free, on_realloc, size_of};
	spare = allocate(32 << 10);
	JSRuntime *runtime = JS_NewRuntime2(&memory, NULL);
	JS_SetMaxStackSize(runtime, STACK);
	engine = JS_NewContext(runtime);
	required = JS_NewObjectProto(engine, JS_NULL);

	JSValue host = JS_NewObject(engine), global = JS_GetGlobalObject(engine);
	add_native(host, "load", load_script, 2);
	add_native(host, "require", require_once, 1);
	add_native(host, "config", read_config, 0);
	add_native(host, "about", read_about, 0);
	add_native(host, "log", write_log, 2);
	add_native(host, "error", set_error, 1);
	add_native(host, "runJobs", run_jobs, 0);
	add_native(host, "enter", enter, 1);
	add_native(host, "readyOwners", ready_owners, 0);
	add_native(host, "watch", watch, 3);
	add_native(host, "callers", read_callers, 0);
	add_native(host, "position", read_position, 2);
	add_native(host, "asked", count_asked, 0);
	add_native(host, "now", read_clock, 0);
	add_native(host, "random", fill_randomly, 1);
	add_native(host, "crypto", run_crypto, 2);
	add_native(host, "clone", clone, 1);
	add_text_natives(host);
	add_url_natives(host);
	add_natives(host);
	static JSValue rejections;
	JS_SetPropertyStr(engine, host, "rejections", JS_DupValue(engine, rejections = JS_NewArray(engine)));
	JS_SetHostPromiseRejectionTracker(runtime, note_rejection, &rejections);
	JS_SetPropertyStr(engine, global, "edgecacheHost", host);
	JS_FreeValue(engine, global);

	if (JS_IsException(kit = require(kit_module))) give_up_with(JS_GetException(engine));
	JS_SetInterruptHandler(runtime, note_place, NULL);
	return call_kit("start", 0, NULL);
}
