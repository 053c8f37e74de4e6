package plugins_test

import (
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
)

func TestAStartNeverRunsAFormerHandler(t *testing.T) {
	testkit.WithoutRace(t)
	o, host := handlerEntry(t, `return new Response("for everybody");`), plugins.HostOptions{Options: guest.Defaults(), Dir: filepath.Join(t.TempDir(), "plugins")}
	h, err := plugins.NewHost([]filter.Options{o}, host)
	if err != nil {
		t.Fatal(err)
	}
	h.Close()
	testkit.WriteFile(t, o.Plugin, "/* edgecache\nname: h\nkind: handler\n*/\nexport default { a tighter guard with a typo")
	if h, err = plugins.NewHost([]filter.Options{o}, host); err == nil {
		h.Close()
		t.Error("the node starts with the handler that it ran last")
	}
}
