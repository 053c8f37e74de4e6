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

func TestAPrefixCoversAllSpellingsOnlyWhereNamesIgnoreCase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, exact := registrytest.NewFake("one"), registrytest.NewFake("two")
		exact.Put("Pay-X", instance("a"))
		c := open(t, nil, unwatched("one", caseless{f}), unwatched("two", exact))
		if _, err := c.Lookup(t.Context(), &registry.Query{Registry: "two", Name: "Pay-X", MaxAge: -1}); err != nil {
			t.Fatal(err)
		}
		for i, s := range []registry.Selector{{Prefix: "pay"}, {Prefix: "PAY"}, {Prefix: "pAy", Key: registry.Key{Registry: "one"}}} {
			f.Put("PAY-A", instance(fmt.Sprint(i)))
			invalidate(t, c, registry.ModeHard, s)
			for _, read := range []string{"pay-a", "Pay-a", "PAY-A"} {
				if a, err := c.Lookup(t.Context(), query(read)); err != nil || ids(a) != fmt.Sprint(i) {
					t.Errorf("%s after %+v: %s", read, s, describe(a, err))
				}
			}
		}
		if a, err := c.Lookup(t.Context(), &registry.Query{Registry: "two", Name: "Pay-X", MaxAge: -1, OnlyCached: true}); err != nil || a.Stale {
			t.Errorf("in a registry that minds case: %s", describe(a, err))
		}
	})
}

func TestClientsHearOfAnInvalidationInAnotherSpelling(t *testing.T) {
	for _, s := range []registry.Selector{{Prefix: "pa"}, {Key: registry.Key{Name: "PAY"}}} {
		synctest.Test(t, func(t *testing.T) {
			f := registrytest.NewFake("one")
			f.Put("PAY", instance("a"))
			c := open(t, nil, unwatched("one", caseless{f}))
			if _, err := c.Lookup(t.Context(), query("Pay")); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			to := registry.Subscribe{Names: []string{"Pay"}}
			sub, notices := c.Subscribe(to), c.Notices(to)
			defer sub.Close()
			defer notices.Close()
			invalidate(t, c, registry.ModeHard, s)
			names, _, _ := sub.Take(nil)
			told, _, _ := notices.Take(nil)
			if fmt.Sprint(names) != "[Pay]" || len(told) != 1 || told[0].Selector.Key.Name != "Pay" || told[0].Mode != registry.ModeHard {
				t.Errorf("%+v wakes for %v, and is told as %+v", s, names, told)
			}
		})
	}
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
