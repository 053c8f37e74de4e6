package rollout

import (
	"context"
	"crypto/rand"
	"errors"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// A ReloadRequest asks a member to stage its configuration.
type ReloadRequest struct {
	ID     string `json:"id"`
	Key    string `json:"key"`            // for the hashes of the configurations; no report has it, so no reader can test a guess of a secret
	Undo   string `json:"undo,omitempty"` // the id of a confirmed reload, whose former configuration is staged in place of the file
	DryRun bool   `json:"dry_run,omitempty"`
	Force  bool   `json:"force,omitempty"`
}

// A Reload is a configuration that a node has staged. Whatever its methods and [Host.StageReload]
// return goes to other members, so not even an error may quote a setting.
type Reload interface {
	// Switch makes the configuration take effect. After an error nothing has changed.
	Switch() error
	// Observe returns the plugins of [Staged.Observed] as they run now. It must not wait for the other methods.
	Observe() ([]Observed, error)
	// Recheck repeats the failed calls of one of these plugins with its former module and settings.
	Recheck(ctx context.Context, observed int) (Recheck, error)
	// End takes the final state of the rollout. Unless that is done, a node that has switched
	// goes back. Switched or not, it returns what it keeps of the new configuration.
	End(result string) (kept []string, err error)
}

func (m *Member) reloadRequest(id string, q registry.RolloutRequest) (ReloadRequest, error) {
	r := ReloadRequest{ID: id, Key: rand.Text(), DryRun: q.DryRun, Force: q.Force}
	if !q.Undo {
		return r, nil
	}
	if r.Undo = m.lastReload(); r.Undo == "" {
		return r, errors.New("this node has taken part in no reload of the cluster since its start: put the former files back, and reload")
	}
	return r, nil
}

func (m *Member) lastReload() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.reloaded
}

func (m *Member) peerHasReloaded(id string) bool {
	var found atomic.Bool
	each(m.peers(), func(_ int, p ownership.Peer) {
		if a, _ := m.call(m.ctx, p.ID, briefLimit, request{Step: stepWanted}); a.Reloaded == id { // a silent peer has confirmed nothing
			found.Store(true)
		}
	})
	return found.Load()
}

func (m *Member) stageReload(h *hold, r ReloadRequest) (Staged, error) {
	reload, staged, err := m.host.StageReload(h.ctx, r)
	m.mu.Lock()
	defer m.mu.Unlock()
	h.reload, h.staged = reload, err == nil
	for _, o := range staged.Observed {
		h.observed = append(h.observed, o.Plugin)
	}
	return staged, err
}

// endReload keeps the hold until the node has gone back, so that no other rollout begins meanwhile.
func (m *Member) endReload(r *request) (kept []string, err error) {
	m.changing.Lock()
	defer m.changing.Unlock()
	defer m.giveBack(r)
	m.mu.Lock()
	h := m.holds[r.Plugin]
	if h == nil || h.rollout != r.Rollout {
		m.mu.Unlock()
		return nil, errNoHold
	}
	if r.Result == registry.RolloutDone {
		m.reloaded = r.Rollout
	}
	reload := h.reload
	m.mu.Unlock()
	if h.release(); reload == nil || m.ctx.Err() != nil { // the release ends a recheck, for which End would wait
		return nil, nil
	}
	return reload.End(r.Result)
}
