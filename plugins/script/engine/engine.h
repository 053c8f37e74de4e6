/* The engine is a guest like any other. Its C starts QuickJS and hands the host's functions
 * to the kit, which is JavaScript and does the rest. filter.c, adapter.c and handler.c each
 * make one module with the other files. */
#ifndef ENGINE_H
#define ENGINE_H

#include <stdbool.h>
#include <stdint.h>

#include "quickjs.h"

#define IMPORT(name) __attribute__((import_module("edgecache_v1"), import_name(name)))
#define EXPORT(name) __attribute__((export_name(name)))

/* A function that the kit can call. kit/host.js describes them all. */
#define NATIVE(name) \
	static JSValue name(JSContext *js, __attribute__((unused)) JSValueConst self, __attribute__((unused)) int argc, __attribute__((unused)) JSValueConst *argv)

extern JSContext *engine;

/* quickjs.patch adds these. */
extern int64_t js_owner;                /* of each reaction and job that is made now */
extern uint32_t js_asked;               /* counts the uses of the clock, of chance, and of other owners' promises */
bool js_select_job(JSRuntime *runtime); /* puts the next job of js_owner first, if there is one */
JSValue js_job_owners(JSContext *js);

/* inside.inc adds these. */
JSValue js_callers(JSContext *js, JSAtom file); /* lists the two innermost calls in a file, each as a function and an offset */
int js_line_of(JSContext *js, JSValueConst function, uint32_t offset, int *column);
JSValue js_watch(JSContext *js, JSValueConst value, JSValueConst handlers[2]); /* is Promise.resolve(value).then without a new promise */
bool js_elements(JSContext *js, JSValueConst array, const JSValue **elements, uint32_t *count); /* fails for all but plain arrays without holes */
JSValue js_new_array(JSContext *js, uint32_t count, const JSValue *elements);                   /* does not take the elements over */
void js_define_field(JSContext *js, JSValueConst object, JSValueConst name, JSValue value);     /* as an object literal does */
void js_set_mark(JSValueConst object, uint32_t mark);                                           /* of a plain object; no script sees it */
uint32_t js_mark_of(JSValueConst value);                                                        /* 0 if it has none */
size_t js_heap_size(JSRuntime *runtime);

/* Makes an object that cannot be extended, with the prototype and the properties of a plain one, and returns where its
 * values go. Set them all before making another object. It returns NULL unless the model has so many properties. */
JSValue *js_new_like(JSContext *js, JSValueConst model, uint32_t count, JSValue *object);

/* Each kind of plugin names its module of the kit, and adds its own functions to the kit's `host`. */
extern const char kit_module[];
void add_natives(JSValueConst host);
void add_native(JSValueConst host, const char *name, JSCFunction *function, int arguments);
void add_text_natives(JSValueConst host);
void add_url_natives(JSValueConst host);
void add_call_natives(JSValueConst host);

/* Calls a function that the kit exports, and returns its number. */
int64_t call_kit(const char *name, int argc, JSValueConst *argv);

__attribute__((noreturn)) void give_up(const char *why);

/* These end the call if the memory is full. */
void *allocate(size_t size);
void *reallocate(void *old, size_t size);

int32_t number_of(JSValueConst value);
int64_t long_of(JSValueConst value);

/* A text is a string in UTF-8, which free_text releases. */
typedef struct { const char *bytes; size_t length; } text;
text text_of(JSValueConst value);
void free_text(text t);

/* Returns a string of any bytes, with U+FFFD for what is not UTF-8. */
JSValue decoded(const void *bytes, size_t length);

/* A payload is the body of a message: a string, bytes or nothing. free_text releases its `held`. */
typedef struct { const void *bytes; size_t length; text held; } payload;
payload payload_of(JSValueConst value);

#endif
