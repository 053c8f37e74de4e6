package cache_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// oneETag is a registry that gives all names the same revision. The id of the
// only instance is the name that it was asked for.
var oneETag = registry.SourceFunc(func(_ context.Context, name string, have *registry.Record) (*registry.Record, error) {
	if have != nil {
		return nil, registry.ErrNotModified
	}
	return &registry.Record{Revision: registry.Revision{Token: "1"}, Wishes: registry.NoWishes, Instances: []registry.Instance{instance(name)}}, nil
})

var down = registry.SourceFunc(func(context.Context, string, *registry.Record) (*registry.Record, error) {
	return nil, errors.New("down")
})

func asking(ask string, s registry.Source) cache.Registry {
	r := unwatched("r", s)
	r.Ask = ask
	return r
}

// An asker is a cluster whose owner has nothing. It notes the last question.
type asker struct {
	laggingOwner
	last registry.Ask
}

func (p *asker) Fetch(_ context.Context, a registry.Ask) (registry.Copy, registry.Position, bool) {
	p.last = a
	return registry.Copy{}, 0, false
}

// askOf returns the question with which a node with this registry asks for web.
func askOf(t *testing.T, r cache.Registry) registry.Ask {
	cluster := &asker{}
	open(t, func(o *cache.Options) { o.Members = cluster }, r).Lookup(t.Context(), query("web"))
	return cluster.last
}

func TestOnlyANodeThatShapesRecordsAlikeGivesAndTakesCopies(t *testing.T) {
	c := open(t, nil, asking("", oneETag))
	a, err := c.Lookup(t.Context(), query("web"))
	if err != nil {
		t.Fatal(err)
	}
	for _, peer := range []struct {
		name   string
		change func(*cache.Registry)
		alike  bool
	}{
		{"defaults spelled out", func(r *cache.Registry) { r.Ask, r.Services = "{name}", []string{"*"} }, true},
		{"limits", func(r *cache.Registry) { r.Timeout, r.Rate, r.Retries = time.Minute, 5, 1 }, true},
		{"ask", func(r *cache.Registry) { r.Ask = "green-{name}" }, false},
		{"kind", func(r *cache.Registry) { r.Kind = registry.KindValue }, false},
		{"services", func(r *cache.Registry) { r.Services = []string{"w*"} }, false},
		{"shape", func(r *cache.Registry) { r.Shape = "other" }, false},
		{"scope", func(r *cache.Registry) { r.Scope = "other" }, false},
	} {
		r := asking("", oneETag)
		peer.change(&r)
		ask, before := askOf(t, r), c.Stats().Copied
		_, gave := c.Copy(ask)
		c.Offer(registry.Copy{Entry: registry.Entry{Key: ask.Key, Record: a.Record}, Fresh: true}, ask.Source, 0)
		if took := c.Stats().Copied > before; ask.Source == "" || gave != peer.alike || took != peer.alike {
			t.Errorf("%s: %+v: gave a copy: %t, took one: %t", peer.name, ask, gave, took)
		}
	}
}

// releasedFingerprint is what release 0.2 stores for unwatched("r", …).
const releasedFingerprint = "8fcdf703b6c74cdd9e72c76a02def115"

func TestAnEntryOfAFormerShapeIsKeptButNeverConfirmed(t *testing.T) {
	for _, how := range []string{"reload", "restart", "upgrade"} {
		synctest.Test(t, func(t *testing.T) {
			s, green := newStore(t), asking("green-{name}", down)
			c := openOver(t, s, nil, asking("blue-{name}", oneETag))
			c.Lookup(t.Context(), query("web"))
			if how != "reload" {
				closeCache(t, c)
				if how == "upgrade" {
					s.SetIdentity("r", releasedFingerprint+" 1")
				}
				c = openOver(t, s, nil, green)
			} else if err := c.Reload([]cache.Registry{green}, cache.Defaults()); err != nil {
				t.Fatal(err)
			}
			if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "blue-web" || !a.Stale {
				t.Errorf("%s, in an outage: %s; want the former record, stale", how, describe(a, err))
			}
			if _, ok := c.Copy(askOf(t, green)); ok {
				t.Errorf("%s: a peer gets the former record", how)
			}
			c.Apply(&registry.Invalidation{Mode: registry.ModeSoft, Selectors: []registry.Selector{{Key: registry.Key{Registry: "r", Name: "web"}}},
				Versions: []registry.Revision{{Token: "1"}}})
			if err := c.Reload([]cache.Registry{asking("green-{name}", oneETag)}, cache.Defaults()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
			if a, err := c.Lookup(t.Context(), now("web")); err != nil || ids(a) != "green-web" {
				t.Errorf("%s: %s; want green-web", how, describe(a, err))
			}
			closeCache(t, c)
		})
	}
}

func TestTheReleaseAndThisVersionReadEachOthersLists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, s := tagged(), newStore(t)
		start := func(ask string) *cache.Cache {
			r := asking(ask, f)
			r.WarmWatched = true
			defer synctest.Wait()
			return openOver(t, s, nil, r)
		}
		c := start("")
		names(t, c)
		closeCache(t, c)
		text, _ := s.Identity("/names/r")
		head, rest, _ := strings.Cut(text, "\n")
		var fingerprint string
		var at int64
		if _, err := fmt.Sscanf(head, "%s %d", &fingerprint, &at); err != nil || fingerprint != releasedFingerprint {
			t.Fatalf("release 0.2 cannot read %q: %v", head, err)
		}
		f.SetError(errors.New("down"))
		c = start("w{name}")
		if got, _, err := names(t, c); err == nil && got != "" {
			t.Errorf("with another ask the list is %q", got)
		}
		closeCache(t, c)
		s.SetIdentity("/names/r", fmt.Sprintf("%s %d\n%s", fingerprint, at, rest))
		c = start("")
		if got, _, err := names(t, c); err != nil || got != "web " {
			t.Errorf("the list of release 0.2 is %q, %v", got, err)
		}
		closeCache(t, c)
	})
}

func TestEachNodeReadsAndWatchesItsOwnFiles(t *testing.T) {
	t.Run("the file itself", func(t *testing.T) { keepsToItself(t, true) })
	t.Run("what depends on it", func(t *testing.T) { keepsToItself(t, false) })
}

func keepsToItself(t *testing.T, local bool) {
	synctest.Test(t, func(t *testing.T) {
		f, cluster := fill(registrytest.NewFake("r")), &asker{}
		r := watched("r", f)
		f.Caps.Local, r.Private = local, !local
		c := open(t, func(o *cache.Options) { o.Members = cluster }, r)
		synctest.Wait()
		c.Lookup(t.Context(), query("web"))
		f.Put("web", instance("edited"))
		synctest.Wait()
		c.Hint(changeBy(2, registry.ModeSoft))
		if a, err := cached(c, "web"); err != nil || ids(a) != "edited" || a.Stale {
			t.Errorf("%s; want the own edit, fresh", describe(a, err))
		}
		f.SetError(errors.New("the file is gone"))
		c.Lookup(t.Context(), query("other"))
		if cluster.last.Source != "" {
			t.Errorf("a peer was asked: %+v", cluster.last)
		}
	})
}

// changeBy returns a change of web that the watch of a member saw.
func changeBy(member uint64, m registry.Mode) *registry.Invalidation {
	return &registry.Invalidation{Origin: member, Epoch: 1, Seq: 1, Mode: m, Versions: []registry.Revision{{}},
		Selectors: []registry.Selector{{Key: registry.Key{Registry: "r", Name: "web"}}}}
}

// A besideStranger is a cluster in which member 2 has another registry named r.
type besideStranger struct{ teller }

func (*besideStranger) Ownership() *ownership.Table {
	return ownership.Choose([]ownership.Member{{ID: 2, Said: &ownership.Announcement{Registries: []ownership.Capability{{Name: "r", Fingerprint: "other"}}}}})
}

func TestAChangeInAnotherRegistryOfTheSameNameIsIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, func(o *cache.Options) { o.Members = &besideStranger{} }, watched("r", fill(registrytest.NewFake("r"))))
		synctest.Wait()
		c.Lookup(t.Context(), query("web"))
		c.Hint(changeBy(2, registry.ModeHard))
		if a, err := cached(c, "web"); err != nil || a.Stale {
			t.Errorf("after a change: %s", describe(a, err))
		}
		inv := changeBy(2, registry.ModeHard)
		inv.Versions = nil
		c.Hint(inv)
		if a, err := cached(c, "web"); err == nil {
			t.Errorf("after an operator's invalidation: %s", describe(a, err))
		}
	})
}

func TestClientsHearNoNameThatOnlyAnotherRegistryOfTheSameNameHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, func(o *cache.Options) { o.Members = &besideStranger{} }, unwatched("r", fill(registrytest.NewFake("r"))))
		n := c.Notices(everything())
		defer n.Close()
		c.Hint(changeBy(2, registry.ModeSoft))
		if got := heard(n); got != "" {
			t.Errorf("heard %q of a name that this node has never seen", got)
		}
		c.Lookup(t.Context(), query("web"))
		c.Hint(changeBy(2, registry.ModeSoft))
		if got := heard(n); got != "r/web soft" {
			t.Errorf("heard %q of a name that this node holds", got)
		}
	})
}

func TestTheDiskOfAnEarlierVersionKnowsARegistryByItsFormerShape(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, s := closing("r"), newStore(t)
		r := unwatched("r", source.Fake)
		r.Source, r.Shape = source, "former"
		c := openOver(t, s, nil, r)
		c.Lookup(t.Context(), query("web"))
		former := c.Fingerprint("r")
		closeCache(t, c)

		r.Shape, r.FormerShape = "new", "former"
		c = openOver(t, s, nil, r)
		if _, err := c.Lookup(t.Context(), now("web")); err != nil || source.have.Load() != 1 || c.Fingerprint("r") == former {
			t.Errorf("%v; the registry was asked to confirm %d entries, want 1 under a new fingerprint", err, source.have.Load())
		}
		if a, err := c.Lookup(t.Context(), query("web")); err != nil || !a.Hit || a.Stale {
			t.Errorf("%s, want a fresh hit", describe(a, err))
		}
		closeCache(t, c)
	})
}
