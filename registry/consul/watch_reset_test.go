package consul_test

import (
	"net/http"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

// After a restore, Consul lets a query above its index block to the end.
func TestAResetThatOneQueryShowsBeginsAllWatchesAgain(t *testing.T) {
	t.Parallel()
	beginsAgain(t, registry.Revision{Order: 1000})
}

func TestAResetThatAPeerHasSeenBeginsAllWatchesAgain(t *testing.T) {
	t.Parallel()
	beginsAgain(t, registry.Revision{Epoch: 7, Order: 1})
}

// beginsAgain resets Consul under a watch, and looks up a name that is held at a revision.
func beginsAgain(t *testing.T, revision registry.Revision) {
	s := startServer(t)
	s.Put(web("web-1", 80))
	s.Put(web("web-1", 81))
	s.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.URL.Query().Has("index") {
			<-r.Context().Done()
			return
		}
		next.ServeHTTP(w, r)
	})
	src := open(t, to(s))
	r := watch(t, src, registry.Revision{}, "web")
	defer r.close()
	r.kinds(registry.EventUpsert, registry.EventSynced)
	held := mustLookup(t, src, "web")
	held.Revision = revision
	s.Reset()
	if _, err := lookup(t, src, "web", held); err != nil {
		t.Fatal(err)
	}
	r.await("a record of the new epoch", func(events []registry.Event) bool {
		return slices.ContainsFunc(events, func(e registry.Event) bool { return e.Record != nil && e.Record.Revision.Epoch > 0 })
	})
}
