package plugins

import (
	"log/slog"

	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
)

// A Test is a fixture for a module of either kind.
type Test interface {
	// Run runs all cases. It returns an error for each result that was not
	// expected.
	Run(m *guest.Module, logger *slog.Logger) []error
	Place() string // the path of the fixture's file
	Len() int      // the number of cases
}

// ReadTest reads a fixture for a module.
func ReadTest(m *guest.Module, path string) (Test, error) {
	if m.Manifest.Kind == guest.KindAdapter {
		return adapter.ReadFixture(path)
	}
	return filter.ReadFixture(path)
}
