/* Turns the instances of a frame into objects. They serve many requests, so none of their parts can be changed. */
#include "filter.h"

#include <string.h>

enum { TLS = 1 };

static const char *const field_names[] = {"id", "address", "port", "tls", "health", "weight", "zone", "region", "node", "version", "registered", "tags", "metadata", "priority"};
static const char *const health_names[] = {"unknown", "passing", "warning", "draining", "critical", "maintenance"};
enum { FIELDS = sizeof field_names / sizeof *field_names, HEALTHS = sizeof health_names / sizeof *health_names };

static JSAtom fields[FIELDS];
static JSValue healths[HEALTHS], no_tags, no_metadata, prototype;

JSValue new_instance_prototype(void) {
	for (int i = 0; i < FIELDS; i++) fields[i] = JS_NewAtom(engine, field_names[i]);
	for (int i = 0; i < HEALTHS; i++) healths[i] = JS_NewString(engine, health_names[i]);
	JS_FreezeObject(engine, no_tags = JS_NewArray(engine));
	JS_FreezeObject(engine, no_metadata = JS_NewObject(engine));
	return JS_DupValue(engine, prototype = JS_NewObject(engine));
}

/* Equal texts have one offset in a frame, and so have equal lists of tags. So the objects of a frame
 * share the values that were made last. A place is free if its offset is 0. */
enum { SHARED = 61 };
static struct { slot from; JSValue value; } shared[SHARED];

static inline JSValue share(slot from, JSValue make(slot)) {
	__auto_type place = &shared[from.at % SHARED];
	if (place->from.at != from.at || place->from.length != from.length) {
		JSValue value = make(from);
		if (place->from.at) JS_FreeValue(engine, place->value);
		place->from = from, place->value = value;
	}
	return JS_DupValue(engine, place->value);
}

static void define(JSValueConst object, JSAtom key, JSValue value) { JS_DefinePropertyValue(engine, object, key, value, JS_PROP_ENUMERABLE); }

/* The length is the number of tags with all bits flipped, so that no text has it. */
static JSValue tags_of(slot list) {
	const slot *slots = in_frame(list.at);
	JSValue tags = JS_NewArray(engine);
	for (uint32_t i = 0; i < ~list.length; i++) JS_SetPropertyUint32(engine, tags, i, string_of(slots[i]));
	JS_FreezeObject(engine, tags);
	return tags;
}

/* To define a property takes far longer than to copy it. So each object is made like the last one, if that has the same keys. */
typedef struct { const slot *pairs; JSValue metadata, object; } models;

/* Returns how many pairs there are if both lists have the same keys, and otherwise 0. */
static uint32_t same_keys(const slot *pairs, const slot *others) {
	for (uint32_t i = 0; others && pairs[i].at == others[i].at && pairs[i].length == others[i].length; i += 2)
		if (pairs[i].at == ABSENT) return i / 2;
	return 0;
}

static JSValue metadata_of(const instance *in, models *last) {
	if (in->metadata_at == 0) return JS_DupValue(engine, no_metadata);
	const slot *pairs = in_frame(in->metadata_at);
	uint32_t count = same_keys(pairs, last->pairs);
	JSValue metadata, *values = count ? js_new_like(engine, last->metadata, count, &metadata) : NULL;
	if (values) {
		for (uint32_t i = 0; i < count; i++) values[i] = share(pairs[2 * i + 1], string_of);
		return metadata;
	}
	metadata = JS_NewObject(engine);
	for (const slot *pair = pairs; pair->at != ABSENT; pair += 2) {
		JSAtom key = JS_NewAtomLen(engine, in_frame(pair->at), pair->length);
		define(metadata, key, share(pair[1], string_of));
		JS_FreeAtom(engine, key);
	}
	JS_PreventExtensions(engine, metadata);
	return last->pairs = pairs, last->metadata = metadata;
}

static JSValue object_of(const instance *in, models *last) {
	bool has_priority = head->stride >= sizeof *in;
	const JSValue values[FIELDS] = {
		string_of((slot){in->id_at, in->id_length}),
		string_of((slot){in->address_at, in->address_length}),
		JS_NewInt32(engine, in->port),
		JS_NewBool(engine, in->flags & TLS),
		JS_DupValue(engine, healths[in->health < HEALTHS ? in->health : 0]),
		JS_NewNumber(engine, in->weight / 100.0),
		share((slot){in->zone_at, in->zone_length}, string_of),
		share((slot){in->region_at, in->region_length}, string_of),
		share((slot){in->node_at, in->node_length}, string_of),
		share((slot){in->version_at, in->version_length}, string_of),
		JS_NewInt64(engine, (int64_t)in->registered),
		in->tags ? share((slot){in->tags_at, ~in->tags}, tags_of) : JS_DupValue(engine, no_tags),
		metadata_of(in, last),
		JS_NewInt32(engine, has_priority ? in->priority : 0),
	};
	uint32_t count = has_priority ? FIELDS : FIELDS - 1;
	JSValue object, *to = JS_IsObject(last->object) ? js_new_like(engine, last->object, count, &object) : NULL;
	if (to) return memcpy(to, values, count * sizeof *to), object;
	object = JS_NewObjectProto(engine, prototype);
	for (uint32_t i = 0; i < count; i++) define(object, fields[i], values[i]);
	JS_PreventExtensions(engine, object);
	return last->object = object;
}

void make_instances(JSValue *objects) {
	models last = {.object = JS_UNDEFINED};
	for (uint32_t i = 0; i < head->instances; i++) js_set_mark(objects[i] = object_of(instance_at(i), &last), i);
	for (int i = 0; i < SHARED; i++) {
		if (shared[i].from.at) JS_FreeValue(engine, shared[i].value);
		shared[i].from.at = 0;
	}
}
