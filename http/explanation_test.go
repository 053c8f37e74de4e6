package http_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/registry"
)

func TestAnExplanationTellsOfTheNodeOnlyWhereTheMembersAreListed(t *testing.T) {
	t.Parallel()
	n := openShelves(t, []http.Token{limited(), hashed("root", "root-secret", nil, "admin")}, "open-1")
	r := cache.Registry{Name: "service", Kind: registry.KindService, Source: new(failsAfterOne)}
	if err := n.cache.Reload([]cache.Registry{r}, cache.Defaults()); err != nil {
		t.Fatal(err)
	}
	askWhole(t, "GET", n.data+"/v1/services/open-1", "root-secret", "")
	inv := &registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{{Prefix: "op"}}}
	if err := n.cache.Invalidate(t.Context(), inv); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		base, secret string
		told         bool
	}{{n.base, "root-secret", true}, {n.base, "limited-secret", false}, {n.data, "root-secret", false}} {
		_, answer := askWhole(t, "GET", c.base+"/v1/explanations/open-1", c.secret, "")
		if !strings.Contains(answer, `"outcome":"stale"`) || !strings.Contains(answer, `"mode":"verify"`) {
			t.Errorf("%+v gets %s", c, answer)
		}
		for _, inside := range []string{inv.ID(), "prefix op", errInside.Error()} {
			if strings.Contains(answer, inside) != c.told {
				t.Errorf("%+v, about %q: %s", c, inside, answer)
			}
		}
	}
}

var errInside = errors.New("10.1.2.3 refuses")

// failsAfterOne is a registry that answers once.
type failsAfterOne struct{ asked atomic.Bool }

func (*failsAfterOne) Can() registry.Capabilities { return registry.Capabilities{} }

func (s *failsAfterOne) Lookup(context.Context, string, *registry.Record) (*registry.Record, error) {
	if s.asked.Swap(true) {
		return nil, errInside
	}
	return &registry.Record{Wishes: registry.NoWishes}, nil
}
