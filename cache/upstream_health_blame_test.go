package cache_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A polledSource answers each lookup from a poll of all names.
type polledSource struct{ registry.SourceFunc }

func (polledSource) OnlyPolls() bool { return true }

func TestAFailedPollIsBlamedOnNoName(t *testing.T) {
	for want, err := range []error{failWith(500), &registry.UpstreamError{NameOnly: true, Err: errors.New("port: 808080")}} {
		synctest.Test(t, func(t *testing.T) {
			c := open(t, nil, unwatched("r", polledSource{sickly(err)}))
			asked(c, "web")
			if _, got := asked(c, "sick"); got == nil || c.Registries()[0].LeftOut != want {
				t.Errorf("%v: %+v; want a failure, and %d names left out", got, c.Registries()[0], want)
			}
		})
	}
}

func TestAnOutageIsBlamedOnNoName(t *testing.T) {
	for _, when := range []string{"during the outage", "after it"} {
		t.Run(when, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := fill(registrytest.NewFake("r"))
				odd := instance("b")
				odd.Endpoints[0].Address = "a b"
				f.Put("odd", odd)
				c := open(t, nil, unwatched("r", f))
				asked(c, "odd")
				f.SetError(failWith(500))
				for i := range 40 {
					asked(c, nth(i))
				}
				if breaker(c) != "open" {
					t.Fatal("the breaker has not opened")
				}
				if when == "after it" {
					f.SetError(nil)
					testkit.Until(t, "the registry is back", func() bool {
						_, err := asked(c, "web")
						return err == nil
					})
				}
				if s := c.Registries()[0]; s.LeftOut != 1 || !strings.HasPrefix(s.Flaws.List()[0], "odd: ") {
					t.Errorf("%d names are left out, want only odd: %s", s.LeftOut, s.Flaws)
				}
			})
		})
	}
}
