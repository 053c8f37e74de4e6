package restart

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/gossip/callkind"
	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// Members are the other members of a cluster. Package gossip implements it.
type Members interface {
	Synced() bool
	Peers() []ownership.Peer
	Call(ctx context.Context, member uint64, request []byte) ([]byte, error)
}

const (
	hearingTime  = 3 * witnessTime
	acceptTime   = 3 * time.Second
	mostAccepted = 16 // of one plugin; the oldest go first
)

// A question is a call about one plugin.
type question struct {
	ID
	Version string         `json:"version,omitempty"` // that is on trial; "": the caller wants no answers
	Former  string         `json:"former,omitempty"`
	Keys    []registry.Key `json:"keys,omitempty"`   // the names that it compares; none: it has no former answers
	Accept  []string       `json:"accept,omitempty"` // the versions that an operator has accepted
}

// A reply answers a question.
type reply struct {
	Accepted []string      `json:"accepted,omitempty"`
	Loses    string        `json:"loses,omitempty"`   // the version that the member runs, if it has that fault
	Settled  bool          `json:"settled,omitempty"` // it runs the caller's version, which is not on trial there
	Witness  bool          `json:"witness,omitempty"`
	Answers  []loss.Answer `json:"answers,omitempty"`

	from ownership.Peer
}

// Answer serves the call of another member. It returns nil if the call is not for this package.
func (k *Keeper) Answer(request []byte) []byte {
	var q question
	if len(request) == 0 || request[0] != callkind.Restart || json.Unmarshal(request[1:], &q) != nil {
		return nil
	}
	var r reply
	k.mu.Lock()
	p, isOpen, runs := k.plugins[q.ID], k.cache != nil, []string{noVersion}
	if p != nil {
		k.acceptLocked(p, q.Accept)
		runs, r.Accepted = k.Hashes(p.digest), slices.Clone(p.Accepted)
	}
	switch same := slices.Contains(runs, q.Version); {
	case p == nil && q.isAdapter():
	case p != nil && p.trial != nil:
		if p.trial.loses != "" {
			r.Loses = runs[0]
		}
		if same && len(q.Keys) == 0 {
			r.Answers = p.trial.former
		}
	case same:
		r.Settled = true
	default:
		r.Witness = isOpen && (q.Former == unknownVersion || slices.Contains(runs, q.Former))
	}
	k.mu.Unlock()
	if len(q.Accept) > 0 {
		k.save()
	}
	if r.Witness = r.Witness && k.IsReady(); r.Witness && p == nil {
		r.Answers = k.unfiltered(false)
	} else if r.Witness {
		r.Answers = bounded(k.testify(q.ID, q.Keys))
	}
	return encode(r)
}

func encode(message any) []byte {
	text, _ := json.Marshal(message) // its types cannot fail
	return append([]byte{callkind.Restart}, text...)
}

// ask calls all members that are connected. It also counts those that give no answer, and those that are away.
func (k *Keeper) ask(ctx context.Context, q question, limit time.Duration) (replies []reply, silent, away int) {
	if k.Members == nil {
		return nil, 0, 0
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	peers := k.Members.Peers()
	got := make([]*reply, len(peers))
	var calls sync.WaitGroup
	for i, peer := range peers {
		calls.Go(func() {
			text, err := k.Members.Call(ctx, peer.ID, encode(q))
			text, isOurs := bytes.CutPrefix(text, []byte{callkind.Restart})
			r := reply{from: peer}
			if err == nil && isOurs && json.Unmarshal(text, &r) == nil {
				got[i] = &r
			}
		})
	}
	calls.Wait()
	for i, r := range got {
		switch {
		case r != nil:
			replies = append(replies, *r)
		case peers[i].Connected:
			silent++
		default:
			away++
		}
	}
	return replies, silent, away
}

// A hearing sums up what the members have said about a trial.
type hearing struct {
	synced      bool
	complete    bool // all members have answered, or have had their time
	interrupted bool // one that is connected has not answered
	accepted    []string
	settled     bool
	answers     []loss.Answer // the best that a member has
	witness     string        // the name of that member, if it is a witness
}

func (k *Keeper) hear(q question) hearing {
	h := hearing{synced: k.Members == nil || k.Members.Synced()}
	replies, silent, away := k.ask(k.ctx, q, hearingTime)
	h.complete, h.interrupted = h.synced && (silent+away == 0 || time.Since(k.started) > patience), silent > 0
	best := 0
	for _, r := range replies {
		h.accepted, h.settled = append(h.accepted, r.Accepted...), h.settled || r.Settled
		worth := 0
		for _, a := range r.Answers {
			if a.Found && r.Witness && !a.Stale {
				worth += mostBytes // more than any number of others
			} else if a.Found {
				worth++
			}
		}
		if worth > best {
			best, h.answers, h.witness = worth, r.Answers, ""
			if r.Witness {
				h.witness = r.from.Name
			}
		}
	}
	return h
}

// live returns the answers that the witness has from the registry. If these are all absences, it returns
// none, because a registry that has lost everything does not show that a version works.
func (h hearing) live() map[registry.Key]loss.Answer {
	live, found := map[registry.Key]loss.Answer{}, false
	for _, a := range h.answers {
		if h.witness != "" && !a.Stale {
			live[a.Key], found = a, found || a.Found
		}
	}
	if !found {
		return nil
	}
	return live
}

// Accept spares the running versions of the plugins with a name their trial, on all members and after restarts.
// That includes a version which loses on another member. The name "" stands for all that this node runs.
// A member that is away hears of it from the others when it needs to.
func (k *Keeper) Accept(ctx context.Context, name string) {
	k.mu.Lock()
	var questions []question
	for _, p := range k.plugins {
		if name == "" || p.Name == name {
			questions = append(questions, question{ID: p.ID, Accept: k.Hashes(p.digest)[:1]})
		}
	}
	k.mu.Unlock()
	var all sync.WaitGroup
	for _, q := range questions {
		all.Go(func() {
			if name != "" {
				q.Accept = append(q.Accept, k.losingElsewhere(ctx, q.ID)...)
			}
			k.Answer(encode(q))
			k.ask(ctx, q, acceptTime)
		})
	}
	all.Wait()
}

func (k *Keeper) losingElsewhere(ctx context.Context, id ID) (versions []string) {
	replies, _, _ := k.ask(ctx, question{ID: id}, acceptTime)
	for _, r := range replies {
		if r.Loses != "" {
			versions = append(versions, r.Loses)
		}
	}
	return versions
}

func (k *Keeper) acceptLocked(p *plugin, versions []string) {
	if p.accept(versions); len(versions) > 0 && p.trial != nil && k.needsNoTrial(p) {
		k.Logger.Info("plugins: the changed version is accepted", p.Kind, p.Name)
		k.settleLocked(p)
	}
}

func (n *note) accept(versions []string) {
	for _, v := range versions {
		if !slices.Contains(n.Accepted, v) {
			n.Accepted = append(n.Accepted, v)
		}
	}
	n.Accepted = n.Accepted[max(len(n.Accepted)-mostAccepted, 0):]
}
