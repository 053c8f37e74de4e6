package filter_test

import (
	"log/slog"
	"testing"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
)

func TestAHandlerWhoseFileHasChangedIsOutdatedUntilItsReload(t *testing.T) {
	testkit.WithoutRace(t) // one goroutine compiles the engine, ten times as slowly
	const script = "export default { fetch: (request) => fetch(request) };\n"
	o, logger := filter.Defaults(), slog.New(slog.DiscardHandler)
	o.Name, o.Plugin = "h", testkit.Files(t, "h.js", script)
	cache := guest.NewCache("", guest.Compile, guest.Defaults(), logger)
	defer cache.Close()
	chain := filter.NewChain(cache, logger)
	defer chain.Close()
	changes, err := chain.Prepare([]filter.Options{o})
	if err != nil {
		t.Fatal(err)
	}
	changes.Commit()
	outdated := func() bool {
		chain.CleanUp()
		return fault.Select(chain.Faults(), "h", fault.PluginOutdated) != nil
	}
	for _, edit := range []string{"// edited", "", "// edited again"} {
		testkit.WriteFile(t, o.Plugin, script+edit)
		testkit.Until(t, "the fault follows the file", func() bool { return outdated() == (edit != "") })
	}
	if err := chain.Reload("h"); err != nil || outdated() {
		t.Errorf("after the reload: %v, %v", err, chain.Faults())
	}
}
