package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/watchdog"
	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// A run is a rollout as its coordinator sees it.
type run struct {
	member *Member
	asked  registry.RolloutRequest
	limit  loss.Limit
	began  time.Time
	files  *files // nil: a rollback, or the rollout has ended
	tried  *run   // the dry run whose trials count; nil: none
	parts  []*part
	over   chan struct{}

	ctx   context.Context // its cause is why the rollout fails
	abort context.CancelCauseFunc

	// The first step sets these, and they do not change afterwards.
	base    wanted // the newest that a member knows
	version version

	reload ReloadRequest // in place of these

	mu     sync.Mutex       // protects the fields below, and the reports of parts
	report registry.Rollout // without Nodes; ID never changes
}

// A part is a member in a run.
type part struct {
	ownership.Peer
	judging sync.Mutex // held while the member makes a recheck
	holds   bool       // it may have granted the hold
	watches []*watch   // one for a deploy, and for a reload one for each plugin that changes; the run's mu protects the list
	since   time.Time  // of its switch
	doubts  time.Time  // since when it has seen a loss that is not certain yet; zero: it has none; the run's mu protects it
	report  registry.RolloutNode
}

func (r *run) reloads() bool { return r.asked.Plugin == registry.ConfigRollout }

func (r *run) snapshot() registry.Rollout {
	r.mu.Lock()
	defer r.mu.Unlock()
	report := r.report
	for _, p := range r.parts {
		report.Nodes = append(report.Nodes, p.report)
	}
	return report
}

func (r *run) running() bool {
	report := r.snapshot()
	return !report.Ended()
}

// triedFor reports whether r, which has ended or is nil, is the dry run that next names.
func (r *run) triedFor(next *run) bool {
	return r != nil && r.report.ID == next.asked.After && r.report.State == registry.RolloutTried && r.version == next.version && time.Since(r.began) <= keptFor
}

func (r *run) update(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
}

// in returns the members in a state.
func (r *run) in(state string) []*part {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(r.parts), func(p *part) bool { return p.report.State != state })
}

func (r *run) holders() []*part {
	return slices.DeleteFunc(slices.Clone(r.parts), func(p *part) bool { return !p.holds })
}

func (r *run) call(ctx context.Context, p *part, limit time.Duration, q request) (answer, error) {
	q.Plugin, q.Rollout = r.asked.Plugin, r.report.ID
	return r.member.call(ctx, p.ID, limit, q)
}

// await is call for a step that waits for the member's compiler, which may also be working for a
// reload. The renewals of the hold say whether the member compiles.
func (r *run) await(ctx context.Context, p *part, limit time.Duration, q request) (answer, error) {
	limited, stop := watchdog.WithTimeout(ctx, limit, func(context.Context) (compiles bool) {
		r.update(func() { compiles = p.report.Compiling != "" })
		return compiles
	})
	defer stop()
	q.Plugin, q.Rollout = r.asked.Plugin, r.report.ID
	a, err := r.member.ask(limited, p.ID, q)
	if err != nil && !isRefusal(err) && errors.Is(context.Cause(limited), context.DeadlineExceeded) {
		err = fmt.Errorf("no answer within %s", limit)
	}
	return a, err
}

// fail makes the rollout fail because of a member, unless it has failed before.
func (r *run) fail(p *part, err error) {
	r.update(func() {
		if r.ctx.Err() == nil {
			p.report.Error = err.Error()
			r.abort(fmt.Errorf("%s: %w", p.Name, err))
		}
	})
}

// coordinate takes the rollout to its end.
func (r *run) coordinate() {
	defer close(r.over)
	defer r.abort(nil)
	err := r.begin()
	unpin := r.member.pin(r.version)
	if err == nil {
		err = r.underHolds()
	}
	unpin()
	if r.member.ctx.Err() != nil && err != nil {
		err = fmt.Errorf("%s: %w", r.member.options.Node, errClosed)
	}
	r.finish(err)
}

// underHolds does the steps between begin and end.
func (r *run) underHolds() error {
	if r.files != nil {
		if err := r.member.put(r.files); err != nil {
			return err
		}
	}
	renewing, stop := context.WithCancel(r.ctx)
	var renewals sync.WaitGroup
	defer renewals.Wait()
	defer stop()
	for _, p := range r.holders() {
		renewals.Go(func() { r.keepHold(renewing, p) })
	}
	if err := r.stage(); err != nil || r.asked.DryRun {
		return err
	}
	return r.switchAll()
}

// begin takes the holds, and chooses the version of a rollback.
func (r *run) begin() error {
	each(r.parts, func(_ int, p *part) {
		// Not r.ctx: the refusal of one member would make the others seem to be away.
		a, err := r.call(r.member.ctx, p, briefLimit, request{Step: stepBegin, By: r.member.options.Node, DryRun: r.asked.DryRun})
		p.holds = err == nil
		if isRefusal(err) {
			r.fail(p, err)
		}
		r.update(func() {
			if !r.reloads() {
				p.watch(Observed{Plugin: r.asked.Plugin, Filter: a.Recheck.Counted, Counts: a.Counts})
			}
			if w := a.Wanted[r.asked.Plugin]; w.valid() && w.after(r.base) {
				r.base = w
			}
			switch p.report.Running = a.Running; {
			case isRefusal(err):
				p.report.State, p.report.Error = registry.NodeRefused, err.Error()
			case err != nil:
				p.report.State = registry.NodeAway
			case !a.Managed:
				p.report.State = registry.NodeUnmanaged
			}
		})
	})
	switch there := len(r.holders()); {
	case r.ctx.Err() != nil:
		return context.Cause(r.ctx)
	case 2*there <= len(r.parts):
		return fmt.Errorf("%d of %d members answer, and a rollout needs a majority: edgecache forget removes a member that is gone for good", there, len(r.parts))
	case len(r.in(registry.NodeWaiting)) == 0:
		return fmt.Errorf("no member has a plugin %q with managed: true in its configuration: the name of the registry or filter there expected, not that of the module", r.asked.Plugin)
	case r.tried != nil && r.tried.base.Rollout != r.base.Rollout:
		return errors.New("another rollout has changed the plugin since the trial: try the version again")
	case r.files != nil, r.reloads():
	case r.asked.ToFile && r.base.Version == fileVersion:
		return errors.New("no version is deployed: the members run the modules of their files")
	case r.asked.ToFile:
	case len(r.base.Earlier) > 0:
		r.version = r.base.Earlier[0]
	case r.base.Version == fileVersion:
		return errors.New("there is no earlier version: the members run the modules of their files")
	default:
		return errors.New("there is no earlier version; --to-file returns to the modules of the members' files")
	}
	return nil
}

// stage stages the version on all members. It waits for all, so that the report has every refusal.
func (r *run) stage() error {
	parts := r.in(registry.NodeWaiting)
	errs := make([]error, len(parts))
	each(parts, func(i int, p *part) {
		trial := r.tried.trialOf(p)
		try := trial == nil && (r.asked.DryRun || r.files != nil)
		a, err := r.await(r.ctx, p, stageLimit, request{Step: stepStage, Version: r.version, Try: try, Reload: r.reload})
		if r.ctx.Err() != nil {
			return
		}
		r.update(func() {
			p.report.State, p.report.New, p.report.Trial = registry.NodeStaged, a.Staged.Version, cmp.Or(trial, a.Staged.Trial)
			p.report.Running = cmp.Or(a.Staged.Running, p.report.Running)
			p.report.Changes, p.report.Kept = strings.Join(a.Staged.Changes, ", "), strings.Join(a.Staged.Kept, ", ")
			p.report.FileWarnings = a.Staged.Warnings
			p.report.EntryLosses = strings.Join(a.Staged.Losses, "\n")
			p.watch(a.Staged.Observed...)
			if err != nil {
				p.report.State, p.report.Error = registry.NodeRefused, err.Error()
				errs[i] = fmt.Errorf("%s: %w", p.Name, err)
			}
		})
	})
	r.update(func() {
		witnessed := slices.ContainsFunc(parts, (*part).hasSeenRequests)
		for i, p := range parts {
			if p.report.Trial == nil || errs[i] != nil {
				continue
			}
			t := r.judged(*p.report.Trial, p.report.New, witnessed)
			if p.report.Trial = t; t.Refusal != "" && !r.asked.Force {
				errs[i] = fmt.Errorf("%s: %s; if that is meant, use %s", p.Name, t.Refusal, wayPast(t))
			}
		}
	})
	return cmp.Or(context.Cause(r.ctx), cmp.Or(errs...))
}

func (p *part) hasSeenRequests() bool {
	t := p.report.Trial
	return t != nil && (t.Requests > 0 || slices.ContainsFunc(t.Losses, func(l registry.PluginLoss) bool { return !l.Presumed }))
}

const unmeasured = "its release does not measure losses, so it cannot apply --max-loss: upgrade it, or leave that flag out"

// judged returns a member's trial with the refusal that follows from the limit of this rollout.
// The member has applied the default limit. witnessed says that some member has seen requests.
func (r *run) judged(t registry.PluginTrial, version string, witnessed bool) *registry.PluginTrial {
	switch {
	case t.Losses != nil:
		losses := slices.DeleteFunc(slices.Clone(t.Losses), func(l registry.PluginLoss) bool { return l.Presumed && witnessed })
		t.Refusal = cmp.Or(t.Fault, r.limit.Refusal(version, losses))
	case r.limit.IsSet():
		t.Refusal = unmeasured
	}
	return &t
}

// wayPast names the flags that overrule the refusal of a trial.
func wayPast(t *registry.PluginTrial) string {
	if t.Losses != nil && t.Fault == "" {
		return "a higher --max-loss, or --force"
	}
	return "--force"
}

// trialOf returns a member's trial in a dry run, which may be nil. It returns nil if the
// member had none, or runs another version by now.
func (r *run) trialOf(p *part) *registry.PluginTrial {
	if r == nil {
		return nil
	}
	for _, was := range r.parts {
		if was.ID == p.ID && was.report.Running == p.report.Running {
			return was.report.Trial
		}
	}
	return nil
}
