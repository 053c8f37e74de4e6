package adapter

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// mostRechecked is how many services a recheck asks for. It passes the registry's breaker,
// which either an outage or a bad version has opened.
const mostRechecked = 3

// Recheck repeats calls that the running adapter has lately failed, with the former version
// that some options stand for. alone reports that the former version answers a call which the
// running one still fails. shared reports that the former version fails them all too.
func (s *Set) Recheck(ctx context.Context, o Options, m *guest.Module) (alone, shared bool, err error) {
	running := s.running()[o.Name]
	if running == nil {
		return false, false, registry.ErrNotFound
	}
	former, err := s.scratch(o, m)
	if err != nil {
		return false, false, err
	}
	defer former.current.Load().close()
	present, err := s.scratch(running.options, running.current.Load().Module)
	if err != nil {
		return false, false, err
	}
	defer present.current.Load().close()
	calls := running.failedCalls(former)
	formerFails, failsAlone := make([]bool, len(calls)), make([]bool, len(calls))
	var all sync.WaitGroup
	for i, call := range calls {
		fails := func(a *Adapter) bool {
			ctx, cancel := context.WithTimeout(ctx, guest.TrialTime)
			defer cancel()
			err := call(ctx, a)
			return err != nil && !errors.Is(err, registry.ErrNotFound) && !isUnsupported(err)
		}
		all.Go(func() {
			// The former version answers before and after, or an outage may just have begun.
			if formerFails[i] = fails(former); !formerFails[i] && fails(present) {
				formerFails[i] = fails(former)
				failsAlone[i] = !formerFails[i]
			}
		})
	}
	all.Wait()
	return slices.Contains(failsAlone, true), len(calls) > 0 && !slices.Contains(formerFails, false), ctx.Err()
}

// failedCalls returns the calls in which the running module has failed last, as far as the
// former version has them too.
func (a *Adapter) failedCalls(former *Adapter) (calls []func(context.Context, *Adapter) error) {
	status := a.Status()
	var names []string
	for _, f := range status.RecentFailures {
		if f.SHA256 == status.SHA256 && !slices.Contains(names, f.Service) {
			names = append(names, f.Service)
		}
	}
	for _, name := range names[:min(len(names), mostRechecked)] {
		if name != "" {
			calls = append(calls, func(ctx context.Context, a *Adapter) error {
				_, err := a.Lookup(ctx, name, nil)
				return err
			})
			continue
		}
		if a.Can().List && former.Can().List {
			calls = append(calls, func(ctx context.Context, a *Adapter) error {
				_, err := a.List(ctx)
				return err
			})
		}
		if a.Can().Watch && former.Can().Watch && !a.DeclinesWatch() {
			calls = append(calls, func(ctx context.Context, a *Adapter) error {
				_, err := a.firstSync(ctx)
				return err
			})
		}
	}
	return calls
}
