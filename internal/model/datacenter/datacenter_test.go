package datacenter_test

import (
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/internal/model/datacenter"
)

func TestWhatTheNameOfADatacenterMeans(t *testing.T) {
	type registries = []datacenter.Registry
	for _, row := range []struct {
		configured string
		registries registries
		want       string // the names, then the registries of dc1, prod and eu, then whether all are known
	}{
		{"", nil, `[dc1] [""] [] [] true`},
		{"eu", nil, `[eu] [] [] [""] true`},
		{"", registries{{"home", ""}}, `[dc1] [""] [] [] false`},
		{"", registries{{"home", "no name"}}, `[dc1] [""] [] [] true`},
		{"", registries{{"home", "prod"}}, `[prod] [""] [""] [] true`},
		{"eu", registries{{"home", "prod"}}, `[eu prod] [] ["home"] [""] true`},
		{"", registries{{"a", "eu"}, {"home", "prod"}, {"b", "eu"}}, `[prod eu] [""] [""] ["a" "b"] true`},
		{"", registries{{"home", "prod"}, {"far", "dc1"}}, `[prod dc1] ["far"] [""] [] true`},
	} {
		m := datacenter.New(row.configured, "home", row.registries...)
		got := fmt.Sprintf("%v %q %q %q %t", m.Names(), m.Registries("dc1"), m.Registries("prod"), m.Registries("eu"), m.Complete())
		if got != row.want || m.Local() != m.Names()[0] || fmt.Sprintf("%q", m.Registries("")) != `[""]` {
			t.Errorf("%q with %v: %s in %s, want %s", row.configured, row.registries, got, m.Local(), row.want)
		}
	}
}
