/* What edgecache.h reads of a call, as edgecache_test.h writes it. */
#define EC_REWRITES
#include "edgecache.h"

static int32_t ec_start(void) { return 0; }

static uint64_t ec_decide(void) {
	ec_keep_clear();
	for (uint32_t i = 0; i < ec_count(); i++) {
		const ec_instance *in = ec_at(i);
		if (ec_registered(in) == 7 && EC_IS(ec_region(in), "eu") && EC_IS(ec_node(in), "n1") && EC_HAS_TAG(in, "stable")) ec_keep_add(i);
		if (ec_priority(in) > 0) ec_set_weight(i, in->weight / 2), ec_set_priority(i, ec_priority(in) + 1u);
	}
	return ec_keep_verdict();
}

static uint64_t ec_rewrite(void) {
	ec_string doc = ec_document();
	if (!EC_IS(ec_attribute(0), "mcp") || ec_count() != 0) return EC_ERROR_TEXT("not a server"), ec_fail(7);
	for (uint32_t i = 0; i + 4 <= doc.length; i++)
		if (ec_equal((ec_string){doc.text + i, 4}, "here", 4)) ec_replace(i, i + 4, "there", 5);
	return ec_edited() | EC_CACHEABLE;
}

#include "edgecache_test.h"

int main(void) {
	ec_test_begin("web", 1);
	ec_test_instance("plain", "", 0, 0);
	ec_test_equal("without needs.instance", ec_test_decide(), "");
	ec_test_needs_more();
	ec_test_begin("web", 3);
	ec_test_instance("a", "", 0, 0);
	ec_test_more(7, "eu", "n1", (const char *[]){"v1", "stable", 0});
	ec_test_instance("b", "", 0, 0);
	ec_test_more(7, "eu", "n1", (const char *[]){"v1", 0});
	ec_test_weighting(100, 7);
	ec_test_instance("c", "", 0, 0);
	ec_test_more(7, "us", "n1", (const char *[]){"stable", 0});
	ec_test_equal("with it", ec_test_decide(), "0");
	ec_test_equal("what it has set", ec_test_set, "weight 1 50\npriority 1 8\n");
	ec_test_begin("x", 0);
	ec_test_attribute("mcp");
	ec_test_equal("a document", ec_test_rewrite("{\"here\":\"here\"}"), "{\"there\":\"there\"}");
	ec_test_equal("another", ec_test_rewrite("{}"), "{}");
	ec_test_begin("x", 0);
	ec_test_equal("a failure", ec_test_rewrite("{}"), "fail 7 not a server");
}
