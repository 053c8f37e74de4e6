package addresses_test

import (
	"testing"

	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/registry"
)

func TestAURLStandsInForAMissingAddress(t *testing.T) {
	for _, c := range []struct {
		from    registry.Endpoint
		address string
		port    uint16
	}{
		{registry.Endpoint{URL: "http://10.0.0.1:81/a"}, "10.0.0.1", 81},
		{registry.Endpoint{URL: "https://[2001:db8::1]"}, "2001:db8::1", 443},
		{registry.Endpoint{URL: "grpc://db.example.com"}, "db.example.com", 0},
		{registry.Endpoint{URL: "http://db.example.com", Address: "10.0.0.1", Port: 8080}, "10.0.0.1", 8080},
		{registry.Endpoint{URL: "http://{host}/"}, "", 0},
	} {
		if got := addresses.FromURL(c.from); got.Address != c.address || got.Port != c.port {
			t.Errorf("%+v: got %q and %d, want %q and %d", c.from, got.Address, got.Port, c.address, c.port)
		}
	}
}
