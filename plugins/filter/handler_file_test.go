package filter_test

import (
	"log/slog"
	"os"
	"testing"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
)

func TestAHandlerWhoseFileHasChangedIsOutdatedUntilItsReload(t *testing.T) {
	testkit.WithoutRace(t) // one goroutine compiles the engine, ten times as slowly
	o := filter.Defaults()
	o.Name, o.Plugin = "h", testkit.Files(t, "h.js", forwardingScript)
	t.Run("file", func(t *testing.T) { followEdits(t, o, o.Plugin) })

	source := testkit.Files(t, "source.js", forwardingScript)
	o.Plugin, o.Sources, o.Bundle = testkit.Files(t, "wrangler.toml", ""), []string{source}, func() ([]byte, error) { return os.ReadFile(source) }
	t.Run("project", func(t *testing.T) { followEdits(t, o, source) })
}

const forwardingScript = "export default { fetch: (request) => fetch(request) };\n"

func followEdits(t *testing.T, o filter.Options, file string) {
	logger := slog.New(slog.DiscardHandler)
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
		testkit.WriteFile(t, file, forwardingScript+edit)
		testkit.Until(t, "the fault follows the file", func() bool { return outdated() == (edit != "") })
	}
	if err := chain.Reload("h"); err != nil || outdated() {
		t.Errorf("after the reload: %v, %v", err, chain.Faults())
	}
}
