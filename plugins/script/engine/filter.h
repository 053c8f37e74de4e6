/* The frame is read in C, because JavaScript would take several times as long for it. */
#ifndef FILTER_H
#define FILTER_H

#include "engine.h"

enum { IN = 64 << 10, OUT = 20 << 10 /* for an order of 10 000 */ };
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

extern unsigned char arena[IN + OUT];
static const frame *const head = (const frame *)arena;

/* An offset may lead out of the arena, into the room. */
static inline const void *in_frame(uint32_t at) { return (const void *)((uintptr_t)arena + at); }

static inline const instance *instance_at(uint32_t position) { return in_frame(head->instances_at + position * head->stride); }
static inline JSValue string_of(slot s) { return s.at == ABSENT ? JS_UNDEFINED : JS_NewStringLen(engine, in_frame(s.at), s.length); }

/* instances.c makes an object for each instance of the frame, and marks it with its position. */
JSValue new_instance_prototype(void);
void make_instances(JSValue *objects);

/* lists.c returns these objects, which it may have from an earlier frame. They last until it is called again. */
const JSValue *instances_of_frame(void);
extern uint32_t list_memory; /* the limit of the whole memory, of which the lists take a part; 0: only the last list is kept */

#endif
