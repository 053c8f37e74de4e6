//go:build linux

package promises_test

import (
	"fmt"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/testkit/eureka"
)

const eurekaCache = time.Second

func openEureka(r *run) *server {
	address := r.address()
	// Eureka's cache keeps an answer that was being made during a change, until it expires.
	s := eureka.Start(r.t, address, fmt.Sprint("--eureka.server.response-cache-auto-expiration-in-seconds=", eurekaCache.Seconds()))
	return &server{
		addresses: []string{address},
		entry: func(w way) object {
			return object{"plugin": "builtin:eureka", "allow": []string{w.url()}, "poll": poll.String(), "config": object{"url": w.url() + "/eureka"}}
		},
		put: func(name, address string) error {
			return s.Register(strings.ToUpper(name), "one", address, address, 80)
		},
		reset: s.Restart,
	}
}
