/* The frame is read here, because JavaScript would take several times as long for it. */
#include "engine.h"

#include <stdlib.h>

enum { IN = 64 << 10, OUT = 20 << 10 /* for an order of 10 000 */, TLS = 1 };
#define ABSENT 0xffffffffu

/* docs/extend/plugin-abi.md specifies these. */
typedef struct { uint32_t at, length; } slot;

typedef struct {
	uint32_t magic;
	uint16_t size, flags;
	uint64_t version, now;
	uint32_t instances, instances_at;
	uint16_t stride, slots;
	uint32_t slots_at, out_at, out_size;
	slot name, document;
} frame;

typedef struct {
	uint64_t id_hash;
	uint32_t zone_hash, weight, address_at;
	uint16_t address_length, port;
	uint8_t health, flags;
	uint16_t version_length;
	uint32_t meta_at, zone_at;
	uint16_t zone_length, id_length;
	uint32_t id_at, version_at;
	uint64_t registered;
	uint32_t region_at, node_at;
	uint16_t region_length, node_length;
	uint32_t tags_at, tags, metadata_at;
	uint16_t priority; /* the frames of scripts for an ABI before 1.7 end their instances before it */
} instance;

IMPORT("weight_set") void host_weight(uint32_t position, uint32_t hundredths);
IMPORT("priority_set") void host_priority(uint32_t position, uint32_t priority);

static _Alignas(16) unsigned char arena[IN + OUT];
static const frame *const head = (const frame *)arena;

/* An offset may lead out of the arena, into the room. */
static const void *in_frame(uint32_t at) { return (const void *)((uintptr_t)arena + at); }

static const char *const field_names[] = {"id", "address", "port", "tls", "health", "weight", "zone", "region", "node", "version", "registered", "tags", "metadata"};
static const char *const health_names[] = {"unknown", "passing", "warning", "draining", "critical", "maintenance"};
enum { FIELDS = sizeof field_names / sizeof *field_names, HEALTHS = sizeof health_names / sizeof *health_names };

static JSAtom fields[FIELDS], priority_field;
static JSValue healths[HEALTHS], no_tags, no_metadata, instance_prototype;

static JSValue string_at(uint32_t at, uint32_t length) { return at == ABSENT ? JS_UNDEFINED : JS_NewStringLen(engine, in_frame(at), length); }
static JSValue string_of(slot s) { return string_at(s.at, s.length); }

/* Instances serve many requests, so none of their parts can be changed. */
static void define(JSValueConst object, JSAtom key, JSValue value) { JS_DefinePropertyValue(engine, object, key, value, JS_PROP_ENUMERABLE); }

static JSValue tags_of(const instance *in) {
	if (in->tags == 0) return JS_DupValue(engine, no_tags);
	const slot *slots = in_frame(in->tags_at);
	JSValue tags = JS_NewArray(engine);
	for (uint32_t i = 0; i < in->tags; i++) JS_SetPropertyUint32(engine, tags, i, string_of(slots[i]));
	JS_FreezeObject(engine, tags);
	return tags;
}

static JSValue metadata_of(const instance *in) {
	if (in->metadata_at == 0) return JS_DupValue(engine, no_metadata);
	JSValue metadata = JS_NewObject(engine);
	for (const slot *pair = in_frame(in->metadata_at); pair->at != ABSENT; pair += 2) {
		JSAtom key = JS_NewAtomLen(engine, in_frame(pair->at), pair->length);
		define(metadata, key, string_of(pair[1]));
		JS_FreeAtom(engine, key);
	}
	JS_PreventExtensions(engine, metadata);
	return metadata;
}

static JSValue object_of(const instance *in, JSValue tags) {
	const JSValue values[FIELDS] = {
		string_at(in->id_at, in->id_length),
		string_at(in->address_at, in->address_length),
		JS_NewInt32(engine, in->port),
		JS_NewBool(engine, in->flags & TLS),
		JS_DupValue(engine, healths[in->health < HEALTHS ? in->health : 0]),
		JS_NewNumber(engine, in->weight / 100.0),
		string_at(in->zone_at, in->zone_length),
		string_at(in->region_at, in->region_length),
		string_at(in->node_at, in->node_length),
		string_at(in->version_at, in->version_length),
		JS_NewInt64(engine, (int64_t)in->registered),
		tags,
		metadata_of(in),
	};
	JSValue object = JS_NewObjectProto(engine, instance_prototype);
	for (int i = 0; i < FIELDS; i++) define(object, fields[i], values[i]);
	if (head->stride >= sizeof *in) define(object, priority_field, JS_NewInt32(engine, in->priority));
	JS_PreventExtensions(engine, object);
	return object;
}

NATIVE(read_instances) {
	JSValue *objects = allocate(head->instances * sizeof *objects), tags = JS_DupValue(js, no_tags);
	uint32_t tags_at = 0;
	for (uint32_t i = 0; i < head->instances; i++) {
		const instance *in = in_frame(head->instances_at + i * head->stride);
		if (in->tags_at != tags_at) { /* equal lists have one offset, and neighbours often have equal lists */
			JS_FreeValue(js, tags);
			tags = tags_of(in), tags_at = in->tags_at;
		}
		objects[i] = object_of(in, JS_DupValue(js, tags));
	}
	JSValue list = JS_NewArrayFrom(js, head->instances, objects);
	JS_FreeValue(js, tags);
	free(objects);
	return list;
}

NATIVE(read_slot) {
	uint32_t i = number_of(argv[0]);
	return (void)js, i < head->slots ? string_of(((const slot *)in_frame(head->slots_at))[i]) : JS_UNDEFINED;
}

NATIVE(read_name) { return (void)js, string_of(head->name); }
NATIVE(read_document) { return (void)js, string_of(head->document); }

NATIVE(set_weight) { return (void)js, host_weight(number_of(argv[0]), long_of(argv[1])), JS_UNDEFINED; }
NATIVE(set_priority) { return (void)js, host_priority(number_of(argv[0]), number_of(argv[1])), JS_UNDEFINED; }

/* The host reads the new text after the call, so it stays until the next one is set. */
NATIVE(replace_document) {
	static text next;
	free_text(next);
	next = text_of(argv[0]);
	uint32_t *edit = (uint32_t *)(arena + IN);
	edit[0] = 0, edit[1] = head->document.length, edit[2] = (uintptr_t)next.bytes - (uintptr_t)arena, edit[3] = next.length;
	return (void)js, JS_UNDEFINED;
}

const char kit_module[] = "kit/filter.js";

void add_natives(JSValueConst host) {
	for (int i = 0; i < FIELDS; i++) fields[i] = JS_NewAtom(engine, field_names[i]);
	priority_field = JS_NewAtom(engine, "priority");
	for (int i = 0; i < HEALTHS; i++) healths[i] = JS_NewString(engine, health_names[i]);
	JS_FreezeObject(engine, no_tags = JS_NewArray(engine));
	JS_FreezeObject(engine, no_metadata = JS_NewObject(engine));
	add_native(host, "instances", read_instances, 0);
	add_native(host, "slot", read_slot, 1);
	add_native(host, "name", read_name, 0);
	add_native(host, "document", read_document, 0);
	add_native(host, "setWeight", set_weight, 2);
	add_native(host, "setPriority", set_priority, 2);
	add_native(host, "replace", replace_document, 1);
	JS_SetPropertyStr(engine, host, "instancePrototype", JS_DupValue(engine, instance_prototype = JS_NewObject(engine)));
	JS_SetPropertyStr(engine, host, "out", JS_NewArrayBuffer(engine, arena + IN, OUT, 0, NULL, NULL, false));
}

EXPORT("ec_arena") void *give_arena(uint32_t least) { return least <= sizeof arena ? arena : NULL; }

EXPORT("ec_room") void *give_room(uint32_t least) {
	static void *room;
	free(room);
	return room = aligned_alloc(16, least);
}

EXPORT("ec_filter") int64_t filter(uint32_t length) {
	JSValue flags = JS_NewInt32(engine, head->flags);
	return (void)length, call_kit("filter", 1, &flags);
}

EXPORT("ec_rewrite") int64_t rewrite(uint32_t length) { return (void)length, call_kit("rewrite", 0, NULL); }
