package rollout

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/internal/model/loss"
)

// A Comparison compares the answers of what has just taken over with those of the former version, until
// ctx ends or it has no more to tell. It tells a finding after each round.
type Comparison func(ctx context.Context, limit loss.Limit, tell func(Finding))

// A Finding says how the answers of a member that has switched compare with those of the former version.
type Finding struct {
	Loses   string        `json:"loses,omitempty"`   // describes a loss above the limit that is certain
	Doubted time.Duration `json:"doubted,omitempty"` // for how long one has shown that is not; 0: there is none
}

// since returns when the doubt began, or the zero time. asked is when the member was asked.
func (f Finding) since(asked time.Time) time.Time {
	if f.Doubted == 0 {
		return time.Time{}
	}
	return asked.Add(-f.Doubted)
}

// compared is a member's last finding.
type compared struct {
	loses  string
	doubts time.Time // see [part.doubts]
}

// comparesAnswers reports whether a loss after a switch undoes the rollout. The operator has accepted all
// losses with --force, and a way back has no better version to return to.
func (r *run) comparesAnswers() bool {
	goesBack := r.asked.Undo || r.files == nil && !r.reloads()
	return r.asked.Observe > 0 && !r.asked.Force && !goesBack
}

// compareLocked runs a comparison for as long as a hold lasts. Until its first round has ended, all is in doubt.
func (m *Member) compareLocked(h *hold, compare Comparison, maxLoss string) {
	if m.ctx.Err() != nil {
		return
	}
	limit, _ := loss.Parse(maxLoss) // the coordinator has checked it, and "" gives the default
	h.compared.doubts = time.Now()
	note := func(f Finding) {
		m.mu.Lock()
		defer m.mu.Unlock()
		if h.compared.loses == "" {
			h.compared = compared{f.Loses, f.since(time.Now())}
		}
	}
	m.wg.Go(func() {
		compare(h.ctx, limit, note)
		note(Finding{})
	})
}

// finding returns the last one under the hold of a request.
func (m *Member) finding(r *request) (f Finding) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.holds[r.Plugin]
	if h == nil || h.rollout != r.Rollout {
		return f
	}
	f.Loses = h.compared.loses
	if !h.compared.doubts.IsZero() {
		f.Doubted = max(time.Since(h.compared.doubts), 1)
	}
	return f
}
