// An adapter that makes each call of edgecache_socket.h. kit-as.ts does the same.
#include "edgecache_socket.h"

#define TEXT(literal) ((ec_string){literal, sizeof literal - 1})
#define MUST(call) ({ int32_t code = call; if (code < 0) return ec_failed(code, #call); code; })

static char buffer[256];

static int32_t start(void) { return EC_OK; }

// The record has the server's answer to the secret, and the TXT records of the name.
static int32_t lookup(ec_string name, ec_string held) {
	(void)held;
	if (EC_IS(name, "busy")) return ec_retry_after(7000), ec_failed(EC_RATE_LIMITED, "busy");
	ec_record r = ec_record_of(name);
	int32_t fd = MUST(ec_socket_open(ec_config_at("/socket"), EC_UNTIL_DEADLINE));
	MUST(ec_socket_tls(fd, EC_UNTIL_DEADLINE));
	EC_ASSERT(ec_socket_read(fd, buffer, sizeof buffer, EC_NO_WAIT) == EC_TIMEOUT);
	ec_string secret = {buffer, MUST(ec_secret(TEXT("key"), buffer, sizeof buffer))};
	MUST(ec_socket_write(fd, secret));
	ec_record_metadata(&r, TEXT("socket"), (ec_string){buffer, MUST(ec_socket_read(fd, buffer, sizeof buffer, EC_UNTIL_DEADLINE))});
	MUST(ec_socket_close(fd));
	ec_record_metadata(&r, TEXT("dns"), (ec_string){buffer, MUST(ec_dns_lookup(EC_DNS_TXT, name, buffer, sizeof buffer))});
	return ec_found(&r, (ec_string){0, 0});
}

// Each byte of the stream is a name. The heartbeat is the port of its instance.
static int32_t watch(void) {
	ec_request q = ec_http(TEXT("GET"), ec_config_at("/url"));
	ec_response a;
	MUST(ec_send(&q, &a));
	int32_t fd = MUST(ec_response_socket(&a));
	for (int32_t flags = EC_COMPLETE; MUST(ec_socket_read(fd, buffer, 1, EC_UNTIL_DEADLINE)) > 0; flags = 0) {
		unsigned char *mark = ec_mark();
		ec_record r = ec_record_of((ec_string){buffer, 1});
		ec_instance(&r, TEXT("one"));
		ec_instance_address(&r, TEXT("10.0.0.1"));
		ec_instance_port(&r, (uint16_t)ec_heartbeat());
		MUST(ec_poll_upsert(&r));
		MUST(ec_commit(flags));
		ec_release(mark);
	}
	return ec_failed(EC_UNAVAILABLE, "the stream has ended");
}

EC_ADAPTER(start, lookup)
EC_ADAPTER_WATCH(watch)
