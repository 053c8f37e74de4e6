package trial

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/gossip/callkind"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// Members are the other members of a cluster. Package gossip implements it.
type Members interface {
	Synced() bool
	Peers() []ownership.Peer
	Call(ctx context.Context, member uint64, request []byte) ([]byte, error)
}

const (
	// briefTime is for a call that the member answers from its memory, and answerTime for one that may need its registry.
	briefTime, answerTime = 3 * time.Second, 2*liveTimeout + guest.TrialTime
	// mostBytes bounds the questions or the answers of one call.
	mostBytes = 512 << 10
)

// The steps of a call.
const (
	stepVersions  = "versions"  // what the member runs
	stepQuestions = "questions" // what its clients ask
	stepAnswers   = "answers"   // what they get
	stepAccept    = "accept"    // an operator has accepted the loss of a plugin
)

type request struct {
	Step      string     `json:"step"`
	Changes   changes    `json:"changes,omitempty"`
	Reads     attributes `json:"reads,omitzero"` // what the caller's filters read
	Questions []question `json:"questions,omitempty"`
	Plugin    string     `json:"plugin,omitempty"` // "": all
}

type reply struct {
	Versions  []versions `json:"versions,omitzero"` // nil: the member is on trial itself
	Ready     bool       `json:"ready,omitempty"`
	Questions []question `json:"questions,omitempty"`
	Given     []answer   `json:"given,omitempty"` // to the first questions
}

// Answer serves the call of another member. It returns nil if the call is not for this package.
func (s *Start) Answer(ctx context.Context, text []byte) []byte {
	var q request
	if len(text) == 0 || text[0] != callkind.Restart || json.Unmarshal(text[1:], &q) != nil {
		return nil
	}
	var r reply
	t := s.trials
	switch q.Step {
	case stepVersions:
		if runs, _, onTrial := s.state(); !onTrial {
			r.Versions, r.Ready = runs, s.IsReady()
		}
	case stepQuestions:
		reads := q.Reads.and(t.Running().reads())
		defer t.sampler.await(ctx, reads)()
		// The name of a request to a mirror may stand for a credential.
		r.Questions = fitting(slices.DeleteFunc(t.recent(t.Running(), nil, q.Changes, reads), func(q question) bool { return q.Kind == registry.KindResponse }))
	case stepAnswers:
		if own, err := t.newLocal(t.Running(), live{engine: t.Cache}); err == nil {
			defer own.close()
			r.Given = own.ask(ctx, q.Questions)
			r.Given = fitting(r.Given)
		}
	case stepAccept:
		s.accept(q.Plugin)
	}
	return encode(r)
}

// fitting returns as much of a list as fits into a call.
func fitting[T any](list []T) []T {
	size := 0
	for i := range list {
		text, _ := json.Marshal(list[i]) // its types cannot fail
		if size += len(text); size > mostBytes {
			return list[:i]
		}
	}
	return list
}

func encode(message any) []byte {
	text, _ := json.Marshal(message) // its types cannot fail
	return append([]byte{callkind.Restart}, text...)
}

// call reports whether a member has answered.
func call(ctx context.Context, members Members, to uint64, limit time.Duration, q request) (r reply, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	text, err := members.Call(ctx, to, encode(q))
	text, isOurs := bytes.CutPrefix(text, []byte{callkind.Restart})
	return r, err == nil && isOurs && json.Unmarshal(text, &r) == nil
}

// callAll returns the replies of all members, with nil for each that gives none.
func (s *Start) callAll(ctx context.Context, q request) ([]ownership.Peer, []*reply) {
	peers := s.Members.Peers()
	replies := make([]*reply, len(peers))
	var calls sync.WaitGroup
	for i, peer := range peers {
		calls.Go(func() {
			if r, ok := call(ctx, s.Members, peer.ID, briefTime, q); ok {
				replies[i] = &r
			}
		})
	}
	calls.Wait()
	return peers, replies
}

// Accept ends the trial of each member that has started with another version of a plugin. The name ""
// stands for all plugins. Members that start later find that version running, and need no trial. s may be nil.
func (s *Start) Accept(ctx context.Context, plugin string) {
	if s != nil {
		s.accept(plugin)
		s.callAll(ctx, request{Step: stepAccept, Plugin: plugin})
	}
}

func (s *Start) accept(plugin string) {
	former, _, _ := s.state()
	if slices.ContainsFunc(s.changesSince(former, s.trials.Running()), func(c change) bool { return plugin == "" || c.Name == plugin }) {
		s.end("an operator has accepted them")
	}
}

// A hearing sums up what the other members run.
type hearing struct {
	isSynced   bool
	isComplete bool // all members have answered
	isAccepted bool // one runs the same versions, and is not on trial
	witnesses  []*witness
}

// hear asks the members. former is nil if the disk is new.
func (s *Start) hear(setup *Setup, former []versions) hearing {
	h := hearing{isSynced: s.Members.Synced()}
	peers, replies := s.callAll(s.ctx, request{Step: stepVersions})
	h.isComplete = h.isSynced && !slices.Contains(replies, nil)
	changed := s.changesSince(former, setup)
	for i, r := range replies {
		if r == nil || r.Versions == nil {
			continue
		}
		// Members may differ on purpose. So only plugins count that this one has changed, and in which the other was like it.
		differing := slices.DeleteFunc(s.changesSince(r.Versions, setup), func(c change) bool {
			return !slices.ContainsFunc(changed, func(own change) bool { return own.entry == c.entry })
		})
		wasAlike := !slices.ContainsFunc(differing, func(c change) bool {
			ran, other := versionsOf(former, c.entry).Runs, versionsOf(r.Versions, c.entry)
			return former != nil && ran != other.Runs && ran != other.Ran
		})
		switch {
		case len(differing) == 0:
			h.isAccepted = true
		case wasAlike && r.Ready:
			h.witnesses = append(h.witnesses, &witness{members: s.Members, peer: peers[i], changes: differing})
		case wasAlike: // it may be ready in a moment
			h.isComplete = false
		}
	}
	return h
}

// A witness is a ready member that runs other versions of the plugins that are on trial.
type witness struct {
	members  Members
	peer     ownership.Peer
	changes  changes // from its setup to this member's
	isSilent bool    // it has not answered the last questions
}

func (w *witness) questions(ctx context.Context, list changes, reads attributes) []question {
	r, _ := call(ctx, w.members, w.peer.ID, listenFor+briefTime, request{Step: stepQuestions, Changes: list, Reads: reads})
	return r.Questions
}

// ask takes as many calls as the sizes of the questions and answers need.
func (w *witness) ask(ctx context.Context, questions []question) []answer {
	answers := make([]answer, len(questions))
	w.isSilent = false
	for done := 0; done < len(questions); {
		r, ok := call(ctx, w.members, w.peer.ID, answerTime, request{Step: stepAnswers, Questions: fitting(questions[done:])})
		if !ok {
			w.isSilent = true
			break
		}
		done += max(copy(answers[done:], r.Given), 1) // an answer that fits into no call stays unknown
	}
	return answers
}
