package rollout

import (
	"cmp"
	"context"
	"fmt"

	"github.com/edgecache/edgecache/registry"
)

// A Recheck says how the former version of a plugin fares with calls that the new one has failed.
type Recheck struct {
	Alone  bool `json:"alone,omitempty"`  // the former version answers one that the new version still fails
	Shared bool `json:"shared,omitempty"` // the former version fails them all too

	Counted bool   `json:"counted,omitempty"` // the plugin is a filter, and New takes the place of the fields above
	New     uint64 `json:"new,omitempty"`     // how many of all failures so far the former version would not have had
}

// Observed says how the running version of a plugin fares on a member.
type Observed struct {
	Plugin  string                `json:"plugin"`
	Filter  bool                  `json:"filter,omitempty"`
	Counts  registry.PluginCounts `json:"counts,omitzero"`
	Failure string                `json:"failure,omitempty"` // its last one, for people
}

// A watch is what a coordinator knows about the failures of one plugin's new version on one member.
type watch struct {
	plugin string
	before registry.PluginCounts // of the version that ran at the beginning
	usual  registry.PluginCounts // the part of before that excuses failures; for a filter, only a recheck does

	// The run's mu protects these.
	counts  registry.PluginCounts // of the new version
	shared  registry.PluginCounts // failures of a filter that the former version has too
	warning string                // says that it fails more than before
	down    bool                  // the last recheck has found the registry down

	// The part's judging protects these.
	excused registry.PluginCounts
	outage  bool // some recheck has found the registry down
	passed  bool // failures were excused although both versions answered in the recheck
}

// watch makes the rollout observe plugins on a member. The caller holds the run's mu.
func (p *part) watch(running ...Observed) {
	for _, o := range running {
		w := &watch{plugin: o.Plugin, before: o.Counts}
		if !o.Filter {
			w.usual = o.Counts
		}
		p.watches = append(p.watches, w)
	}
}

// note takes the counts of the new version.
func (w *watch) note(now Observed) {
	if w.counts, w.warning = now.Counts, ""; !failsMore(without(w.counts, w.shared), w.usual) {
		return
	}
	w.warning = fmt.Sprintf("%d of %d calls of the new version have failed, and %d of %d before", w.counts.Failed, callsOf(w.counts), w.before.Failed, callsOf(w.before))
	if now.Failure != "" {
		w.warning += "; the last: " + now.Failure
	}
	w.warning += "; see edgecache plugin failures " + w.plugin + " on that node"
}

// callsOf includes the calls that fail before the module counts them.
func callsOf(c registry.PluginCounts) uint64 { return max(c.Calls, c.Failed) }

// sumUp brings the watches into the report. The caller holds the run's mu.
func (p *part) sumUp() {
	n := &p.report
	n.Calls, n.Failed, n.Warning, n.Outage = 0, 0, "", false
	for _, w := range p.watches {
		n.Calls, n.Failed = n.Calls+callsOf(w.counts), n.Failed+w.counts.Failed
		n.Warning, n.Outage = cmp.Or(n.Warning, w.warning), n.Outage || w.down
	}
}

func (r *run) watchesOf(p *part) []*watch {
	r.mu.Lock()
	defer r.mu.Unlock()
	return p.watches
}

// judgeLocked makes the rollout fail if failures have risen on a member, and a new version is
// to blame. The caller holds p.judging.
func (r *run) judgeLocked(ctx context.Context, p *part) {
	for i, w := range r.watchesOf(p) {
		var now registry.PluginCounts
		var warning string
		r.update(func() { now, warning = w.counts, w.warning })
		if r.asked.Observe == 0 || !rose(without(now, w.excused), w.usual) {
			continue
		}
		a, err := r.await(ctx, p, changeLimit, request{Step: stepRecheck, Observed: i})
		if ctx.Err() != nil {
			return
		}
		excused := err == nil && w.excuse(now, a.Recheck)
		r.update(func() {
			if w.down = a.Recheck.Shared; excused && a.Recheck.Counted {
				if w.shared = w.excused; !failsMore(without(w.counts, w.shared), w.usual) {
					w.warning = ""
				}
			}
			p.sumUp()
		})
		if !excused {
			r.fail(p, fmt.Errorf("failures rose: %s", warning))
		}
	}
}

// excuse reports whether a recheck puts the failures so far down to the registry, or to requests.
// If both versions answer by now, a short outage may have passed. That holds only once, or a version
// that fails some of its calls would stay.
func (w *watch) excuse(now registry.PluginCounts, found Recheck) bool {
	switch {
	case found.Counted:
		w.excused.Own = now.Own - min(now.Own, found.New)
	case found.Alone:
		return false
	case found.Shared:
		w.outage, w.excused.Own = true, now.Own
	case w.passed && !w.outage:
		return false
	default:
		w.passed = true
	}
	w.excused.Failed = now.Failed - now.Own + w.excused.Own
	return !rose(without(now, w.excused), w.usual)
}

// noteOutage reports for a member that fails more than before whether its registry is to blame.
// Failures that were too few to be judged have had no recheck yet.
func (r *run) noteOutage(p *part) {
	for i, w := range r.watchesOf(p) {
		suspect, down := false, false
		r.update(func() { suspect, down = w.warning != "" && w.counts.Own < w.counts.Failed, w.down })
		if suspect && !down && r.ctx.Err() == nil {
			a, err := r.await(r.ctx, p, changeLimit, request{Step: stepRecheck, Observed: i})
			down = err == nil && a.Recheck.Shared
		}
		r.update(func() {
			w.down = suspect && down
			p.sumUp()
		})
	}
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
	former, reload := m.kept[r.Plugin].Runs, h.reload
	m.mu.Unlock()
	if reload != nil {
		return reload.Recheck(h.ctx, r.Observed)
	}
	return m.host.Recheck(h.ctx, r.Plugin, m.store.module(former))
}
