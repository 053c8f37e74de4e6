package doctorcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctor"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/upstream"
	"github.com/edgecache/edgecache/node"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul"
	"github.com/edgecache/edgecache/registry/fetch"
)

// lookAtRegistries asks each registry for one name, as the node does.
func (p *patient) lookAtRegistries(ctx context.Context, n *doctor.Notes) {
	defer close(p.asked)
	if p.cfg.IsLeaf() {
		p.askOriginsOfLeaf(ctx, n)
		if !p.isConnected() || p.troubleAbove() != "" { // then no registry is at fault, and another check names the cause
			return
		}
		for _, f := range p.faults("", fault.RegistryKinds...) {
			mend := cmp.Or(f.Remedy, "run edgecache doctor on a member; a leaf asks no registry itself")
			n.Wrong(mend, "the running node says: %s", cli.Reason("", f.Text))
		}
		return
	}
	if _, err := os.Stat(config.ServicesFile); p.cfg.UsesServicesFile() && errors.Is(err, fs.ErrNotExist) {
		n.Saw("%s is missing, and edgecache serve will write a sample", config.ServicesFile)
		return
	}
	var asking sync.WaitGroup
	all := p.cfg.AllRegistries()
	errs := make([]error, len(all))
	for i := range all {
		asking.Go(func() { errs[i] = p.askRegistry(ctx, n, &all[i]) })
	}
	asking.Wait()
	for i, err := range errs {
		r := &all[i]
		if errors.Is(err, errBaseRefused) {
			noteBaseRefused(n, r.Name)
			err = nil
		}
		stillPolling := errors.Is(err, errStillPolling)
		if err == nil || stillPolling {
			err = p.toldOf(r.Name)
		}
		switch faults := p.faults(r.Name, fault.RegistryKinds...); {
		case err != nil:
			n.Wrong(mendRegistry(r, err), "%s: %s", r.Name, cli.Reason(r.Name, err.Error()))
		case len(faults) > 0:
			for _, f := range faults {
				note := n.Doubt
				if f.Kind == fault.RegistryRefuses || f.Kind == fault.RegistryDown {
					note = n.Wrong
				}
				note(cmp.Or(f.Remedy, seeTroubleshooting), "the running node says: %s", cli.Reason("", f.Text))
			}
		case stillPolling && p.running == nil:
			n.Doubt("start the node, and see what edgecache status says after a minute", "%s: %v", r.Name, errStillPolling)
		case stillPolling:
			n.Saw("%s is slow to poll, and the running node reports no fault", r.Name)
		case isAsked(r):
			n.Saw("%s answers", r.Name)
		}
	}
}

// errStillPolling is no fault, because a poll may take a minute.
var errStillPolling = errors.New("its poll takes longer than doctor waits")

// isAsked reports whether a registry can be asked without a running node. A merge
// has no source, and the source of tools looks up the servers in the node.
func isAsked(r *config.Registry) bool { return r.Type != "merge" && r.Type != "tools" }

// toldOf returns why a registry that answers here is down for the running node.
func (p *patient) toldOf(name string) error {
	if p.running == nil {
		return nil
	}
	for _, s := range p.running.Registries {
		if s.Name == name && s.State == "down" {
			err := fmt.Errorf("it answers here, but not to the running node: %s", s.LastError)
			if down := p.faults(name, fault.RegistryDown); len(down) > 0 {
				return fault.Mark(down[0].Cause, err)
			}
			return err
		}
	}
	return nil
}

// lookForOtherRegistries notices that the running node has another configuration, whose
// registries nobody asks here.
func (p *patient) lookForOtherRegistries(n *doctor.Notes) {
	if p.cfg.IsLeaf() {
		return
	}
	all := p.cfg.AllRegistries()
	for _, s := range p.running.Registries {
		if !slices.ContainsFunc(all, func(r config.Registry) bool { return r.Name == s.Name }) {
			note := n.Doubt
			if s.State == "down" {
				note = n.Wrong
			}
			note("give doctor the node's --config, --set and --origin, or reload the node",
				"the running node has the registry %s, which is %s, and this configuration lacks it", s.Name, s.State)
		}
	}
}

// askRegistry looks up one name, and follows it for a moment. A registry that
// does not have the name answers just as well.
func (p *patient) askRegistry(ctx context.Context, n *doctor.Notes, r *config.Registry) error {
	if !isAsked(r) {
		return nil
	}
	src, err := p.made.OpenAdapter(r)
	if err != nil {
		return err
	}
	defer src.Close()
	if origin, ok := src.(*upstream.Source); ok {
		return p.askOrigin(ctx, r.Name, origin)
	}
	ctx = fetch.WithDate(ctx, func(sent, came, date time.Time) { p.dates.Note(r.Name, sent, came, date) })
	if r.Kind == registry.KindKeys {
		return askPrefixes(ctx, r, src)
	}
	name, err := sampleName(ctx, r, src)
	if err != nil {
		return err
	}
	timeout := r.Timeout
	if watch.OnlyPolls(src) {
		timeout = min(timeout, lookLimit/2)
	}
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_, err = src.Lookup(limited, name, nil)
	if err != nil && limited.Err() != nil && watch.OnlyPolls(src) && p.toldOf(r.Name) == nil {
		return errStillPolling
	}
	if failed, ok := errors.AsType[*registry.UpstreamError](err); err != nil && !errors.Is(err, registry.ErrNotFound) && !(ok && failed.NameOnly && failed.Status == 0) {
		return err
	}
	if l, ok := src.(registry.RestrictedLister); ok && l.Restricted() != nil && !errors.Is(l.Restricted(), registry.ErrWithheld) {
		return l.Restricted()
	}
	if src, ok := src.(*consul.Source); ok {
		adviseHTTPS(ctx, n, r, src)
	}
	if r.Watch && !src.Can().Local {
		return followOnce(ctx, src, name)
	}
	return nil
}

// askPrefixes reads each prefix of keys, because each has rights and a size of its own.
func askPrefixes(ctx context.Context, r *config.Registry, src node.Adapter) error {
	for _, name := range r.Warm {
		limited, cancel := context.WithTimeout(ctx, r.Timeout)
		_, err := src.Lookup(limited, name, nil)
		cancel()
		if err != nil {
			return err
		}
	}
	return nil
}

// sampleName returns a name that the registry may have. Agents have no registry
// that could be asked for any other name.
func sampleName(ctx context.Context, r *config.Registry, src node.Adapter) (string, error) {
	name := strings.ReplaceAll(r.Services[0], "*", "edgecache-doctor")
	if l, ok := src.(registry.Lister); ok && r.Kind == registry.KindAgent {
		names, err := l.List(ctx)
		if err != nil || len(names) == 0 {
			return name, err
		}
		return names[0], nil
	}
	if warm := r.CacheOptions().Warm; len(warm) > 0 {
		name = warm[0]
	}
	return strings.Replace(r.Ask, "{name}", name, 1), nil
}

// settle is how long a watch has to go on after its first event. Some registries
// refuse only the second request of a watch.
const settle = 300 * time.Millisecond

var errFollowed = errors.New("followed")

// followOnce finds out whether the registry lets the node follow changes.
func followOnce(ctx context.Context, src node.Adapter, name string) error {
	ctx, end := context.WithTimeout(ctx, lookLimit/2)
	defer end()
	var err error
	switch s := src.(type) {
	case registry.Watcher:
		var once sync.Once
		err = s.Watch(ctx, registry.Revision{}, []string{name}, func(registry.Event) {
			once.Do(func() { time.AfterFunc(settle, end) })
		})
	case registry.Feed:
		err = s.Follow(ctx, func(registry.Batch) (bool, error) { return false, errFollowed })
	}
	if err == nil || ctx.Err() != nil || errors.Is(err, errFollowed) { // a silent watch has nothing to tell
		return nil
	}
	return fmt.Errorf("changes cannot be followed: %w", err)
}

// seeTroubleshooting stands in place of a remedy if the cause is not known.
const seeTroubleshooting = "see docs/operate/troubleshooting.md"

// mendRegistry returns what to do about the error of a registry.
func mendRegistry(r *config.Registry, err error) string {
	section := "registries." + r.ConfiguredName()
	if r.Kind == registry.KindKeys && fault.CauseOf(err) == fault.TooLarge {
		return "name longer prefixes in " + section + ".kv"
	}
	server := fault.Server{Noun: "registry", Address: r.AddressKey(), Section: section, Files: r.Type == "file"}
	if o := r.Mirror(); o != nil {
		if _, unsent := errors.AsType[mirror.NotSentError](err); unsent && o.Service != nil {
			return "see that a registry answers, and lists a healthy instance of the service in " + server.Address
		}
		server.Noun = "origin"
	}
	return mendServer(server, err, false)
}

func mendServer(server fault.Server, err error, onLeaf bool) string {
	if errors.Is(err, mirror.ErrRefused) {
		return fault.RefusalRemedy(fault.Credential, onLeaf)
	}
	return cmp.Or(server.Remedy(fault.CauseOf(err)), seeTroubleshooting)
}
