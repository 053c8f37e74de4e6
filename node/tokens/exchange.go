package tokens

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/gossip/callkind"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

const (
	lookEvery   = 200 * time.Millisecond // for members that have come or gone
	retryAfter  = time.Second
	repeatAfter = time.Minute // a member may have restarted between two looks
	callLimit   = 3 * time.Second
	mostLeaves  = 100 // that one member names
)

var errOtherCall = errors.New("the message is not about tokens")

// A message is a call between members, and also its answer.
type message struct {
	Record record           `json:"record,omitempty"`
	Prints map[string]print `json:"prints,omitempty"`
	// Volatile is only read. Members of 0.9 send in it the successors that no leaf needs.
	Volatile record `json:"volatile,omitempty"`

	About   string               `json:"about,omitempty"` // in a call: the name of a token whose leaves the caller wants
	Leaves  []registry.TokenLeaf `json:"leaves,omitempty"`
	Waiting int                  `json:"waiting,omitempty"`
	Moved   int                  `json:"moved,omitempty"`
	Error   string               `json:"error,omitempty"`
}

// heard is what a node knows of a connected member.
type heard struct {
	prints  map[string]print // nil: it has not answered, or cannot
	told    *state           // what the last call has offered it
	due     time.Time        // when to call again although nothing has changed
	calling bool
}

func (s *state) message() *message {
	return &message{Record: s.record, Prints: s.prints}
}

func (m *message) encode() []byte {
	text, _ := json.Marshal(m) // its types cannot fail
	return append([]byte{callkind.Tokens}, text...)
}

// Answer serves the call of another member. It returns nil if the call is not for this package.
func (k *Keeper) Answer(from uint64, request []byte) []byte {
	call, err := k.take(from, request)
	if errors.Is(err, errOtherCall) {
		return nil
	}
	s := k.now.Load()
	answer, differs := s.message(), s.hasAnother(call.Prints, call.About)
	if err != nil {
		answer.Error = err.Error()
	} else if differs {
		answer.Error = "it has another secret for the token; give all members the same entry, and reload them"
	}
	k.addLeaves(answer, call.About, differs)
	return answer.encode()
}

// take applies the message of a member.
func (k *Keeper) take(from uint64, text []byte) (m message, err error) {
	text, ours := bytes.CutPrefix(text, []byte{callkind.Tokens})
	if !ours {
		return m, errOtherCall
	}
	if err := json.Unmarshal(text, &m); err != nil {
		return message{}, err
	}
	if err := errors.Join(m.Record.check(), m.Volatile.check(), checkPrints(m.Prints)); err != nil {
		return message{}, err
	}
	err = k.learn(m.Record.with(m.Volatile))
	k.trust()
	prints := map[string]print{}
	maps.Copy(prints, m.Prints)
	k.mu.Lock()
	defer k.mu.Unlock()
	h := k.heardLocked(from)
	if h.prints != nil && !maps.Equal(h.prints, prints) {
		k.reloaded = time.Now()
	}
	h.prints = prints
	return m, err
}

func (k *Keeper) heardLocked(member uint64) *heard {
	if k.heard[member] == nil {
		k.heard[member] = &heard{}
	}
	return k.heard[member]
}

// addLeaves counts the node's leaves with a token, and names some of those that need the old secret.
func (k *Keeper) addLeaves(m *message, token string, differs bool) {
	if token == "" {
		return
	}
	all := k.options.Leaves(token)
	if differs {
		for i := range all {
			all[i].Needs = "its parent has another secret for the token than the member that was asked"
		}
	}
	waiting := slices.DeleteFunc(slices.Clone(all), func(l registry.TokenLeaf) bool { return l.Needs == "" })
	m.Leaves, m.Waiting, m.Moved = waiting[:min(len(waiting), mostLeaves)], len(waiting), len(all)-len(waiting)
}

// exchange gives a member the node's record, and takes the member's.
func (k *Keeper) exchange(ctx context.Context, with ownership.Peer, about string) (message, error) {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	call := k.now.Load().message()
	call.About = about
	text, err := k.options.Members.Call(ctx, with.ID, call.encode())
	if err != nil {
		return message{}, err
	}
	answer, err := k.take(with.ID, text)
	if err == nil && answer.Error != "" {
		err = errors.New(answer.Error)
	}
	return answer, err
}

// spread keeps all connected members informed, until ctx ends.
func (k *Keeper) spread(ctx context.Context) {
	var calls sync.WaitGroup
	defer calls.Wait()
	for {
		peers := k.options.Members.Peers()
		if len(peers) == 0 && k.options.Members.Synced() { // it is the only member
			k.trust()
		}
		peers = slices.DeleteFunc(peers, func(p ownership.Peer) bool { return !p.Connected })
		for p, h := range k.due(peers) {
			calls.Go(func() { k.inform(ctx, p, h) })
		}
		k.compare(peers)
		select {
		case <-time.After(lookEvery):
		case <-k.wake:
		case <-ctx.Done():
			return
		}
	}
}

// due forgets the members that are gone, and returns those that need a call.
func (k *Keeper) due(connected []ownership.Peer) map[ownership.Peer]*heard {
	k.mu.Lock()
	defer k.mu.Unlock()
	s, staying, due := k.now.Load(), map[uint64]*heard{}, map[ownership.Peer]*heard{}
	for _, p := range connected {
		h := k.heardLocked(p.ID)
		staying[p.ID] = h
		if !h.calling && (h.told != s || time.Now().After(h.due)) {
			h.calling, h.told, due[p] = true, s, h
		}
	}
	k.heard = staying
	return due
}

func (k *Keeper) inform(ctx context.Context, p ownership.Peer, h *heard) {
	_, err := k.exchange(ctx, p, "")
	k.mu.Lock()
	defer k.mu.Unlock()
	h.calling, h.due = false, time.Now().Add(repeatAfter)
	if err != nil {
		h.due = time.Now().Add(retryAfter)
	}
}
