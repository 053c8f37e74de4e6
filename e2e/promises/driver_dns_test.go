//go:build linux

package promises_test

import (
	"fmt"
	"strings"

	"github.com/edgecache/edgecache/internal/testkit/bind"
)

// openDNS has the nodes ask by TCP, which the relays carry.
func openDNS(r *run) *server {
	named, ttl := bind.Start(r.t), int(shortTTL.Seconds())
	return &server{
		addresses: []string{named.Address}, reset: named.Reset,
		entry: func(w way) object {
			return object{"plugin": "builtin:dns", "config": object{"query": "_{name}._tcp." + bind.Zone},
				"allow": []string{"dns:*." + bind.Zone}, "resolvers": []string{"tcp://" + w.addresses[0]}}
		},
		put: func(name, address string) error {
			service, host := "_"+name+"._tcp", "h"+strings.ReplaceAll(address, ".", "-")
			if address == "" {
				return named.Update([]string{service})
			}
			return named.Update([]string{service}, fmt.Sprintf("%s %d SRV 0 0 80 %s", service, ttl, host), fmt.Sprintf("%s %d A %s", host, ttl, address))
		},
	}
}
