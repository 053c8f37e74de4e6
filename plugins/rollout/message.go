package rollout

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// The steps that members ask of each other, beside those in the package comment.
const (
	stepBegin  = "begin"
	stepStage  = "stage"
	stepSwitch = "switch"
	stepRenew  = "renew"
	stepEnd    = "end"

	stepCancel   = "cancel"   // of a coordinator: undo a rollout
	stepRecheck  = "recheck"  // whether the former version fails too
	stepWanted   = "wanted"   // the wanted versions of all plugins
	stepPiece    = "piece"    // a part of a version's file
	stepVersions = "versions" // what runs
)

// The time limits of calls. For [run.await], they begin anew while the member compiles.
const (
	briefLimit  = 3 * time.Second // the member only reads its memory or a file
	changeLimit = time.Minute     // it starts a compiled module, perhaps after a reload
	stageLimit  = 5 * time.Minute // it fetches and tries a module
)

type request struct {
	Step    string  `json:"step"`
	Plugin  string  `json:"plugin,omitempty"`
	Rollout string  `json:"rollout,omitempty"`
	By      string  `json:"by,omitempty"` // the name of the caller, for begin and cancel
	Version version `json:"version,omitempty"`
	Try     bool    `json:"try,omitempty"`
	Wanted  wanted  `json:"wanted,omitzero"` // the newest that the coordinator knows
	File    int     `json:"file,omitempty"`
	Offset  int64   `json:"offset,omitempty"`

	DryRun   bool          `json:"dry_run,omitempty"`  // of begin
	Result   string        `json:"result,omitempty"`   // of end: the final state of the rollout
	Reload   ReloadRequest `json:"reload,omitzero"`    // of stage
	Observed int           `json:"observed,omitempty"` // of recheck: an index into [Staged.Observed]
	Compare  bool          `json:"compare,omitempty"`  // of switch: the member goes on comparing answers
	MaxLoss  string        `json:"max_loss,omitempty"` // with this limit
}

type answer struct {
	Error    string                   `json:"error,omitempty"`
	Managed  bool                     `json:"managed,omitempty"`
	Scripts  bool                     `json:"scripts,omitempty"` // always set, because a coordinator of 0.9 would otherwise blame the release for a refused script
	Running  string                   `json:"running,omitempty"`
	Counts   registry.PluginCounts    `json:"counts,omitzero"`
	Failure  string                   `json:"failure,omitempty"`
	Staged   Staged                   `json:"staged,omitzero"`
	Recheck  Recheck                  `json:"recheck,omitzero"`
	Wanted   map[string]wanted        `json:"wanted,omitempty"`
	Piece    []byte                   `json:"piece,omitempty"`
	Versions []registry.PluginVersion `json:"versions,omitempty"`
	Rollout  *registry.Rollout        `json:"rollout,omitempty"`

	Compiling *registry.Compilation `json:"compiling,omitempty"` // of renew
	Finding   Finding               `json:"finding,omitzero"`    // likewise

	// These are of a reload.
	Observed []Observed `json:"observed,omitempty"` // of renew, in place of Counts and Failure
	Kept     []string   `json:"kept,omitempty"`     // of end
	Reloaded string     `json:"reloaded,omitempty"` // of wanted: the last one that was confirmed
}

// A refusal is the error of a member that has answered.
type refusal string

func (r refusal) Error() string { return string(r) }

func isRefusal(err error) bool {
	_, ok := errors.AsType[refusal](err)
	return ok
}

// self is the id by which a member calls itself. No node has it.
const self = 0

// call asks a member for a step, within a time limit.
func (m *Member) call(ctx context.Context, to uint64, limit time.Duration, r request) (answer, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return m.ask(ctx, to, r)
}

// ask asks a member for a step, until ctx ends.
func (m *Member) ask(ctx context.Context, to uint64, r request) (a answer, err error) {
	if to == self {
		a = m.answer(ctx, self, &r)
	} else {
		text, _ := json.Marshal(r) // its types cannot fail
		if text, err = m.cluster.Call(ctx, to, text); err != nil {
			return a, err
		}
		if err := json.Unmarshal(text, &a); err != nil {
			return a, fmt.Errorf("its answer: %w", err)
		}
	}
	if a.Error != "" {
		return a, refusal(a.Error)
	}
	return a, nil
}

// Serve answers the call of another member.
func (m *Member) Serve(_ context.Context, from uint64, text []byte) []byte {
	var r request
	a := answer{Error: errClosed.Error()}
	if err := json.Unmarshal(text, &r); err != nil {
		a.Error = "the request: " + err.Error()
	} else if m.enter() {
		defer m.wg.Done()
		a = m.answer(m.ctx, from, &r)
	}
	text, _ = json.Marshal(a) // its types cannot fail
	return text
}

func (m *Member) answer(ctx context.Context, from uint64, r *request) answer {
	a, err := m.step(ctx, from, r)
	if err != nil {
		a.Error = outbound.Redact(err.Error())
	}
	return a
}

func (m *Member) step(ctx context.Context, from uint64, r *request) (a answer, err error) {
	if !r.Version.valid() || !r.Wanted.valid() {
		return a, errNoVersion
	}
	switch r.Step {
	case stepBegin:
		return m.begin(from, r)
	case stepStage:
		a.Staged, err = m.stage(r)
	case stepSwitch:
		err = m.switchTo(r)
	case stepRenew:
		a, err = m.renew(r)
		a.Compiling, a.Finding = m.options.Compiling(), m.finding(r)
	case stepRecheck:
		a.Recheck, err = m.recheck(r)
	case stepEnd:
		a.Kept, err = m.end(r)
	case stepCancel:
		a.Rollout, err = m.cancel(ctx, r)
	case stepWanted:
		a.Wanted, a.Reloaded = m.allWanted(), m.lastReload()
	case stepPiece:
		a.Piece, err = m.store.piece(r.Version, r.File, r.Offset)
	case stepVersions:
		a.Versions = m.OwnVersions()
	default:
		err = fmt.Errorf("unknown step %.40q", r.Step)
	}
	return a, err
}

// each calls f for all elements at once, and waits for the calls.
func each[T any](list []T, f func(int, T)) {
	var calls sync.WaitGroup
	for i, element := range list {
		calls.Go(func() { f(i, element) })
	}
	calls.Wait()
}
