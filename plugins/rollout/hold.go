package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// holdFor is how long a hold lasts without word from the coordinator.
const holdFor = 10 * time.Second

// A hold is a rollout's exclusive right to change a plugin on this node, or all of them by a
// reload. The member's mu protects the fields that change.
type hold struct {
	rollout     string
	coordinator ownership.Peer
	ctx         context.Context // ends with the hold
	release     context.CancelFunc
	expiry      *time.Timer
	counts      bool // its result belongs in [Member.Results]

	version  version
	reload   Reload   // in place of version; nil until it is staged
	observed []string // the plugins that the reload changes
	staged   bool
	switched bool
	compared compared
}

var errNoHold = errors.New("it has left the rollout, because it has restarted or did not hear from the coordinator")

func (m *Member) begin(from uint64, r *request) (answer, error) {
	reloads := r.Plugin == registry.ConfigRollout
	if m.store == "" && !reloads {
		return answer{}, errors.New("a node needs node.data_dir to keep deployed versions")
	}
	p, managed := m.managed(r.Plugin)
	managed = reloads || managed && p.Module != NoModule // It has nothing to compare or go back to, and catches up afterwards.
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ctx.Err() != nil {
		return answer{}, errClosed
	}
	for name, h := range m.holds {
		if name == r.Plugin || name == registry.ConfigRollout || reloads {
			return answer{}, busy(name, h.coordinator.Name)
		}
	}
	h := &hold{rollout: r.Rollout, coordinator: ownership.Peer{ID: from, Name: r.By}, expiry: time.NewTimer(holdFor), counts: managed && !r.DryRun}
	h.ctx, h.release = context.WithCancel(m.ctx)
	m.holds[r.Plugin] = h
	m.wg.Go(func() { m.expire(r.Plugin, h) })
	return answer{Managed: managed, Scripts: true, Running: p.Version, Counts: p.Counts, Recheck: Recheck{Counted: p.Filter},
		Wanted: map[string]wanted{r.Plugin: m.kept[r.Plugin].Wanted}}, nil
}

func busy(plugin, coordinator string) error {
	if plugin == registry.ConfigRollout {
		return fmt.Errorf("%s already reloads the cluster: wait for its end, or undo it with edgecache reload --cluster --undo", coordinator)
	}
	return fmt.Errorf("%s already runs a rollout of %s: wait for its end, or undo it with edgecache plugin rollback %[2]s", coordinator, plugin)
}

// expire ends a hold whose coordinator has fallen silent.
func (m *Member) expire(name string, h *hold) {
	defer h.expiry.Stop()
	select {
	case <-h.ctx.Done():
		return
	case <-h.expiry.C:
	}
	defer m.log.Warn("plugins: the coordinator of a rollout did not answer, so this node has left it", "plugin", name, "coordinator", h.coordinator.Name)
	result := registry.RolloutUndone
	if m.confirmedElsewhere(name, h.rollout) {
		result = registry.RolloutDone
	}
	if _, err := m.end(&request{Plugin: name, Rollout: h.rollout, Result: result}); err != nil {
		m.log.Error("plugins: a rollout has not ended properly", "plugin", name, "err", err)
	}
}

// confirmedElsewhere reports whether the coordinator has confirmed a rollout to another member.
func (m *Member) confirmedElsewhere(name, rollout string) bool {
	if name == registry.ConfigRollout {
		return m.peerHasReloaded(rollout)
	}
	m.askWanted(m.peers())
	return m.allWanted()[name].Rollout == rollout
}

// held returns the hold of a request, and prolongs it.
func (m *Member) held(r *request) (*hold, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.holds[r.Plugin]
	if h == nil || h.rollout != r.Rollout {
		return nil, errNoHold
	}
	h.expiry.Reset(holdFor)
	return h, nil
}

func (m *Member) stage(r *request) (Staged, error) {
	h, err := m.held(r)
	if err != nil {
		return Staged{}, err
	}
	if r.Plugin == registry.ConfigRollout {
		return m.stageReload(h, r.Reload)
	}
	m.mu.Lock()
	h.version = r.Version
	m.mu.Unlock()
	if err := m.fetch(h.ctx, r.Version, h.coordinator.ID); err != nil {
		return Staged{}, err
	}
	staged, err := m.host.Stage(h.ctx, r.Plugin, m.store.module(r.Version), r.Try)
	m.mu.Lock()
	defer m.mu.Unlock()
	h.staged = err == nil
	return staged, err
}

func (m *Member) switchTo(r *request) error {
	m.changing.Lock()
	defer m.changing.Unlock()
	h, err := m.held(r)
	if err != nil {
		return err
	}
	m.mu.Lock()
	v, reload, staged := h.version, h.reload, h.staged
	if staged && reload == nil {
		m.unconfirmed[r.Plugin] = v
	}
	m.mu.Unlock()
	defer m.review()
	compare := m.host.Comparison()
	switch {
	case !staged:
		err = errors.New("no version is staged")
	case reload != nil:
		err = reload.Switch()
	default:
		err = m.host.Run(r.Plugin, m.store.module(v))
	}
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	h.switched = true
	if r.Compare {
		m.compareLocked(h, compare, r.MaxLoss)
	}
	return nil
}

// renew prolongs a hold. It returns the counts and the last failure of the new version, if that runs.
func (m *Member) renew(r *request) (answer, error) {
	h, err := m.held(r)
	if err != nil {
		return answer{}, err
	}
	m.mu.Lock()
	v, reload, switched := h.version, h.reload, h.switched
	m.mu.Unlock()
	if !switched {
		return answer{}, nil
	}
	if reload != nil {
		observed, err := reload.Observe()
		return answer{Observed: observed}, err
	}
	p, ok := m.managed(r.Plugin)
	if !ok || p.Module != m.store.module(v) {
		return answer{}, errors.New("a reload has taken the plugin out of the rollout")
	}
	return answer{Counts: p.Counts, Failure: p.Failure}, nil
}

// end gives a hold back, and returns once the plugin runs a confirmed version.
func (m *Member) end(r *request) (kept []string, err error) {
	if r.Plugin == registry.ConfigRollout {
		return m.endReload(r)
	}
	err = m.learn(r.Plugin, r.Wanted)
	m.giveBack(r)
	if m.ctx.Err() != nil {
		return nil, err
	}
	err = errors.Join(err, m.restore(r.Plugin))
	m.prune()
	return nil, err
}

// giveBack ends the hold of a request, if it still has one, and counts the result.
func (m *Member) giveBack(r *request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.holds[r.Plugin]
	if h == nil || h.rollout != r.Rollout {
		return
	}
	h.release()
	delete(m.holds, r.Plugin)
	if h.counts && slices.Contains(countedStates, r.Result) {
		m.results[Result{r.Plugin, r.Result}]++
	}
}
