package plugins

import (
	"log/slog"
	"maps"

	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/handler"
)

// A Test is a fixture for a module of any kind.
type Test interface {
	// Run runs all cases. It returns an error for each distinct failure.
	Run(m *guest.Module, logger *slog.Logger) []error
	// Results runs all cases, and returns what each gave.
	Results(m *guest.Module, logger *slog.Logger) []guest.Result
	// RunLarge runs them again with n instances or objects. size says what was tried, and
	// is "" if the fixture has nothing to enlarge.
	RunLarge(m *guest.Module, n int, logger *slog.Logger) (size string, err error)
	Place() string // the path of the fixture's file
	Len() int      // the number of cases
}

// AddSettings gives the fixture of a handler those of the settings that it does not have itself.
func AddSettings(t Test, settings map[string]any) {
	if f, ok := t.(*handler.Fixture); ok && len(settings) > 0 {
		all := maps.Clone(settings)
		maps.Copy(all, f.Config)
		f.Config = all
	}
}

// ReadTest reads a fixture for a module.
func ReadTest(m *guest.Module, path string) (Test, error) {
	switch m.Manifest.Kind {
	case guest.KindAdapter:
		return adapter.ReadFixture(path)
	case guest.KindHandler:
		return handler.ReadFixture(path)
	}
	return filter.ReadFixture(path)
}
