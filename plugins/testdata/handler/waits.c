#include "obeys.h"

EXPORT("ec_resume") int32_t resume(void) {
	Call *c = find(call_id());
	for (int64_t event; (event = event_next()) != 0;)
		if (event == CLOSED) return c->id = 0;
	return proceed(c);
}
