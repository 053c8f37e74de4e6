//go:build linux

package dns_test

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/bind"
	"github.com/edgecache/edgecache/internal/testkit/relay"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func open(t testing.TB, compiled string, config map[string]any, resolvers ...string) (*adapter.Adapter, func()) {
	t.Helper()
	h, err := plugins.NewHost(nil, plugins.HostOptions{Dir: filepath.Join(compiled, "plugins")})
	if err != nil {
		t.Fatal(err)
	}
	o := adapter.Defaults()
	o.Name, o.Plugin, o.Config = "dns", "builtin:dns", config
	o.Allow, o.Resolvers, o.Timeout = registry.Strings{"dns:*." + bind.Zone}, resolvers, testkit.Patience
	a, err := h.OpenAdapter(o)
	if err != nil {
		t.Fatal(err)
	}
	return a, func() {
		if err := a.Close(); err != nil {
			t.Error(err)
		}
		h.Close()
	}
}

func TestConformsWithARealBIND(t *testing.T) {
	testkit.Integration(t, "BIND")
	named, compiled, opened := bind.Start(t), t.TempDir(), 0
	address := testkit.Address(t)
	between := relay.Start(t, address, named.Address)
	registrytest.Run(t, registrytest.Harness{OwnIDs: true, Open: func(t testing.TB) registrytest.Upstream {
		opened++
		domain := fmt.Sprintf(".suite%d", opened)
		between.Set(relay.Open)
		a, end := open(t, compiled, map[string]any{"query": "{name}" + domain + "." + bind.Zone}, "tcp://"+address)
		var hosts sync.Map
		update := func(name string, records ...string) {
			if err := named.Update([]string{name + domain}, records...); err != nil {
				t.Error(err)
			}
		}
		return registrytest.Upstream{
			Source: a,
			Put: func(name string, instances ...registry.Instance) {
				var records []string
				for _, in := range instances {
					host := "h" + strings.NewReplacer(".", "-", ":", "-").Replace(in.Main().Address) + domain
					if net.ParseIP(in.Main().Address) == nil {
						host = in.Main().Address + "."
					} else if _, known := hosts.LoadOrStore(host, true); !known {
						records = append(records, host+" 30 A "+in.Main().Address)
					}
					records = append(records, fmt.Sprintf("%s%s 30 SRV 0 0 %d %s", name, domain, in.Main().Port, host))
				}
				update(name, records...)
			},
			PutEmpty: func(name string) { update(name, name+domain+" 30 SRV 0 0 0 .") },
			Remove:   func(name string) { update(name) },
			Break:    func() { between.Set(relay.Dead) },
			Hang:     func() { between.Set(relay.Hung) },
			Repair:   func() { between.Set(relay.Open) },
			Close:    func() { between.Set(relay.Dead); end() },
		}
	}})
}

func TestWhatBecomesOfRecords(t *testing.T) {
	testkit.Integration(t, "BIND")
	named, compiled := bind.Start(t), t.TempDir()
	records := []string{
		"web 30 SRV 10 60 80 two", "web 30 SRV 20 0 81 alias", "web 30 SRV 20 5 82 gone",
		"two 30 A 10.0.0.1", "two 30 A 10.0.0.2", "two 30 AAAA 2001:db8::1", "alias 7 CNAME six", "six 30 AAAA 2001:db8::6",
		"other 30 CNAME web", "abroad 30 SRV 0 0 80 host.elsewhere.test.", "delegated 30 NS ns.elsewhere.test.",
	}
	for i := range 100 { // more than fits a datagram
		records = append(records, fmt.Sprintf("many 30 SRV 0 0 80 m%d", i), fmt.Sprintf("m%d 30 A 10.1.0.%d", i, i))
	}
	if err := named.Update(nil, records...); err != nil {
		t.Fatal(err)
	}
	dead := testkit.Address(t)
	for addresses, want := range map[string]string{
		"ipv4":  "7s 2001:db8::6 20 0.01 passing, gone.corp.test 20 5 critical, 10.0.0.1 10 30 passing, 10.0.0.2 10 30 passing",
		"ipv6":  "7s 2001:db8::6 20 0.01 passing, gone.corp.test 20 5 critical, 2001:db8::1 10 60 passing",
		"names": "30s alias.corp.test 20 0.01 passing, gone.corp.test 20 5 passing, two.corp.test 10 60 passing",
	} {
		a, end := open(t, compiled, map[string]any{"addresses": addresses}, dead, named.Address)
		for _, name := range []string{"web.corp.test", "OTHER.corp.test"} {
			rec, err := a.Lookup(t.Context(), name, nil)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, in := range rec.Instances {
				got = append(got, fmt.Sprint(in.Main().Address, " ", in.Priority, " ", float64(in.Weight)/100, " ", in.Health))
			}
			if got := fmt.Sprint(time.Duration(rec.Wishes.TTL), " ", strings.Join(got, ", ")); got != want {
				t.Errorf("%s of %s:\n%s, want\n%s", addresses, name, got, want)
			}
		}
		end()
	}

	a, end := open(t, compiled, nil, named.Address)
	defer end()
	if rec, err := a.Lookup(t.Context(), "many.corp.test", nil); err != nil || len(rec.Instances) != 100 || rec.Instances[0].Main().Address != "10.1.0.0" {
		t.Errorf("many: %v, %v", rec, err)
	}
	for _, name := range []string{"none.corp.test", "two.corp.test"} {
		if _, err := a.Lookup(t.Context(), name, nil); !errors.Is(err, registry.ErrNotFound) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for name, want := range map[string]string{
		"web.elsewhere.test":      "allow does not grant dns:web.elsewhere.test",
		"abroad.corp.test":        "allow does not grant dns:host.elsewhere.test",
		"web.delegated.corp.test": "it only refers to another server",
	} {
		_, err := a.Lookup(t.Context(), name, nil)
		if up, ok := errors.AsType[*registry.UpstreamError](err); !ok || !strings.Contains(err.Error(), want) || up.NameOnly != strings.HasPrefix(want, "allow") {
			t.Errorf("%s: %v, want %s", name, err, want)
		}
	}
}
