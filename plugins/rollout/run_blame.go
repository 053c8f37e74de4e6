package rollout

import (
	"context"
	"fmt"
	"sync"

	"github.com/edgecache/edgecache/registry"
)

// A Recheck says how the former version of a plugin fares with calls that the new one has failed.
type Recheck struct {
	Alone  bool `json:"alone,omitempty"`  // the former version answers one that the new version still fails
	Shared bool `json:"shared,omitempty"` // the former version fails them all too

	Counted bool   `json:"counted,omitempty"` // the plugin is a filter, and New takes the place of the fields above
	New     uint64 `json:"new,omitempty"`     // how many of all failures so far the former version would not have had
}

// A blame is what a coordinator knows about the failures of the new version on one member.
type blame struct {
	judging sync.Mutex // held while the member makes a recheck; protects the fields below
	excused registry.PluginCounts
	outage  bool // a recheck has found the registry down
	passed  bool // failures were excused although both versions answered in the recheck
}

// judgeLocked makes the rollout fail if failures have risen on a member, and the new version is
// to blame. The caller holds p.judging.
func (r *run) judgeLocked(ctx context.Context, p *part) {
	var now registry.PluginCounts
	var warning string
	r.update(func() { now, warning = p.counts, p.report.Warning })
	if r.asked.Observe == 0 || !rose(without(now, p.excused), p.usual) {
		return
	}
	a, err := r.await(ctx, p, changeLimit, request{Step: stepRecheck})
	if ctx.Err() != nil {
		return
	}
	r.update(func() { p.report.Outage = a.Recheck.Shared })
	if err != nil || !p.excuse(now, a.Recheck) {
		r.fail(p, fmt.Errorf("failures rose: %s", warning))
	} else if a.Recheck.Counted {
		r.update(func() {
			if p.shared = p.excused; !failsMore(without(p.counts, p.shared), p.usual) {
				p.report.Warning = ""
			}
		})
	}
}

// excuse reports whether a recheck puts the failures so far down to the registry, or to requests.
// If both versions answer by now, a short outage may have passed. That holds only once, or a version
// that fails some of its calls would stay.
func (p *part) excuse(now registry.PluginCounts, found Recheck) bool {
	switch {
	case found.Counted:
		p.excused.Own = now.Own - min(now.Own, found.New)
	case found.Alone:
		return false
	case found.Shared:
		p.outage, p.excused.Own = true, now.Own
	case p.passed && !p.outage:
		return false
	default:
		p.passed = true
	}
	p.excused.Failed = now.Failed - now.Own + p.excused.Own
	return !rose(without(now, p.excused), p.usual)
}

// noteOutage reports for a member that fails more than before whether its registry is to blame.
// Failures that were too few to be judged have had no recheck yet.
func (r *run) noteOutage(p *part) {
	suspect, outage := false, false
	r.update(func() { suspect, outage = p.report.Warning != "" && p.counts.Own < p.counts.Failed, p.report.Outage })
	if suspect && !outage && r.ctx.Err() == nil {
		a, err := r.await(r.ctx, p, changeLimit, request{Step: stepRecheck})
		outage = err == nil && a.Recheck.Shared
	}
	r.update(func() { p.report.Outage = suspect && outage })
}

// without returns counts as if some failed calls had not been made.
func without(all, failed registry.PluginCounts) registry.PluginCounts {
	minus := func(a, b uint64) uint64 { return a - min(a, b) }
	return registry.PluginCounts{Calls: minus(all.Calls, failed.Failed), Failed: minus(all.Failed, failed.Failed), Own: minus(all.Own, failed.Own)}
}

// recheck answers the step of a coordinator that has seen failures rise on this member.
func (m *Member) recheck(r *request) (Recheck, error) {
	h, err := m.held(r)
	if err != nil {
		return Recheck{}, err
	}
	m.mu.Lock()
	former := m.kept[r.Plugin].Runs
	m.mu.Unlock()
	return m.host.Recheck(h.ctx, r.Plugin, m.store.module(former))
}
