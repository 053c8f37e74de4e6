package cache_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestARegistryThatNeverAnsweredIsDownAndSaysWhy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.SetError(errors.New("connection refused"))
		c := open(t, nil, unwatched("r", f))
		var err error
		for i := range 6 {
			_, err = c.Lookup(t.Context(), query(fmt.Sprint("n", i)))
			if got := c.Registries()[0].State; got != "down" {
				t.Errorf("state after %d failures and no success = %s, want down", i+1, got)
			}
		}
		if !strings.Contains(err.Error(), "connection refused") {
			t.Errorf("err = %v, want the cause of the open breaker in it", err)
		}
	})
}

// TestRegistriesCountTheirRecords compares the counts with the list of entries,
// after records were added, replaced, evicted, and have turned into absences and
// back.
func TestRegistriesCountTheirRecords(t *testing.T) {
	a, b := registrytest.NewFake("a"), registrytest.NewFake("b")
	c := open(t, func(o *cache.Options) { o.Memory = 1 << 20 }, unwatched("a", a), unwatched("b", b))
	for round := range 3 {
		for i := range 1500 {
			name, of := fmt.Sprintf("n%d", i), a
			if i%3 == 0 {
				of = b
			}
			if of.Put(name, instance(fmt.Sprint(round))); i%10 == round {
				of.Remove(name)
			}
			if _, err := c.Lookup(t.Context(), now(name)); err != nil && !errors.Is(err, registry.ErrNotFound) && !errors.Is(err, registry.ErrTooOld) {
				t.Fatal(err)
			}
		}
	}
	counted := func() error {
		rows, _ := c.Entries(registry.EntriesQuery{})
		want := map[string]int{}
		for _, row := range rows {
			if row.State != "negative" {
				want[row.Registry]++
			}
		}
		for _, r := range c.Registries() {
			if r.Services != want[r.Name] || r.Services == 0 {
				return fmt.Errorf("%s has %d records, want %d", r.Name, r.Services, want[r.Name])
			}
		}
		return nil
	}
	testkit.Eventually(t, "the last evictions have happened in the background", counted)
}
