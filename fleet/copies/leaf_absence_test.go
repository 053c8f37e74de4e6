package copies_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

func TestANameThatALeafHasDeniedStaysGoneIfItsParentLacksAnInvalidation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("web")
		top := member(t, func(o *cache.Options) { o.Empty.Confirm, o.Empty.Grace = 1, 0 }, polled("r", f))
		leaf := leafOf(top)
		leaf.says("a", "web")
		pass(time.Second)
		f.Remove("web")
		leaf.lacksFrom.Store(leaf.invalidate(registry.ModeSoft, "web"))
		leaf.says(registry.ErrNotFound.Error(), "web", maxAge(0))
		leaf.line.Close()
		if a, err := leaf.ask("web"); err == nil {
			t.Errorf("without a parent, the name is back: %+v", a.Record.Instances)
		}
		f.Put("web", instance("b"))
		top.invalidate(registry.ModeVerify, "web")
		leaf.lacksFrom.Store(0)
		leaf.connect(top)
		pass(2 * time.Second)
		leaf.says("b", "web")
	})
}

func TestAParentWithAnOlderCopyBringsNoDeletedNameBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("web")
		behind, ahead := member(t, nil, polled("r", f)), member(t, nil, polled("r", f))
		behind.says("a", "web")
		pass(5 * time.Second)
		f.Remove("web")
		leaf := leafOf(ahead)
		leaf.says(registry.ErrNotFound.Error(), "web")
		f.SetError(errors.New("down"))
		behind.invalidate(registry.ModeVerify, "web")
		leaf.connect(behind)
		for i := range 30 {
			pass(2 * time.Second)
			if _, err := leaf.ask("web"); err == nil {
				t.Fatalf("the name is back at lookup %d", i)
			}
		}
		before := leaf.frames.up.Load()
		for range 100 {
			if _, err := leaf.ask("web"); !errors.Is(err, registry.ErrRegistryFailed) {
				t.Fatal(err)
			}
		}
		if asked := leaf.frames.up.Load() - before; asked > 10 {
			t.Errorf("%d questions for 100 lookups", asked)
		}
		f.Put("web", instance("b"))
		f.SetError(nil)
		pass(time.Minute)
		leaf.says("b", "web")
	})
}
