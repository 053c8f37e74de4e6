/* URLs are parsed by ada, as in Node.js. */
#include <cstdlib>

#include "ada.h"
#include "quickjs.h"

extern "C" {
#include "engine.h"
}

void *operator new(size_t size) { return allocate(size); }
void operator delete(void *memory) noexcept { free(memory); }

using url = ada::url_aggregator;

static JSClassID url_class;

static url *url_of(JSValueConst value) { return static_cast<url *>(JS_GetOpaque(value, url_class)); }
static JSValue string_of(std::string_view part) { return JS_NewStringLen(engine, part.data(), part.size()); }

NATIVE(parse) {
	text input = text_of(argv[0]);
	auto parsed = ada::parse<url>({input.bytes, input.length}, url_of(argv[1]));
	free_text(input);
	if (!parsed) return JS_UNDEFINED;
	JSValue object = JS_NewObjectClass(js, url_class);
	JS_SetOpaque(object, new url(std::move(*parsed)));
	return object;
}

/* kit/url.js has the same numbers. */
enum { HREF, PROTOCOL, USERNAME, PASSWORD, HOST, HOSTNAME, PORT, PATHNAME, SEARCH, HASH, ORIGIN };

NATIVE(get_part) {
	const url *u = url_of(argv[0]);
	switch (number_of(argv[1])) {
	case HREF: return string_of(u->get_href());
	case PROTOCOL: return string_of(u->get_protocol());
	case USERNAME: return string_of(u->get_username());
	case PASSWORD: return string_of(u->get_password());
	case HOST: return string_of(u->get_host());
	case HOSTNAME: return string_of(u->get_hostname());
	case PORT: return string_of(u->get_port());
	case PATHNAME: return string_of(u->get_pathname());
	case SEARCH: return string_of(u->get_search());
	case HASH: return string_of(u->get_hash());
	case ORIGIN: return string_of(u->get_origin());
	}
	return (void)js, JS_UNDEFINED;
}

static bool set(url &u, int32_t part, std::string_view value) {
	switch (part) {
	case PROTOCOL: return u.set_protocol(value);
	case USERNAME: return u.set_username(value);
	case PASSWORD: return u.set_password(value);
	case HOST: return u.set_host(value);
	case HOSTNAME: return u.set_hostname(value);
	case PORT: return u.set_port(value);
	case PATHNAME: return u.set_pathname(value);
	case SEARCH: return u.set_search(value), true;
	case HASH: return u.set_hash(value), true;
	}
	return false;
}

/* A setter that fails may have done half of its work, so it works on a copy. */
NATIVE(set_part) {
	url changed = *url_of(argv[0]);
	text value = text_of(argv[2]);
	if (set(changed, number_of(argv[1]), {value.bytes, value.length})) *url_of(argv[0]) = std::move(changed);
	free_text(value);
	return (void)js, JS_UNDEFINED;
}

void add_url_natives(JSValueConst host) {
	JSClassDef definition = {};
	definition.class_name = "ParsedURL";
	definition.finalizer = [](JSRuntime *, JSValueConst value) { delete url_of(value); };
	JS_NewClass(JS_GetRuntime(engine), JS_NewClassID(JS_GetRuntime(engine), &url_class), &definition);
	add_native(host, "parseURL", parse, 2);
	add_native(host, "urlPart", get_part, 2);
	add_native(host, "setURLPart", set_part, 3);
}
