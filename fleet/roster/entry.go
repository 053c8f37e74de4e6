package roster

import (
	"regexp"
	"slices"
	"time"
)

// A State says what has become of a leaf's process.
type State string

// These are the states of an [Entry].
const (
	Connected State = "connected"
	Gone      State = "gone"  // it may have moved to another parent
	Lost      State = "lost"  // only on members
	Ended     State = "ended" // it has stopped in order, has a successor, or was dismissed
	Ceded     State = "ceded" // another member knows better; only the copies of this book are told
)

// An Entry is one process of a leaf.
type Entry struct {
	ID        string `json:"id"`
	Former    string `json:"former,omitempty"` // the ID of the last process with its data directory
	Successor string `json:"heir,omitempty"`   // the ID of the process that has taken its place
	Behind    string `json:"behind,omitempty"` // the ID of the leaf above it with which it goes, or has gone
	Turn      uint64 `json:"turn,omitempty"`   // the leaf's count of its connections, which orders what parents say

	Name    string `json:"name"`
	Parent  string `json:"parent"`
	Address string `json:"address"`
	Token   string `json:"token,omitempty"`
	Version string `json:"version,omitempty"`

	State  State  `json:"state"`
	Ending Ending `json:"ending,omitempty"`

	Started time.Time `json:"started"` // the process
	Since   time.Time `json:"since"`   // the connection
	Seen    time.Time `json:"seen"`    // while it is connected, this does not advance
}

// An Ending says how a connection has ended.
type Ending string

// These are the ways for a connection to end.
const (
	Stopped Ending = "stopped"
	Broke   Ending = "broke"
	Silent  Ending = "silent"
	Above   Ending = "above" // its parent has gone
)

func (e Ending) reason() string {
	switch e {
	case Stopped:
		return "it shut down cleanly, but its leaves have reached no other parent"
	case Silent:
		return "it stopped answering"
	case Above:
		return "it has not come back since its parent was away"
	}
	return "its connection broke, as after a crash or a network failure"
}

// Shift moves the times to another clock.
func (e *Entry) Shift(by time.Duration) {
	e.Started, e.Since, e.Seen = e.Started.Add(by), e.Since.Add(by), e.Seen.Add(by)
}

// IsValid reports whether a book can take an entry of another node.
func (e *Entry) IsValid() bool {
	return validID.MatchString(e.ID) && slices.Contains(byWeight, e.State)
}

// byWeight has the states in the order in which they prevail if two members know the same connection.
var byWeight = []State{Ceded, Gone, Lost, Ended, Connected}

// supersedes reports whether a member's entry tells more of a process than that of another member.
func (e *Entry) supersedes(other *Entry) bool {
	areOver := e.isOver() && other.isOver()
	switch {
	case e.hasStopped() || other.hasStopped():
		return !other.hasStopped()
	case e.Turn != other.Turn:
		return e.Turn > other.Turn
	case areOver && e.Seen.Sub(other.Seen).Abs() > Grace: // a leaf keeps its turn while its site goes and returns
		return e.Seen.After(other.Seen)
	}
	return slices.Index(byWeight, e.State) > slices.Index(byWeight, other.State)
}

func (e *Entry) isOver() bool { return e.absent() || e.State == Ended }

// An ID may become a word in a command.
var validID = regexp.MustCompile(`^[0-9a-f]+$`)

// hasStopped is true whatever other connections say, since a leaf has two while it moves.
func (e *Entry) hasStopped() bool { return e.State == Ended && e.Ending == Stopped }

func (e *Entry) absent() bool { return e.State == Gone || e.State == Lost }
