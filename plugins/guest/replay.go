package guest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/plugins/recording"
	"github.com/edgecache/edgecache/registry"
)

// mostReplayed is how many bytes the replays of one plugin may keep in memory together.
// The newest is kept even if it is larger.
const mostReplayed = 4 << 20

// A Replay has what it takes to repeat a call that has failed.
type Replay struct {
	Size    int                 // bytes that Fixture keeps in memory
	Fixture func() (any, error) // returns the call as a fixture without secrets; may be called many times at once
	Err     error               // why the call cannot be repeated, instead of Fixture
}

// With returns a copy of the failure for [FailureLog.Note], which keeps the replay.
func (f *Failure) With(r *Replay) *Failure { return &Failure{Kind: f.Kind, Err: f.Err, replay: r} }

// trimReplaysLocked drops the replays of the oldest incidents.
func (h *History) trimReplaysLocked() {
	size := 0
	for n := range h.incidents {
		if i := &h.incidents[n]; i.last.replay != nil {
			if size += i.last.replay.Size; size > mostReplayed && n > 0 {
				i.last = i.last.With(nil)
			}
		}
	}
}

const fixtureHead = `# This call failed at %s in %s, with a failure of the kind %s.
# The case passes once the call no longer fails. Replace "succeeds" by the result that you expect.
# Read the file before you publish it: secrets are only recognized by their names.
`

// Fixture returns the newest failure that can be repeated, of one service or of any if
// that is "".
func (s *Stats) Fixture(service string) (registry.PluginFixture, error) {
	incidents := s.history().recent()
	why := errors.New("no such failure is among the last 20")
	for _, i := range slices.DeleteFunc(incidents, func(i incident) bool { return service != "" && i.Service != service }) {
		switch r := i.last.replay; {
		case r == nil:
			why = errors.New("the module was not called in these failures, or their calls are no longer kept")
		case r.Err != nil:
			why = r.Err
		default:
			return i.fixture()
		}
	}
	return registry.PluginFixture{}, why
}

func (i incident) fixture() (registry.PluginFixture, error) {
	fixture, err := i.last.replay.Fixture()
	if err != nil {
		return registry.PluginFixture{}, err
	}
	text, err := recording.YAML(fixture)
	if err != nil {
		return registry.PluginFixture{}, err
	}
	if err := strictyaml.Unmarshal(text, new(map[string]any)); err != nil {
		return registry.PluginFixture{}, fmt.Errorf("the call does not fit into a fixture: %w", err)
	}
	i.At, i.Error = i.At.UTC(), i.last.Reason()
	head := fmt.Sprintf(fixtureHead, i.At.Format(time.RFC3339), Printable([]byte(versionOf(i.Plugin, i.SHA256))), i.Kind)
	return registry.PluginFixture{Failure: i.PluginFailure, YAML: head + string(text)}, nil
}
