package lease

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/gossip/callkind"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
)

const (
	// A member asks the others again after this share of the time that it has waited, so it
	// returns so much too late at most. They answer at once, and keep nothing for it.
	pollShare               = 8
	pollSoonest, pollLatest = 2 * time.Millisecond, time.Second
	pollTimeout             = time.Second
	// absentAfter is the silence after which a member is not asked, because it may hang.
	absentAfter = 4 * time.Second

	// noticeable is the wait from which a caller is told its cause.
	noticeable = time.Second

	never = time.Duration(math.MaxInt64)
)

// A Cluster has the other members.
type Cluster interface {
	Peers() []ownership.Peer
	Call(ctx context.Context, member uint64, request []byte) ([]byte, error)
	Contacts(ctx context.Context) protocol.Contacts
}

type rollQuestion struct {
	Record protocol.RecordID
	Call   uint64 // of an earlier answer; 0: begin one
}

type rollAnswer struct {
	Call     uint64
	Tally    core.Tally
	Contacts protocol.Contacts
}

// Answer serves the call of another member. It returns nil if the call is not for this package.
func (m *Member) Answer(ctx context.Context, request []byte) []byte {
	if bytes.Equal(request, []byte{callkind.Ledger}) {
		return m.answerLedger()
	}
	text, ours := bytes.CutPrefix(request, []byte{callkind.Roll})
	var q rollQuestion
	if !ours || json.Unmarshal(text, &q) != nil {
		return nil
	}
	answer, _ := json.Marshal(m.answer(ctx, q)) // numbers have no errors
	return answer
}

// answer returns nil while this member lacks the record.
func (m *Member) answer(ctx context.Context, q rollQuestion) *rollAnswer {
	contacts := m.cluster.Contacts(ctx)
	m.mu.Lock()
	defer m.mu.Unlock()
	if q.Call == 0 {
		if !m.core.Log().Has(q.Record) {
			return nil
		}
		q.Call = m.core.CallRoll()
		m.news.raise()
	}
	return &rollAnswer{q.Call, m.core.Tally(m.now(), q.Call), contacts}
}

// AwaitLeaves is called when a majority has a record. The function that it returns waits until each
// leaf has confirmed the record or has no lease from before it, and says what took long, if anything did.
func (m *Member) AwaitLeaves(id protocol.RecordID) func(context.Context) (waitedFor string, err error) {
	w := &rollWait{Member: m, record: id, since: m.now(), calls: map[uint64]uint64{}, ends: never}
	return w.wait
}

// A rollWait is one caller's wait for the fleet.
type rollWait struct {
	*Member
	record  protocol.RecordID
	since   time.Duration
	calls   map[uint64]uint64 // by member; 0 is this one
	ends    time.Duration     // the earliest time that any round of answers has shown to be safe
	because string            // of the last round that left a lease open
}

func (w *rollWait) wait(ctx context.Context) (waitedFor string, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(w.ctx, cancel)()
	began := w.now()
	for w.now() < w.ends {
		w.ends = min(w.ends, w.leasesEnd(w.since))
		w.poll(ctx)
		now := w.now()
		pause := min(max((now-began)/pollShare, pollSoonest), pollLatest, w.ends-now)
		if pause > 0 && retry.Sleep(ctx, pause) != nil {
			return "", context.Cause(ctx)
		}
	}
	if w.now()-began < noticeable {
		return "", nil
	}
	return w.because, nil
}

// leasesEnd returns when all leases have ended that are based on a moment up to t.
func (m *Member) leasesEnd(t time.Duration) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.hold == 0 || m.moment < t { // the hold must have been shown since
		return never
	}
	return t + m.hold
}

// poll asks all members, and finds out how long the leases run that their answers leave open.
//
// Leases that no answer knows of come from a member that does not answer, from an earlier process or
// from a former member. A member renews its moment only with the answers of a majority, so one of
// a majority that answers here has had its last heartbeat.
func (w *rollWait) poll(ctx context.Context) {
	peers := w.cluster.Peers()
	answers := w.ask(ctx, peers)
	now := w.now()
	if answers[0] == nil || 2*len(answers) <= len(peers)+1 {
		w.because = "the end of leases from members that do not answer"
		return
	}
	var tallies []core.Tally
	unknown, because := never, "" // how long ago a lease may have begun that no answer knows of
	for _, a := range answers {
		tallies = append(tallies, a.Tally)
		if age := time.Duration(a.Contacts.Steady); age < unknown {
			unknown, because = age, "the end of leases from before a member started or the members changed"
		}
		for id, age := range a.Contacts.Unheard {
			silent := answers[uint64(id)] == nil && id != answers[0].Contacts.Self
			if silent && time.Duration(age) < unknown {
				unknown, because = time.Duration(age), fmt.Sprintf("the end of leases from %s, which does not say whether its leaves have confirmed", nameOf(peers, id))
			}
		}
	}
	ends := w.leasesEnd(min(now-core.AtLeast(unknown), w.since))
	if left := core.Left(tallies...); now+left > ends {
		ends, because = now+left, "leaves that had not confirmed"
	}
	if w.ends = min(w.ends, ends); ends > now {
		w.because = because
	}
}

// ask returns the answers that have come, by member.
func (w *rollWait) ask(ctx context.Context, peers []ownership.Peer) map[uint64]*rollAnswer {
	own := w.answer(ctx, rollQuestion{w.record, w.calls[0]})
	if own == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, min(pollTimeout, w.ends-w.now()))
	defer cancel()
	theirs := make([]*rollAnswer, len(peers))
	var wg sync.WaitGroup
	for i, p := range peers {
		if absent := time.Duration(own.Contacts.Unheard[protocol.NodeID(p.ID)]) >= absentAfter; absent {
			continue
		}
		question, _ := json.Marshal(rollQuestion{w.record, w.calls[p.ID]})
		wg.Go(func() {
			var a *rollAnswer
			text, err := w.cluster.Call(ctx, p.ID, append([]byte{callkind.Roll}, question...))
			if err == nil && json.Unmarshal(text, &a) == nil {
				theirs[i] = a
			}
		})
	}
	wg.Wait()
	answers := map[uint64]*rollAnswer{0: own}
	for i, a := range theirs {
		if a != nil && a.Call != 0 { // calls count from 1, so this is an answer to one
			answers[peers[i].ID] = a
		}
	}
	for id, a := range answers {
		w.calls[id] = a.Call
	}
	return answers
}

func nameOf(peers []ownership.Peer, id protocol.NodeID) string {
	for _, p := range peers {
		if p.ID == uint64(id) {
			return p.Name
		}
	}
	return id.String()
}
