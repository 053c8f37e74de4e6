package restart

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// Guard returns the registries for the cache, with a gate before each adapter that is on trial.
func (k *Keeper) Guard(regs []cache.Registry) []cache.Registry {
	k.mu.Lock()
	defer k.mu.Unlock()
	regs = slices.Clone(regs)
	for i := range regs {
		r := &regs[i]
		a, ok := r.Source.(*adapter.Adapter)
		if p := k.plugins[ID{guest.KindAdapter, r.Name}]; ok && p != nil && p.trial != nil {
			if r.Source = (&gate{Adapter: a, keeper: k, trial: p.trial, registry: r.Name}); p.trial.apart {
				r.Scope = outbound.Identity(r.Scope, "on trial", k.Node)
			}
		}
	}
	return regs
}

// A gate is an adapter whose answers cannot be read if they would lose a stored record, or store a useless one.
type gate struct {
	*adapter.Adapter
	keeper   *Keeper
	trial    *trial
	registry string
}

func (g *gate) awaitStored(ctx context.Context) error {
	select {
	case <-g.trial.loaded:
		return nil
	case <-ctx.Done():
		return &registry.UpstreamError{Registry: g.registry, Harmless: true, Err: ctx.Err()}
	}
}

// awaitHearing waits until a member with an empty disk knows whether there are former answers.
func (g *gate) awaitHearing(ctx context.Context) {
	select {
	case <-g.trial.heard:
	case <-time.After(time.Until(g.keeper.started.Add(hearingTime))):
	case <-ctx.Done():
	}
}

// isUseless reports whether a record gives clients neither an instance that they use, nor other content.
func isUseless(rec *registry.Record) bool {
	if rec == nil || len(rec.Instances) == 0 && len(rec.Versions)+len(rec.Document) > 0 {
		return false
	}
	return !slices.ContainsFunc(rec.Instances, func(in registry.Instance) bool { return loss.DefectOf(&in) == "" })
}

// admit returns an error if the cache must not get an answer. rec is nil if the name is not found.
func (g *gate) admit(ctx context.Context, name string, rec *registry.Record) error {
	if rec != nil && rec.Check() != nil { // the cache keeps its record then
		return nil
	}
	useless := isUseless(rec)
	if useless { // other answers do not wait, so that a new cluster starts as fast as without a trial
		g.awaitHearing(ctx)
	}
	g.keeper.mu.Lock()
	defer g.keeper.mu.Unlock()
	t := g.trial
	if t.over {
		return nil
	}
	was, isKept := t.kept[name]
	var tally loss.Tally
	var err error
	switch change := tally.Add(name, was.Record(), rec); {
	case exceeded(&tally) != "":
		err = fmt.Errorf("the stored record stays, since the plugin has changed (%s)", cmp.Or(change.String(), "all instances have one address"))
	case useless && !isKept && !t.matched[name] && len(t.former) > 0:
		err = errors.New("the answer is held back, since the plugin has changed (no usable instance)")
	default:
		if isKept || rec != nil && !useless {
			t.matched[name] = true
		}
		delete(t.kept, name)
		delete(t.withheld, name)
		return nil
	}
	t.withheld[name] = was.With(rec).Record()
	return &registry.UpstreamError{Registry: g.registry, NameOnly: true, Err: err}
}

func (g *gate) keptNames() []string {
	g.keeper.mu.Lock()
	defer g.keeper.mu.Unlock()
	return slices.Collect(maps.Keys(g.trial.kept))
}

// withheldFor returns the last answer for a key, if the gate has withheld that.
func (k *Keeper) withheldFor(t *trial, key registry.Key) (rec *registry.Record, ok bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	rec, ok = t.withheld[k.cache.Asked(key)]
	return rec, ok
}

// Lookup implements [registry.Source].
func (g *gate) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	if err := g.awaitStored(ctx); err != nil {
		return nil, err
	}
	rec, err := g.Adapter.Lookup(ctx, name, have)
	if err == nil || errors.Is(err, registry.ErrNotFound) {
		if withheld := g.admit(ctx, name, rec); withheld != nil {
			return nil, withheld
		}
	}
	return rec, err
}

// List implements [registry.Lister]. The cache would erase the records that a list lacks.
func (g *gate) List(ctx context.Context) ([]string, error) {
	if err := g.awaitStored(ctx); err != nil {
		return nil, err
	}
	names, err := g.Adapter.List(ctx)
	if err != nil {
		return names, err
	}
	return slices.Concat(names, g.keptNames()), nil
}

// Watch implements [registry.Watcher].
func (g *gate) Watch(ctx context.Context, from registry.Revision, names []string, emit func(registry.Event)) error {
	if err := g.awaitStored(ctx); err != nil {
		return err
	}
	withhold := func(e registry.Event) bool {
		err := g.admit(ctx, e.Name, e.Record)
		if err != nil {
			emit(registry.Event{Kind: registry.EventUnreadable, Name: e.Name, Err: err, Asked: e.Asked})
		}
		return err != nil
	}
	reported := map[string]bool{} // the names that the cache has been told it cannot read, since the last complete list
	return g.Adapter.Watch(ctx, from, names, func(e registry.Event) {
		switch e.Kind {
		case registry.EventUpsert, registry.EventDelete:
			if withhold(e) {
				reported[e.Name] = true
				return
			}
		case registry.EventUnreadable:
			reported[e.Name] = true
		case registry.EventSynced: // the cache deletes the names of which it has not heard
			for _, name := range g.keptNames() {
				if !reported[name] {
					withhold(registry.Event{Name: name, Asked: e.Asked})
				}
			}
			clear(reported)
		}
		emit(e)
	})
}
