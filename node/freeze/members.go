package freeze

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/edgecache/edgecache/gossip/callkind"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// Members are the other members of a cluster.
type Members interface {
	Peers() []ownership.Peer
	Call(ctx context.Context, member uint64, request []byte) ([]byte, error)
	Synced() bool
}

// A call between members, and its answer, begin with callkind.Freezes:
//
//	call   = kind, JSON of a request
//	answer = kind, JSON of an answer, LF, a piece of its data
//
// Data that is longer than a piece is pinned on the member, and further calls read the rest.
type request struct {
	Step string `json:"step"`

	Digest uint64 `json:"digest,omitempty"` // of stepTell
	ID     uint64 `json:"id,omitempty"`     // of a freeze or a pin
	Offset int    `json:"offset,omitempty"`
	Since  cursor `json:"since,omitzero"` // of stepState

	Scope       registry.FreezeScope `json:"scope,omitzero"` // of stepHistory
	At          time.Time            `json:"at,omitzero"`
	Fingerprint string               `json:"fingerprint,omitempty"`
	Deletions   bool                 `json:"deletions,omitempty"` // always set, because a member of 0.9 would otherwise leave them out
}

const (
	stepTell     = "tell" // the caller's state has a digest; the member fetches it unless it has the same, and saves it
	stepState    = "state"
	stepSnapshot = "snapshot"
	stepHistory  = "history"
	stepLeaves   = "leaves"
	stepRead     = "read"
)

type answer struct {
	Error  string    `json:"error,omitempty"`
	Since  time.Time `json:"since,omitzero"` // set if the history does not reach back far enough
	Leaves tally     `json:"leaves,omitzero"`
	Pin    uint64    `json:"loan,omitempty"`
	Size   int       `json:"size,omitempty"`

	data []byte
}

const (
	pieceBytes = 512 << 10
	pinFor     = time.Minute
	askWithin  = 2 * time.Second // for a call that takes no work
	workWithin = time.Minute     // for one that builds or fetches a snapshot
)

// members is the part of a keeper that talks to other members.
type members struct {
	*Keeper
	wake chan struct{}

	talk    sync.Mutex // protects the fields below
	pins    map[uint64]pin
	agreed  map[uint64]agreement // by member
	busy    map[uint64]bool      // it is being told
	adopted map[uint64]cursor    // how far this member has its state
}

// An agreement is the last state that a member has confirmed.
type agreement struct {
	digest, newest uint64
}

type pin struct {
	data  []byte
	until time.Time
}

func (m *members) init(k *Keeper) {
	m.Keeper = k
	m.wake = make(chan struct{}, 1)
	m.pins = map[uint64]pin{}
	m.agreed = map[uint64]agreement{}
	m.busy = map[uint64]bool{}
	m.adopted = map[uint64]cursor{}
}

// run catches up while the member is behind, and tells each other member of a state that it may lack.
func (m *members) run() {
	const whileBehind, whileUntold = 50 * time.Millisecond, time.Second
	for {
		if setbacks, isBehind := m.lag(); isBehind && m.Members.Synced() && m.askAll() {
			m.catchUp(setbacks)
		}
		var due <-chan time.Time
		if isOpen := m.tellAll(); m.IsBehind() {
			due = time.After(whileBehind)
		} else if isOpen {
			due = time.After(whileUntold)
		}
		select {
		case <-m.ctx.Done():
			return
		case <-m.wake:
		case <-due:
		}
	}
}

// askAll fetches the states of the other members, and reports whether this one has those of a majority, and of all that have answered.
func (m *members) askAll() bool {
	peers := m.Members.Peers()
	heard, isWhole := 1, true
	for _, got := range each(peers, func(p ownership.Peer) (answer, error) { return m.askState(m.ctx, p) }) {
		if got.err == nil {
			got.err = m.adoptFrom(got.peer, got.data)
			isWhole = isWhole && got.err == nil
		}
		if got.err == nil {
			heard++
		}
	}
	return isWhole && 2*heard > len(peers)+1
}

// askState asks a member for the part of its state that this one has not adopted.
func (m *members) askState(ctx context.Context, p ownership.Peer) (answer, error) {
	m.talk.Lock()
	since := m.adopted[p.ID]
	m.talk.Unlock()
	return m.call(ctx, askWithin, p, request{Step: stepState, Since: since})
}

func (m *members) adoptFrom(p ownership.Peer, text []byte) error {
	theirs, err := parseState(text)
	if err != nil {
		return err
	}
	err = m.adopt(theirs, merging, func(id uint64) ([]byte, error) {
		a, err := m.call(m.ctx, workWithin, p, request{Step: stepSnapshot, ID: id})
		return a.data, err
	})
	if err != nil {
		return err
	}
	m.talk.Lock()
	defer m.talk.Unlock()
	m.adopted[p.ID] = theirs.upto
	return nil
}

// tellAll reports whether something is left to do, which is to tell a member or to end a pin.
func (m *members) tellAll() (isOpen bool) {
	v, peers := m.current(), m.Members.Peers()
	m.talk.Lock()
	defer m.talk.Unlock()
	maps.DeleteFunc(m.pins, func(_ uint64, l pin) bool { return time.Now().After(l.until) })
	for _, p := range peers {
		if v.Newest == 0 || m.agreed[p.ID].digest == v.Digest {
			continue
		}
		if isOpen = true; p.Connected && !m.busy[p.ID] {
			m.busy[p.ID] = true
			m.wg.Go(func() { m.tell(p, v) })
		}
	}
	return isOpen || len(m.pins) > 0
}

// tell returns once a member has this one's state on its disk, and serves by it. After a failure, the next round tries again.
func (m *members) tell(p ownership.Peer, v version) {
	_, err := m.call(m.ctx, workWithin, p, request{Step: stepTell, Digest: v.Digest})
	m.talk.Lock()
	defer m.talk.Unlock()
	delete(m.busy, p.ID)
	if err == nil {
		m.agreed[p.ID] = agreement{v.Digest, v.Newest}
		signal(m.wake) // the state may have changed meanwhile
	}
}

// follows reports whether a member has confirmed a command of this one.
func (m *members) follows(p ownership.Peer, command uint64) bool {
	m.talk.Lock()
	defer m.talk.Unlock()
	return m.agreed[p.ID].newest >= command
}

type reply struct {
	answer
	peer ownership.Peer
	err  error
}

// each asks all members at once.
func each(peers []ownership.Peer, ask func(ownership.Peer) (answer, error)) []reply {
	replies := make([]reply, len(peers))
	var asking sync.WaitGroup
	for i, p := range peers {
		asking.Go(func() {
			replies[i].peer = p
			replies[i].answer, replies[i].err = ask(p)
		})
	}
	asking.Wait()
	return replies
}

// call returns an answer with all its data. The limit is for each piece.
func (m *members) call(ctx context.Context, limit time.Duration, p ownership.Peer, r request) (answer, error) {
	a, err := m.callOnce(ctx, limit, p, r)
	for err == nil && len(a.data) < a.Size {
		var next answer
		next, err = m.callOnce(ctx, workWithin, p, request{Step: stepRead, ID: a.Pin, Offset: len(a.data)})
		a.data = append(a.data, next.data...)
	}
	return a, err
}

func (m *members) callOnce(ctx context.Context, limit time.Duration, p ownership.Peer, r request) (a answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	text, _ := json.Marshal(r) // its types cannot fail
	got, err := m.Members.Call(ctx, p.ID, append([]byte{callkind.Freezes}, text...))
	if err != nil {
		return a, err
	}
	if len(got) == 0 || got[0] != callkind.Freezes {
		return a, errors.New("its answer is not about freezes")
	}
	head, data, _ := bytes.Cut(got[1:], []byte("\n"))
	if err = json.Unmarshal(head, &a); err == nil && a.Error != "" {
		err = errors.New(a.Error)
	}
	a.data = bytes.Clone(data)
	return a, err
}

// Answer serves the call of another member, or returns nil if that is not about freezes.
func (k *Keeper) Answer(ctx context.Context, from uint64, call []byte) []byte {
	if len(call) == 0 || call[0] != callkind.Freezes {
		return nil
	}
	var r request
	var a answer
	err := json.Unmarshal(call[1:], &r)
	if err == nil {
		a, err = k.members.serve(ctx, from, r)
	}
	if err != nil {
		a = answer{Error: err.Error()}
	}
	if len(a.data) > pieceBytes {
		a.Pin, a.Size, a.data = k.members.addPin(a.data), len(a.data), a.data[:pieceBytes]
	}
	head, _ := json.Marshal(a) // its types cannot fail
	return append(append(append([]byte{callkind.Freezes}, head...), '\n'), a.data...)
}

func (m *members) serve(ctx context.Context, from uint64, r request) (a answer, err error) {
	switch r.Step {
	case stepTell:
		if r.Digest != m.current().Digest {
			teller := ownership.Peer{ID: from}
			if a, err = m.askState(ctx, teller); err == nil {
				err = m.adoptFrom(teller, a.data)
			}
		}
		m.parent.tell()
		return answer{}, errors.Join(err, m.sync(ctx))
	case stepState:
		a.data = m.stateSince(r.Since)
	case stepSnapshot:
		s := m.snapshotOf(r.ID)
		if s == nil {
			return a, errEnded
		}
		a.data = s.packed
	case stepHistory:
		return m.offer(r)
	case stepLeaves:
		a.Leaves = m.parent.count()
	case stepRead:
		a.data, err = m.readPinned(r.ID, r.Offset)
	default:
		err = fmt.Errorf("the step %.20q is unknown", r.Step)
	}
	return a, err
}

var errEnded = errors.New("the freeze has just ended")

func (k *Keeper) snapshotOf(id uint64) *snapshot {
	k.mu.Lock()
	defer k.mu.Unlock()
	if h := k.book.freezes[id]; h != nil {
		return h.snapshot
	}
	return nil
}

// offer returns the member's part of a snapshot. Records of another registry under the same name stay here.
func (m *members) offer(r request) (a answer, err error) {
	if m.cache.Fingerprint(r.Scope.Registry) != r.Fingerprint {
		return a, errors.New("its registry has other settings")
	}
	entries, since, err := m.own(r.Scope, r.At)
	return answer{Since: since, data: pack(entries)}, err
}

func (m *members) addPin(data []byte) (id uint64) {
	id = rand.Uint64() | 1
	m.talk.Lock()
	defer m.talk.Unlock()
	m.pins[id] = pin{data, time.Now().Add(pinFor)}
	signal(m.wake)
	return id
}

func (m *members) readPinned(id uint64, offset int) ([]byte, error) {
	m.talk.Lock()
	defer m.talk.Unlock()
	l := m.pins[id]
	if offset < 0 || offset >= len(l.data) {
		return nil, errors.New("the transfer has taken too long")
	}
	end := min(offset+pieceBytes, len(l.data))
	if m.pins[id] = (pin{l.data, time.Now().Add(pinFor)}); end == len(l.data) {
		delete(m.pins, id)
	}
	return l.data[offset:end], nil
}
