#include "filter.h"

#include <stdlib.h>
#include <string.h>

enum { PASS = 0, MASK = 2, ORDER = 3 };

IMPORT("weight_set") void host_weight(uint32_t position, uint32_t hundredths);
IMPORT("priority_set") void host_priority(uint32_t position, uint32_t priority);

_Alignas(16) unsigned char arena[IN + OUT];
static const JSValue *instances; /* of the call under way */

NATIVE(keep_lists) { return (void)js, list_memory = number_of(argv[0]), JS_UNDEFINED; }
NATIVE(read_instances) { return js_new_array(js, head->instances, instances); }

/* An object of another list may have the same mark, so its identity decides. */
NATIVE(choose) {
	static uint8_t mask[OUT / sizeof(uint16_t) / 8];
	uint16_t *order = (uint16_t *)(arena + IN);
	uint32_t count, mask_size = (head->instances + 7) / 8;
	const JSValue *chosen;
	if (!js_elements(js, argv[0], &chosen, &count)) return JS_UNDEFINED;
	memset(mask, 0, mask_size);
	bool sorted = true;
	for (uint32_t i = 0; i < count; i++) {
		uint32_t at = js_mark_of(chosen[i]);
		if (at >= head->instances || chosen[i] != instances[at] || mask[at / 8] >> at % 8 & 1) return JS_UNDEFINED;
		mask[at / 8] |= 1 << at % 8;
		order[i] = at;
		sorted = sorted && (i == 0 || order[i - 1] < at);
	}
	if (!sorted) return JS_NewInt64(js, (int64_t)count << 32 | ORDER);
	if (count == head->instances) return JS_NewInt32(js, PASS);
	memcpy(arena + IN, mask, mask_size);
	return JS_NewInt64(js, (int64_t)mask_size << 32 | MASK);
}

NATIVE(with_slots) {
	const slot *slots = in_frame(head->slots_at);
	uint32_t count, at = number_of(argv[2]), given = argc - 3;
	const JSValue *names;
	if (!js_elements(js, argv[1], &names, &count)) return JS_ThrowTypeError(js, "a list of names expected");
	JSValue object = JS_NewObjectProto(js, argv[0]);
	for (uint32_t i = 0; i < count; i++) {
		JSValue value = i < given ? JS_DupValue(js, argv[3 + i]) : at < head->slots ? string_of(slots[at++]) : JS_UNDEFINED;
		js_define_field(js, object, names[i], value);
	}
	return object;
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
	add_native(host, "keepLists", keep_lists, 1);
	add_native(host, "instances", read_instances, 0);
	add_native(host, "choose", choose, 1);
	add_native(host, "withSlots", with_slots, 3);
	add_native(host, "name", read_name, 0);
	add_native(host, "document", read_document, 0);
	add_native(host, "setWeight", set_weight, 2);
	add_native(host, "setPriority", set_priority, 2);
	add_native(host, "replace", replace_document, 1);
	JS_SetPropertyStr(engine, host, "instancePrototype", new_instance_prototype());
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
	instances = instances_of_frame();
	return (void)length, call_kit("filter", 1, &flags);
}

EXPORT("ec_rewrite") int64_t rewrite(uint32_t length) { return (void)length, call_kit("rewrite", 0, NULL); }
