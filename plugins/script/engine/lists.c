/* Keeps the objects of earlier frames, because most filters take less time than making them does.
 * A list is known by the version of its record, and by the instances that were selected. */
#include "filter.h"

#include <stdlib.h>

/* The lists take one in PART of the bytes by which the memory may still grow, and at most MOST_BYTES. That is
 * too little for the host to take it for a leak. If a call lacks these bytes, the host repeats it in a new instance. */
enum { PART = 10, MOST_BYTES = 6 << 20 };

/* Once they have that much, one in TURNOVER new lists takes the place of random others. If each took the
 * place of the oldest, services that are asked for in turn would all miss as soon as one is too many. */
enum { TURNOVER = 8, BUCKETS = 4096 };

typedef struct list {
	struct list *next; /* in its bucket */
	uint64_t version;
	uint32_t count, bytes;
	uint32_t *ids; /* behind the objects; see id_of */
	JSValue objects[];
} list;

uint32_t list_memory;
static list *buckets[BUCKETS];
static size_t kept_bytes;

/* Ids are unique in a record, so their offsets are. The room may move, and the name moves with it. */
static uint32_t id_of(uint32_t position) { return instance_at(position)->id_at - head->name.at; }

static list **bucket_of_frame(void) {
	uint32_t hash = head->version;
	for (uint32_t i = 0, n = head->instances; i < n; i++) hash = hash * 31 + id_of(i);
	return &buckets[(hash * 2654435769u >> 16) % BUCKETS];
}

static bool is_of_frame(const list *l) {
	if (l->version != head->version || l->count != head->instances) return false;
	for (uint32_t i = 0; i < l->count; i++)
		if (l->ids[i] != id_of(i)) return false;
	return true;
}

static list *new_list(void) {
	uint32_t count = head->instances, own = sizeof(list) + count * (sizeof(JSValue) + sizeof(uint32_t));
	list *l = allocate(own);
	*l = (list){.version = head->version, .count = count, .ids = (uint32_t *)(l->objects + count)};
	for (uint32_t i = 0; i < count; i++) l->ids[i] = id_of(i);

	/* What a collection frees would be missing from the count. */
	JSRuntime *runtime = JS_GetRuntime(engine);
	size_t before = js_heap_size(runtime), threshold = JS_GetGCThreshold(runtime);
	JS_SetGCThreshold(runtime, SIZE_MAX);
	make_instances(l->objects);
	JS_SetGCThreshold(runtime, threshold);
	size_t after = js_heap_size(runtime);
	l->bytes = own + (after > before ? after - before : 0);
	return l;
}

static void free_list(list *l) {
	for (uint32_t i = 0; i < l->count; i++) JS_FreeValue(engine, l->objects[i]);
	free(l);
}

static void evict(void) {
	static uint32_t hand;
	do hand = (hand + 1) % BUCKETS;
	while (!buckets[hand]);
	list *l = buckets[hand];
	buckets[hand] = l->next;
	kept_bytes -= l->bytes;
	free_list(l);
}

/* Reports whether a new list is to be kept, and evicts others for it. */
static bool make_room(const list *l) {
	size_t size = __builtin_wasm_memory_size(0) << 16, most = list_memory > size ? (list_memory - size) / PART : 0;
	if (most > MOST_BYTES) most = MOST_BYTES;
	if (l->bytes > most || (kept_bytes + l->bytes > most && rand() % TURNOVER != 0)) return false;
	while (kept_bytes + l->bytes > most) evict();
	return true;
}

const JSValue *instances_of_frame(void) {
	static list *last; /* the newest list that is in no bucket */
	if (head->instances == 0) return NULL;
	if (last && is_of_frame(last)) return last->objects;
	list **bucket = bucket_of_frame();
	for (list *l = *bucket; l; l = l->next)
		if (is_of_frame(l)) return l->objects;

	if (last) free_list(last), last = NULL;
	list *l = new_list();
	if (make_room(l)) l->next = *bucket, *bucket = l, kept_bytes += l->bytes;
	else last = l;
	return l->objects;
}
