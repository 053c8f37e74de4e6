package addresses_test

import (
	"testing"

	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/registry"
)

func record(mark addresses.Mark, urls ...string) *registry.Record {
	rec := &registry.Record{}
	for _, url := range urls {
		rec.Instances = append(rec.Instances, registry.Instance{Endpoints: []registry.Endpoint{{URL: url}}})
	}
	mark.Set(rec)
	return rec
}

func TestWhenAddressesHaveVanished(t *testing.T) {
	live := record(addresses.Registered, "a", "b")
	for name, row := range map[string]struct {
		before, rec *registry.Record
		want        bool
	}{
		"none is left":               {live, record(""), true},
		"a fallback":                 {live, record(addresses.Fallback, "c"), true},
		"a fallback on one of them":  {live, record(addresses.Fallback, "a"), true},
		"other replicas":             {live, record(addresses.Registered, "c"), false},
		"a fallback at first":        {nil, record(addresses.Fallback, "c"), false},
		"another fallback":           {record(addresses.Fallback, "a"), record(addresses.Fallback, "c"), false},
		"the same ones, only marked": {record("", "a"), record(addresses.Fallback, "a"), false},
	} {
		if got := addresses.Vanished(row.before, row.rec); got != row.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
