package subscription_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cache/internal/subscription"
	"github.com/edgecache/edgecache/registry"
)

// many is more than the ring holds, and more than a subscriber may have pending.
const many = 70_000

func newHub() *subscription.Hub {
	return subscription.NewHub(func(registryName string) bool { return registryName == "mirror" })
}

func key(registryName, name string) registry.Key {
	return registry.Key{Registry: registryName, Name: name}
}

// pending takes what a subscriber has pending, as sorted words.
func pending(s *subscription.Subscriber) string {
	names, _, reset := s.Take(nil)
	slices.Sort(names)
	if reset {
		names = append(names, "(reset)")
	}
	return strings.Join(names, " ")
}

func TestASubscriberHearsOnlyWhatItFollowsAndMayRead(t *testing.T) {
	reads, err := registry.ParseReads([]string{"merge/web"})
	if err != nil {
		t.Fatal(err)
	}
	names, onlyB := []string{"web", "api", "page"}, map[string]bool{"b": true}
	merged := subscription.Scope{Registries: []string{"a", "b"}, Merges: map[string][]string{"a": {"merge"}, "b": {"merge"}}}
	for name, row := range map[string]struct {
		spec  registry.Subscribe
		scope subscription.Scope
		want  string
	}{
		"names":           {registry.Subscribe{Names: names}, subscription.Scope{}, "api web"},
		"a prefix":        {registry.Subscribe{Prefix: new("w")}, subscription.Scope{}, "web wiki"},
		"only b":          {registry.Subscribe{Names: names}, subscription.Scope{Only: onlyB}, "api"},
		"all but b":       {registry.Subscribe{Prefix: new("")}, subscription.Scope{Except: onlyB}, "web wiki"},
		"readable names":  {registry.Subscribe{Names: names, Reads: reads}, merged, "web"},
		"readable prefix": {registry.Subscribe{Prefix: new(""), Reads: reads}, merged, "web"},
		"lists":           {registry.Subscribe{Prefix: new(""), Lists: true}, subscription.Scope{}, ""},
	} {
		hub := newHub()
		s := hub.Subscribe(row.spec, row.scope)
		for _, k := range []registry.Key{key("a", "web"), key("a", "web"), key("a", "wiki"), key("b", "api"), key("mirror", "page")} {
			hub.Notify(k)
			if want := strings.Contains(row.want, k.Name); hub.Follows(k) != want {
				t.Errorf("%s: follows %v: %t", name, k, !want)
			}
		}
		if woken, got := len(s.Wake()) > 0, pending(s); got != row.want || woken != (got != "") {
			t.Errorf("%s: hears %q, woken: %t; want %q", name, got, woken, row.want)
		}
		if s.Close(); hub.Count() != 0 {
			t.Errorf("%s: it stays subscribed after Close", name)
		}
	}
}

func TestAChangeOfEverythingRevealsNoUnreadableName(t *testing.T) {
	reads, err := registry.ParseReads([]string{"a/web"})
	if err != nil {
		t.Fatal(err)
	}
	hub := newHub()
	s := hub.Subscribe(registry.Subscribe{Names: []string{"web", "api"}, Reads: reads}, subscription.Scope{Registries: []string{"a"}})
	hub.NotifyAll()
	if got := pending(s); got != "web" || hub.FollowsName("api") {
		t.Errorf("hears %q, and %v are followed; want web alone", got, hub.Names())
	}
}

func TestAChangedListWakesItsSubscribers(t *testing.T) {
	hub, heard := newHub(), ""
	hub.OnList(func(registryName string) { heard += registryName })
	s := hub.Subscribe(registry.Subscribe{Lists: true}, subscription.Scope{Only: map[string]bool{"b": true}})
	for wakes, registryName := range []string{"a", "b"} {
		if hub.NotifyList(registryName); len(s.Wake()) != wakes {
			t.Errorf("the list of %s: %d wake-ups, want %d", registryName, len(s.Wake()), wakes)
		}
	}
	if heard != "ab" {
		t.Errorf("the function heard of %q, want ab", heard)
	}
}

func TestASlowSubscriberIsToldToStartAnew(t *testing.T) {
	hub := newHub()
	s := hub.Subscribe(registry.Subscribe{Prefix: new("")}, subscription.Scope{})
	for i := range many {
		hub.Notify(key("a", fmt.Sprint(i)))
	}
	if got := pending(s); got != "(reset)" {
		t.Errorf("hears %.40q, want only a reset", got)
	}
	hub.Notify(key("a", "web"))
	if got := pending(s); got != "web" {
		t.Errorf("afterwards it hears %q, want web", got)
	}
}

func TestATokenResumesWhileTheRingHasAllChangesSince(t *testing.T) {
	churn := func(hub *subscription.Hub) {
		for range many {
			hub.Notify(key("a", "other"))
		}
	}
	nothing, same := func(*subscription.Hub) {}, func(token string) string { return token }
	for name, row := range map[string]struct {
		meanwhile func(*subscription.Hub)
		token     func(string) string
		resumes   bool
	}{
		"one change":            {nothing, same, true},
		"too many changes":      {churn, same, false},
		"everything changed":    {(*subscription.Hub).NotifyAll, same, false},
		"another hub's token":   {nothing, func(token string) string { return "1" + token }, false},
		"a token of the future": {nothing, func(token string) string { return token + "0" }, false},
		"no token":              {nothing, func(string) string { return "" }, false},
	} {
		hub, spec := newHub(), registry.Subscribe{Names: []string{"web"}}
		churn(hub) // so that the ring has wrapped
		_, token, _ := hub.Subscribe(spec, subscription.Scope{}).Take(nil)
		row.meanwhile(hub)
		hub.Notify(key("a", "web"))
		spec.Resume = row.token(token)
		s := hub.Subscribe(spec, subscription.Scope{})
		if got := pending(s); s.Resumed() != row.resumes || (got == "web") != row.resumes {
			t.Errorf("%s: resumed: %t, with %q", name, s.Resumed(), got)
		}
	}
}
