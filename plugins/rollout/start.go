package rollout

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/registry"
)

// members returns all members by name, this one included.
func (m *Member) members() []ownership.Peer {
	list := append(m.peers(), ownership.Peer{ID: self, Name: m.options.Node, Connected: true})
	slices.SortStableFunc(list, func(a, b ownership.Peer) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// Start begins a rollout, which goes on without the caller. A rollback while another
// rollout runs undoes that one instead, and returns its report when it has ended.
func (m *Member) Start(ctx context.Context, q registry.RolloutRequest) (registry.Rollout, error) {
	if err := m.checkOwn(q.Plugin); err != nil {
		return registry.Rollout{}, err
	}
	if report, err := m.undoRunning(ctx, q); report != nil || err != nil {
		return *cmp.Or(report, &registry.Rollout{}), err
	}
	r, err := m.newRun(q)
	if err != nil {
		return registry.Rollout{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	last := m.runs[q.Plugin]
	switch {
	case m.ctx.Err() != nil:
		return registry.Rollout{}, errClosed
	case last != nil && last.running():
		return registry.Rollout{}, busy(q.Plugin, m.options.Node)
	case q.After != "" && !last.triedFor(r):
		return registry.Rollout{}, fmt.Errorf("after: %.40q is not the last dry run of this version on this node, or is too old: try the version again", q.After)
	case q.After != "":
		r.tried = last
	}
	m.runs[q.Plugin] = r
	r.ctx, r.abort = context.WithCancelCause(m.ctx)
	m.wg.Go(r.coordinate)
	return r.snapshot(), nil
}

func (m *Member) newRun(q registry.RolloutRequest) (*run, error) {
	if m.cluster != nil && len(m.peers()) == 0 && !m.cluster.Synced() { // it would be its own majority, and the others would follow without a trial
		return nil, errors.New("this node has not joined its cluster yet: ask a member")
	}
	r := &run{member: m, asked: q, began: time.Now(), over: make(chan struct{})}
	r.report = registry.Rollout{ID: r.began.UTC().Format("20060102T150405-") + rand.Text()[:8], Plugin: q.Plugin, Coordinator: m.options.Node, State: registry.RolloutStaging}
	if r.reloads() {
		var err error
		if r.reload, err = m.reloadRequest(r.report.ID, q); err != nil {
			return nil, err
		}
	}
	if q.MaxLoss != "" {
		var err error
		if r.limit, err = loss.Parse(q.MaxLoss); err != nil {
			return nil, fmt.Errorf("max_loss: %w", err)
		}
	}
	if q.SHA256 != "" {
		if len(q.Manifest) > artifact.MaxManifest || len(q.Signature) > artifact.MaxSignature {
			return nil, fmt.Errorf("a manifest has at most %d bytes, and a signature %d", artifact.MaxManifest, artifact.MaxSignature)
		}
		module, err := m.uploads.whole(q.SHA256)
		if err != nil {
			return nil, err
		}
		r.files = &files{module, q.Manifest, q.Signature}
		r.version = r.files.version()
	}
	for _, p := range m.members() {
		r.parts = append(r.parts, &part{Peer: p, report: registry.RolloutNode{Name: p.Name, State: registry.NodeWaiting}})
	}
	return r, nil
}

// undoRunning undoes the rollout that holds a plugin, if q is a rollback. It returns nil
// if there is none.
func (m *Member) undoRunning(ctx context.Context, q registry.RolloutRequest) (*registry.Rollout, error) {
	m.mu.Lock()
	h := m.holds[q.Plugin]
	m.mu.Unlock()
	undoes := q.Undo || q.Plugin != registry.ConfigRollout && q.SHA256 == "" && !q.ToFile
	if h == nil || q.DryRun || !undoes {
		return nil, nil
	}
	a, err := m.call(ctx, h.coordinator.ID, changeLimit, request{Step: stepCancel, Plugin: q.Plugin, Rollout: h.rollout, By: m.options.Node})
	if err != nil {
		return nil, fmt.Errorf("%s coordinates a rollout of %s: %w; without a coordinator, a rollout is undone after %s", h.coordinator.Name, q.Plugin, err, holdFor)
	}
	return a.Rollout, nil
}

// cancel undoes a rollout that this node coordinates, and waits for its end.
func (m *Member) cancel(ctx context.Context, q *request) (*registry.Rollout, error) {
	m.mu.Lock()
	r := m.runs[q.Plugin]
	m.mu.Unlock()
	if r == nil || r.report.ID != q.Rollout {
		return nil, errNoHold
	}
	r.abort(fmt.Errorf("%s of %s", registry.RollbackAsked, q.By))
	select {
	case <-r.over:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	report := r.snapshot()
	if report.State == registry.RolloutDone {
		return nil, errors.New("it has just been confirmed, so ask for the rollback again")
	}
	return &report, nil
}

// Report returns the last rollout of a plugin that this node has coordinated since its start.
func (m *Member) Report(plugin string) (registry.Rollout, bool) {
	m.mu.Lock()
	r := m.runs[plugin]
	m.mu.Unlock()
	if r == nil {
		return registry.Rollout{}, false
	}
	report := r.snapshot()
	if m.options.Explain != nil {
		m.options.Explain(&report)
	}
	return report, true
}
