package cache_test

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/cache/cachetest"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A linkOrigin answers only the first request for a URL with content, and each further one at once with 410.
type linkOrigin struct {
	ttl, delay time.Duration
	used       sync.Map
}

type wayState = int32

const (
	wayOpen wayState = iota
	wayRefused
	waySilent
)

// A way leads one member to an origin.
type way struct {
	cachetest.Origin
	to    *linkOrigin
	state atomic.Int32
}

func (*way) Can() registry.Capabilities { return registry.Capabilities{Exact: true} }

func (w *way) Lookup(ctx context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	switch w.state.Load() {
	case wayRefused:
		return nil, syscall.ECONNREFUSED
	case waySilent:
		<-ctx.Done()
		return nil, ctx.Err()
	}
	status := http.StatusGone
	if _, isUsed := w.to.used.LoadOrStore(name, true); !isUsed {
		if err := retry.Sleep(ctx, w.to.delay); err != nil {
			return nil, err
		}
		status = http.StatusOK
	}
	rec := new(mirror.Options).NewRecord(name, status, http.Header{}, []byte("body"), 0)
	rec.Wishes = registry.Freshness{TTL: w.to.ttl, StaleIfError: registry.Unsaid}
	return rec, nil
}

func (w *way) lead(r *cache.Registry) {
	*r = cache.Registry{Name: "m", Type: "http", Kind: registry.KindResponse, Source: w, Origin: w, Timeout: 30 * time.Second}
}

func statusAt(m *mate, url string) string {
	a, err := m.Lookup(context.Background(), &registry.Query{Registry: "m", Name: url + "#", Kind: registry.KindResponse, MaxAge: -1, Timeout: 30 * time.Second})
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(mirror.Status(a.Record))
}

// cutOffMember returns one of two members, which has just found that only the other reaches the origin.
func cutOffMember(t *testing.T, origin *linkOrigin) (*mate, *way) {
	own, others := &way{to: origin}, &way{to: origin}
	c := newCrew(t, false, own.lead, others.lead)
	statusAt(c.mates[1], "first")
	own.state.Store(wayRefused)
	for _, name := range crewNames {
		statusAt(c.mates[0], name)
	}
	time.Sleep(2 * time.Second)
	if state := c.mates[0].Registries()[0].State; state != "down" {
		t.Fatalf("the origin is %s", state)
	}
	return c.mates[0], own
}

func TestAMemberThatWronglyThinksItselfCutOffUsesUpNoLink(t *testing.T) {
	for _, ttl := range []time.Duration{0, time.Hour} {
		for _, delay := range []time.Duration{0, 2 * time.Second} {
			synctest.Test(t, func(t *testing.T) {
				member, own := cutOffMember(t, &linkOrigin{ttl: ttl, delay: delay})
				own.state.Store(wayOpen)
				if got := statusAt(member, "link"); got != "200" {
					t.Errorf("with a TTL of %v and a delay of %v: %s", ttl, delay, got)
				}
			})
		}
	}
}

func TestAMemberThatIsCutOffGetsANewURLFromItsOwner(t *testing.T) {
	for _, state := range []wayState{wayRefused, waySilent} {
		synctest.Test(t, func(t *testing.T) {
			origin := &linkOrigin{ttl: time.Hour}
			member, own := cutOffMember(t, origin)
			own.state.Store(state)
			began := time.Now()
			if got := statusAt(member, "link"); got != "200" || time.Since(began) > time.Second {
				t.Errorf("way %d: %s after %v", state, got, time.Since(began))
			}
			origin.used.Store("gone#", true)
			if got := statusAt(member, "gone"); got != "410" {
				t.Errorf("way %d: %s for a refused URL", state, got)
			}
		})
	}
}
