package addresses

import (
	"cmp"
	"net/url"
	"strconv"

	"github.com/edgecache/edgecache/registry"
)

// FromURL returns the endpoint with the host and the port of its URL if it has no
// address, for protocols that know no URLs.
func FromURL(e registry.Endpoint) registry.Endpoint {
	if e.Address != "" {
		return e
	}
	u, err := url.Parse(e.URL)
	if err != nil {
		return e
	}
	port := cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
	number, _ := strconv.ParseUint(port, 10, 16) // 0: there is none
	e.Address, e.Port = u.Hostname(), uint16(number)
	return e
}
