package http_test

import (
	"context"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/registry"
)

// An echoingSearch says whether it was asked for a bare search.
type echoingSearch struct{ http.Control }

func (echoingSearch) SearchEntries(_ context.Context, q registry.EntrySearch) registry.FoundEntries {
	return registry.FoundEntries{Bare: q.Bare}
}

func TestOnlyAdministratorsSearchBehindFilters(t *testing.T) {
	t.Parallel()
	o, a := http.Defaults(), http.AdminDefaults()
	o.Listen, a.Listen, o.Drain = "127.0.0.1:0", "127.0.0.1:0", 0
	a.Tokens = []http.Token{hashed("reader", "read-secret", nil, "read"), hashed("root", "root-secret", nil, "admin")}
	s, err := http.New(o, a, http.Deps{
		Answerer: &registry.Answerer{Engine: newMemoryEngine(), Filters: func() []registry.NamedFilter { return []registry.NamedFilter{{Name: "f"}} }},
		Control:  echoingSearch{http.IdleCache()}, Ready: func() (bool, []registry.Fault) { return true, nil },
	})
	if err == nil {
		err = s.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, one := range []struct {
		secret, query string
		status        int
		bare          bool
	}{{"root-secret", "sort=health", 200, false}, {"read-secret", "q=a", 200, true}, {"read-secret", "sort=health", 403, false}} {
		status, answer := askWhole(t, "GET", "http://"+s.AdminAddr()+"/v1/entries/search?"+one.query, one.secret, "")
		if status != one.status || strings.Contains(answer, `"bare":true`) != one.bare {
			t.Errorf("%+v: %d %s", one, status, answer)
		}
	}
}
