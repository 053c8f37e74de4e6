package cache

import (
	"maps"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	"github.com/edgecache/edgecache/cache/internal/upkeep"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// The sweep takes minutes or hours to come to a copy, and does not know which ones have changed.
// If the source can tell, the member that owns the list of names asks it, fetches these, and sends
// them to the others. That is only a shortcut: the sweep still finds whatever it misses.

// followChanges renews the spare copies that have changed, until the registry is closed.
func (s *sweeper) followChanges(u *upstream, source registry.ChangeLister) {
	outdated, failed := map[string]bool{}, false
	for u.ctx.Err() == nil {
		next := s.now() + u.lookEvery()
		if s.fills.peers.owns(u, allNames) && !u.health.Open() {
			next = s.now() + upkeep.ChangesPause
			err := s.listChanges(u, source, outdated)
			if err != nil && !failed && u.ctx.Err() == nil {
				s.opts.Logger.Info("the registry does not say which names have changed, so only the sweep renews prefetched entries", "registry", u.Name, "err", err)
			}
			failed = failed || err != nil
			s.renewChanged(u, outdated)
		}
		_ = retry.Sleep(u.ctx, next-s.now()) // the loop notices the end too
	}
}

// listChanges adds the names that have changed to a set. A failure says nothing about the
// registry's health, because an operator may have blocked only this call.
func (s *sweeper) listChanges(u *upstream, source registry.ChangeLister, outdated map[string]bool) error {
	ctx := u.pacingAll(u.ctx, &ratelimit.Ticket{})
	changed, err := callSource(s.core, u, func() ([]string, error) { return source.ListChanges(ctx) })
	for _, asked := range changed {
		if name, ok := u.localName(asked); ok && u.spares(name) {
			outdated[name] = true
		}
	}
	return err
}

// renewChanged fetches the names of a set one at a time, and takes them out. It stops when the
// registry fails, and leaves the rest for the next round.
func (s *sweeper) renewChanged(u *upstream, outdated map[string]bool) {
	for _, name := range slices.Sorted(maps.Keys(outdated)) {
		if u.needed(name) { // its watch has told all members
			delete(outdated, name)
			continue
		}
		began := s.now()
		out := s.fetch(u.ctx, u, name, began) // the owner's copy is as old as this one
		if out.err != nil && !out.err.NameOnly {
			return
		}
		delete(outdated, name)
		if retry.Sleep(u.ctx, began+u.changeTime()-s.now()) != nil {
			return
		}
	}
}

// changeTime returns the least time from one fetch of a changed copy to the next.
func (u *upstream) changeTime() time.Duration { return u.sweepTime(1) / upkeep.ChangesSpeed }
