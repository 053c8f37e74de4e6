package rollout

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

const (
	renewEvery = time.Second
	lostAfter  = 5 * time.Second  // a member that is silent for so long ends the rollout; less than holdFor
	laterShare = 10               // members after the first are observed for this part of its time
	pendingFor = 20 * time.Second // how much longer slow calls may take to show whether they fail
	doubtFor   = 90 * time.Second // and a loss to become certain: three fetches at the default TTL
	doubtPause = 200 * time.Millisecond
)

// switchAll switches the members one by one. Those go first on which failures show soonest:
// one whose trial has refused the version, or else the busiest. A member on which no plugin
// changes comes last, and needs no pause.
func (r *run) switchAll() error {
	parts := r.in(registry.NodeStaged)
	slices.SortStableFunc(parts, func(a, b *part) int {
		return cmp.Or(cmp.Compare(b.objections(), a.objections()), cmp.Compare(len(b.watches), len(a.watches)), cmp.Compare(b.formerCalls(), a.formerCalls()))
	})
	r.update(func() { r.report.State = registry.RolloutSwitching })
	observe := r.asked.Observe
	for _, p := range parts {
		if r.ctx.Err() != nil {
			break
		}
		_, err := r.await(r.ctx, p, changeLimit, request{Step: stepSwitch, Compare: r.comparesAnswers(), MaxLoss: r.asked.MaxLoss})
		if !isRefusal(err) { // without an answer, it may have switched
			r.update(func() { p.report.State = registry.NodeSwitched })
		}
		if err != nil {
			r.fail(p, err)
		}
		if p.since = time.Now(); len(p.watches) == 0 {
			observe = 0
		}
		r.observe(observe)
		observe = r.asked.Observe / laterShare
	}
	each(parts, func(_ int, p *part) { r.noteOutage(p) })
	return context.Cause(r.ctx)
}

func (p *part) objections() int {
	if t := p.report.Trial; t != nil && t.Refusal != "" {
		return 1
	}
	return 0
}

func (p *part) formerCalls() (calls uint64) {
	for _, w := range p.watches {
		calls += w.before.Calls
	}
	return calls
}

// observe waits for some time, or until the rollout fails. It goes on waiting while a member
// fails more than before and has not had the time of the first one, has calls pending, or
// has seen a loss within that time which is not certain yet.
func (r *run) observe(pause time.Duration) {
	due := time.Now().Add(pause)
	latest := due.Add(pendingFor)
	for retry.Sleep(r.ctx, pause) == nil {
		each(r.holders(), func(_ int, p *part) { // no failure of the last second may be missed
			r.renew(r.ctx, p)
			p.judging.Lock()
			defer p.judging.Unlock()
			r.judgeLocked(r.ctx, p)
		})
		pause = 0
		r.update(func() {
			for _, p := range r.parts {
				if p.report.Warning != "" {
					pause = max(pause, r.asked.Observe-time.Since(p.since))
				}
				if r.asked.Observe > 0 && slices.ContainsFunc(p.watches, func(w *watch) bool { return w.counts.Pending > 0 }) {
					pause = max(pause, time.Until(latest))
				}
				if !p.doubts.IsZero() && p.doubts.Before(due) {
					pause = max(pause, min(doubtPause, time.Until(due.Add(doubtFor))))
				}
			}
		})
		if pause = min(pause, renewEvery); pause == 0 {
			return
		}
	}
}

// keepHold renews the hold of a member until ctx ends.
func (r *run) keepHold(ctx context.Context, p *part) {
	var judging sync.WaitGroup
	defer judging.Wait()
	for retry.Sleep(ctx, renewEvery) == nil {
		if r.renew(ctx, p); p.judging.TryLock() {
			judging.Go(func() { // a recheck may take longer than a hold lasts
				defer p.judging.Unlock()
				r.judgeLocked(ctx, p)
			})
		}
	}
}

// renew renews the hold of a member, and notes how the new version fares there. It makes the
// rollout fail if the member stays silent.
func (r *run) renew(ctx context.Context, p *part) {
	began := time.Now()
	a, err := r.call(ctx, p, briefLimit, request{Step: stepRenew})
	for err != nil && !isRefusal(err) && time.Since(began) < lostAfter && retry.Sleep(ctx, renewEvery) == nil {
		a, err = r.call(ctx, p, briefLimit, request{Step: stepRenew})
	}
	r.update(func() {
		if p.report.Compiling = ""; a.Compiling.InTime() {
			p.report.Compiling = a.Compiling.Plugin
		}
	})
	switch {
	case ctx.Err() != nil:
	case err != nil:
		r.fail(p, err)
	case a.Finding.Loses != "":
		r.fail(p, errors.New(a.Finding.Loses))
	default:
		if !r.reloads() {
			a.Observed = []Observed{{Counts: a.Counts, Failure: a.Failure}}
		}
		r.update(func() {
			for i := range min(len(p.watches), len(a.Observed)) {
				p.watches[i].note(a.Observed[i])
			}
			p.sumUp()
			p.doubts = a.Finding.since(began)
		})
	}
}

// next returns the wanted version after this rollout. Only a rollback by one step drops
// the present version from the history.
func (r *run) next() wanted {
	w := wanted{Sequence: r.base.Sequence + 1, Rollout: r.report.ID, Version: r.version, Earlier: r.base.Earlier}
	switch {
	case r.files == nil && !r.asked.ToFile:
		w.Earlier = w.Earlier[1:]
	case r.version != r.base.Version:
		w.Earlier = slices.Concat([]version{r.base.Version}, w.Earlier[:min(len(w.Earlier), mostEarlier-1)])
	}
	return w
}

// finish gives the holds back, and confirms the version unless the rollout has failed.
func (r *run) finish(failure error) {
	m, w, state := r.member, r.base, registry.RolloutRefused
	switch {
	case failure == nil && r.asked.DryRun:
		state = registry.RolloutTried
	case failure == nil && r.reloads():
		state = registry.RolloutDone
	case failure == nil:
		w, state = r.next(), registry.RolloutDone
	case len(r.in(registry.NodeSwitched)) > 0:
		state = registry.RolloutUndone
	}
	others := slices.DeleteFunc(slices.Clone(r.parts), func(p *part) bool { return p.ID == self || !p.Connected })
	own := r.parts[slices.IndexFunc(r.parts, func(p *part) bool { return p.ID == self })]
	if state == registry.RolloutDone { // see the package comment
		each(others, func(_ int, p *part) { r.end(p, w, state) })
		r.end(own, w, state)
	} else {
		each(append(others, own), func(_ int, p *part) { r.end(p, w, state) })
	}
	if state == registry.RolloutDone || state == registry.RolloutUndone {
		m.uploads.drop(func(u *upload) bool { return u.sha256 == r.asked.SHA256 })
	}
	r.update(func() {
		for _, p := range r.parts {
			p.report.Compiling = ""
		}
		if r.files, r.tried, r.report.State = nil, nil, state; failure != nil {
			r.report.Error = failure.Error()
		} else if state == registry.RolloutDone {
			r.report.Sequence = w.Sequence
		}
	})
	m.options.Ended(r.snapshot())
}

// end tells a member the wanted version and the result, and takes its hold away.
func (r *run) end(p *part, w wanted, result string) {
	limit := changeLimit
	if r.member.ctx.Err() != nil || !p.holds {
		limit = briefLimit
	}
	a, err := r.call(context.Background(), p, limit, request{Step: stepEnd, Wanted: w, Result: result})
	r.update(func() {
		switch {
		case p.report.State != registry.NodeSwitched:
			p.report.Kept = cmp.Or(strings.Join(a.Kept, ", "), p.report.Kept)
		case isRefusal(err) && r.reloads(): // it cannot go back, and will not try again
			p.report.Error = err.Error()
		case err != nil:
			p.report.State, p.report.Error = registry.NodeLost, cmp.Or(p.report.Error, err.Error())
		case result == registry.RolloutDone:
			p.report.State = registry.NodeConfirmed
		default:
			p.report.State, p.report.Kept = registry.NodeReturned, strings.Join(a.Kept, ", ")
		}
	})
}
