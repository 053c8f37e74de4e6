package http

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"time"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/registry"
)

// Deps are the functions and values that the server gets from the program. All
// must be set, except for those whose comment says what nil means, and
// RegistryNames. The server calls the functions from many goroutines.
type Deps struct {
	Answerer      *registry.Answerer
	Control       Control // the same cache as Answerer.Engine
	Node, Version string
	Zone          string          // the zone of clients whose zone is not known otherwise
	Durable       bool            // the node has a disk, and invalidations that Control.Invalidate returns without an error are on it
	RegistryNames func() []string // in the order of the configuration
	Status        func() registry.NodeStatus
	Traffic       *traffic.Ledger              // counts the requests of clients; nil: the server has its own
	Lookups       func() registry.LookupStatus // counts for GET /v1/history; nil: those of Traffic
	Calls         func() uint64                // how many calls the registries have got, for GET /v1/history; nil: none
	Members       func() []registry.MemberStatus
	Fleet         func(ctx context.Context, q registry.FleetQuery) registry.Fleet                                  // nil: it is empty
	Forget        func(ctx context.Context, member string) error                                                   // removes a dead member; nil: the node has no cluster
	Expel         func(ctx context.Context, member string) error                                                   // removes a member, even if it is alive; nil: the node has no cluster
	Join          func(ctx context.Context, address string) error                                                  // unites with the cluster at an address; nil: the node has no cluster
	Keyring       func(ctx context.Context) (registry.KeyringReport, error)                                        // nil: the node has no cluster
	Rotate        func(ctx context.Context, step registry.KeyringStep, key string) (registry.KeyringReport, error) // nil: the node has no cluster
	Tokens        func() TokenLists                                                                                // nil: there are none
	Coverage      func() []registry.Coverage                                                                       // nil: there is no forecast
	Registries    func() []registry.RegistryStatus
	Ready         func() (ready bool, faults []registry.Fault)
	Plugins       func() []registry.PluginStatus // nil: there are none
	ReloadPlugin  func(name string) error        // returns registry.ErrNotFound if there is no such plugin; nil: there are none
	Rollouts      Rollouts                       // nil: there are no plugins
	Freezes       Freezes                        // nil: the node has none
	// Reload reads the configuration again. After an error, the old one stays. The warnings say what the change costs the mirrors.
	Reload func(ctx context.Context) (warnings []string, err error)
	// Serving is mirror.Serving for the mirrors with these names; nil: each serves any URL for all hosts.
	Serving func(mirrors []string, url string) []registry.Selector
	// Copied reports whether no response has to move to or from this member; nil: none has.
	Copied func() bool
	// CopiesQueued returns how many responses this member has yet to offer to their replicas; nil: that is unknown.
	CopiesQueued func() int
	// CopiedOnce reports whether the member's wait for copies after its start is over, and then
	// stays true. It is told whether the node is otherwise ready. nil: there is no such wait.
	CopiedOnce func(ready bool) bool
	// InForce returns the hashes that stand for that of a configured token; nil: only its own.
	InForce func(sha256 string) []string
	// Ended says why a token that was valid is refused, if that is known; nil: it never is.
	Ended func(token string) error
	// TokenStep rotates or revokes a token, or reports on it; nil: the node cannot.
	TokenStep func(ctx context.Context, name string, step registry.TokenStep) (registry.TokenReport, error)
	// ForcePlugin and ForceReload do the same without a trial of new versions of
	// plugins. nil: there is no trial.
	ForcePlugin func(name string) error
	ForceReload func(ctx context.Context) (warnings []string, err error)
	// PluginLog and PluginFixture return registry.ErrNotFound if there is no such plugin,
	// and keep none of their arguments. nil: there are none.
	PluginLog     func(name string, after uint64) (registry.PluginLog, error)
	PluginFixture func(name, service string) (registry.PluginFixture, error)
	// MemberPluginLog fetches the log of a plugin from a member. nil: the node has no cluster.
	MemberPluginLog func(ctx context.Context, name, member string, after uint64) (registry.PluginLog, error)
	// Metrics writes the metrics in a format that the header Accept asks for, and
	// returns its media type.
	Metrics func(w io.Writer, accept string) (mediaType string, err error)
	Faces   []face.Face       // those that Options.Faces may name
	Trace   registry.Trace    // nil: off
	Audit   func(audit.Entry) // gets what requests change, or try to change, and keeps no string of it; nil: off
	// SaveToken writes the token of this process into a file with this name that only the node's user
	// can read. nil: an admin port without tokens stays open, even if the data port demands one.
	SaveToken func(name, secret string) (path string, remove func(), err error)
	// Verify returns the claims of a token of an issuer, and when it expires. The
	// client gets the text of the error. nil: there is no issuer.
	Verify func(token string) (claims map[string]any, expires time.Time, err error)
	// Reverify returns the claims of a token that Verify has accepted before, if the
	// issuer still has its key. It does not wait, and ignores the expiry. nil: Verify
	// does this, too.
	Reverify func(token string) (claims map[string]any, err error)
	Logger   *slog.Logger // nil: discard
}

func (d Deps) withDefaults() Deps {
	if d.Logger == nil {
		d.Logger = slog.New(slog.DiscardHandler)
	}
	if verify := d.Verify; d.Reverify == nil {
		d.Reverify = func(token string) (map[string]any, error) {
			claims, _, err := verify(token)
			return claims, err
		}
	}
	if d.Ended == nil {
		d.Ended = func(string) error { return nil }
	}
	if d.Copied == nil {
		d.Copied = func() bool { return true }
	}
	if d.CopiedOnce == nil {
		d.CopiedOnce = func(bool) bool { return true }
	}
	if d.Calls == nil {
		d.Calls = func() uint64 { return 0 }
	}
	if d.Plugins == nil {
		d.Plugins = func() []registry.PluginStatus { return nil }
	}
	if d.Serving == nil {
		d.Serving = servingAll
	}
	if d.ReloadPlugin == nil {
		d.ReloadPlugin = func(string) error { return registry.ErrNotFound }
	}
	if d.RegistryNames == nil {
		d.RegistryNames = func() []string { return nil }
	}
	if d.Traffic == nil {
		d.Traffic = traffic.NewLedger(d.RegistryNames()...)
	}
	return d
}

func (d Deps) validate() error {
	var errs []error
	for _, f := range []struct {
		name  string
		isNil bool
	}{{"Answerer", d.Answerer == nil}, {"Control", d.Control == nil}, {"Ready", d.Ready == nil}} {
		if f.isNil {
			errs = append(errs, errors.New(f.name+" required"))
		}
	}
	return errors.Join(errs...)
}
