/* The filter of docs/extend/plugins-tutorial.md. Times are unsigned, so it adds to the earlier
 * time rather than subtract that from the later one. */
#include "edgecache.h"

static int32_t ec_start(void) { return 0; }

static int settled(const ec_instance *in, const void *with) {
	(void)with;
	return ec_now() >= ec_registered(in) + 30000 || EC_HAS_TAG(in, "stable");
}

static uint64_t ec_decide(void) {
	ec_keep_where(settled, 0);
	return ec_keep_verdict();
}
