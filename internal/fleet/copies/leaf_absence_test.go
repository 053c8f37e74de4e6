package copies_test

import (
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
