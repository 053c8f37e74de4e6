package cache_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A caseless registry lists names in capitals, and finds them in any spelling.
type caseless struct{ *registrytest.Fake }

func (caseless) Can() registry.Capabilities {
	return registry.Capabilities{List: true, WatchList: true, FoldCase: true}
}

func (s caseless) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	return s.Fake.Lookup(ctx, strings.ToUpper(name), have)
}

func TestAnInvalidationCoversAllSpellingsIfNamesIgnoreCase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("one")
		r := unwatched("one", caseless{f})
		c := open(t, nil, r)
		spellings := []string{"pay", "Pay", "PAY", "pAy"}
		for i, written := range spellings {
			f.Put("PAY", instance(fmt.Sprint(i)))
			invalidate(t, c, registry.ModeVerify, registry.Selector{Key: registry.Key{Name: written}})
			for _, read := range spellings {
				if a, err := c.Lookup(t.Context(), query(read)); err != nil || ids(a) != fmt.Sprint(i) {
					t.Errorf("%s after a change of %s: %s", read, written, describe(a, err))
				}
			}
			for j := range 600 { // so many that the table is swept
				_, _ = c.Lookup(t.Context(), query(fmt.Sprint("None-", i, "-", j)))
			}
		}
	})
}

func TestOnlyAnotherSpellingOfAListedNameIsRespelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("one")
		f.Put("PAY", instance("a"))
		r := unwatched("one", caseless{f})
		r.Watch = true
		c := open(t, nil, r)
		synctest.Wait()
		for name, want := range map[string]bool{"PAY": false, "pay": true, "Pay": true, "late": false} {
			if got := c.Respelled(registry.Key{Registry: "one", Name: name}); got != want {
				t.Errorf("%s is respelled: %t", name, got)
			}
		}
	})
}

func TestANewNameWakesThoseWhoFollowAnotherSpelling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("one")
		f.Put("OTHER", instance("a"))
		r := unwatched("one", caseless{f})
		r.Watch = true
		c := open(t, nil, r)
		synctest.Wait()
		if _, err := c.Lookup(t.Context(), query("Late")); !errors.Is(err, registry.ErrNotFound) {
			t.Fatal(err)
		}
		sub := c.Subscribe(registry.Subscribe{Names: []string{"Late", "never"}})
		defer sub.Close()
		f.Put("LATE", instance("a"))
		synctest.Wait()
		if names, _, _ := sub.Take(nil); fmt.Sprint(names) != "[Late]" {
			t.Errorf("woken for %v", names)
		}
	})
}
