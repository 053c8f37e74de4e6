package upstream

import (
	"net/http"
	"time"

	"github.com/edgecache/edgecache/mirror"
)

// Try reports whether a mirror with these settings would keep a response of a name for an outage,
// and for how long that would be fresh. It judges only the head, as that of a response which has come before.
func Try(o mirror.Options, name string, rule *mirror.Rule, status int, h http.Header) (kept bool, ttl time.Duration) {
	o.Former = false // those names need a ticket, and the question is about the present ones
	v := judge(&o, name, rule, status, h, time.Now(), true)
	stored := v.why == "" && (&fetch{options: &o}).unshared(h) == ""
	return stored && (v.windows.TTL > 0 || v.windows.StaleIfError != 0), v.windows.TTL
}
