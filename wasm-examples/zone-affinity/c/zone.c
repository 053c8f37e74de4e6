/* zone: instances in the client's zone first, or only those.
 *
 * Configuration: {"strict": true} drops the others, even if that leaves none;
 * otherwise they follow. */
#include "edgecache.h"

enum { ZONE }; /* the manifest's needs */

static int strict;

static int32_t ec_start(void) {
	char text[8];
	int32_t n = EC_CONFIG("/strict", text);
	ec_string value = {text, n < 0 ? 0 : (uint32_t)n};
	strict = EC_IS(value, "true");
	if (n == -1 || strict || EC_IS(value, "false")) return 0;
	EC_ERROR_TEXT("strict: true or false expected");
	return 1;
}

static int near(const ec_instance *in, const void *zone) { return ec_zone_place(in) == *(const ec_place *)zone; }

static uint64_t ec_decide(void) {
	ec_place zone = ec_attribute_place(ZONE);
	if (zone == 0)
		ec_keep_clear();
	else
		ec_keep_where(near, &zone);
	return (strict ? ec_keep_verdict() : ec_keep_first()) | EC_CACHEABLE;
}
