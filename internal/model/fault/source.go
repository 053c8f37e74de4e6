package fault

import (
	"cmp"
	"fmt"
	"time"
)

// These hold for the requests that a node passes on for its clients.
const (
	// PassedFailures is how many of them must fail in a row for a fault.
	PassedFailures = 3
	// PassedLasts is how long that is shown, because no further client may ask.
	PassedLasts = 2 * time.Minute
)

// A Source has what a node has observed of a registry, or of a mirror's origin.
type Source struct {
	Name     string
	Server   Server
	Replica  bool // only its watch talks to the registry
	OnLeaf   bool // the node asks its parent
	Unsynced bool // the node is not synced

	Last      Reason        // the last failure of a call, however long ago
	Down      bool          // the breaker is open, probes have failed, or no call has succeeded yet
	WasUp     bool          // a call has succeeded before
	DownFor   time.Duration // since the first of the consecutive failures
	Unreached Reason        // why this node does not reach it; other members may
	Unheard   Reason        // a call has failed, and only the adapter's own copy has answered since
	Watch     Reason        // why a watch does not report all changes
	NoServer  bool          // each name has its own server, and none is reached

	Status     int    // the origin has failed the last request with this status
	Unanswered Reason // the origin has not answered the last request
	Refusal    Reason // the origin refuses the credential for all clients

	Passed     Reason // why the last requests that went past the cache have failed
	PassedDown bool   // no single client or URL can have caused that

	Stale   bool // its answers are stale when they arrive
	Relayed bool // they come from a cache in between, which itself answers

	ParentFails bool // the parent has had no answer for the last questions

	NotWarm        []string      // why an outage may not find all names
	Crowded        string        // why the adapter cannot follow all names
	Polled         string        // why answers are fresh only for FallbackTTL
	FallbackTTL    time.Duration // only with Polled
	LeftOut        int           // the number of names of which something cannot be read
	FirstDataError string
}

// A Health is what all views show of a source.
type Health struct {
	State         string // up, degraded or down
	LastError     string
	BehindAdapter bool    // it is down, although its adapter answers
	Faults        []Fault // the gravest is first
}

// MemberSaysWhy ends what a leaf says of a failure that it has not seen itself.
const MemberSaysWhy = "`edgecache status` on a member says why"

// Health derives the state and the faults of a source.
func (s *Source) Health() Health {
	kind, why := s.condition()
	h := Health{State: "degraded", Faults: s.faults(kind, why)}
	switch {
	case s.Down:
		h.State, h.LastError = "down", s.Last.Text
	case kind == RegistryDown:
		h.State, h.LastError, h.BehindAdapter = "down", why.Text, why != s.Unreached && why != s.Passed
	case s.OnLeaf && s.Unsynced:
		h.LastError = "this leaf is not synced with a parent"
	case why.isSet() || s.LeftOut > 0 || s.Polled != "":
		h.LastError = cmp.Or(why.Text, s.FirstDataError, s.Polled)
	default:
		h.State, h.LastError = "up", s.Last.Text
	}
	return h
}

// condition returns the gravest reason why calls bring no fresh answers, if there is one.
func (s *Source) condition() (Kind, Reason) {
	reached := !s.Unreached.isSet()
	switch {
	case s.Down:
		return RegistryDown, cmp.Or(s.Watch, s.Unreached, s.Last)
	case s.Replica && (s.Watch.isSet() || s.Unheard.isSet()):
		return RegistryDown, cmp.Or(s.Watch, s.Unheard)
	case s.NoServer:
		return RegistryDown, Reason{Text: "the server of no name can be reached"}
	case s.PassedDown && reached:
		return RegistryDown, s.Passed
	case s.Status != 0:
		return OriginFailing, Reason{Cause: OfStatus(s.Status), Text: fmt.Sprintf("the origin has answered the last request with status %d", s.Status)}
	case s.Unanswered.isSet() && reached:
		return OriginFailing, Reason{Cause: s.Unanswered.Cause, Text: "the origin has not answered the last request: " + s.Unanswered.Text}
	case s.Refusal.isSet() && reached: // an outage may have begun since
		return RegistryRefuses, s.Refusal
	case s.Stale && s.Relayed:
		return RegistryDegraded, s.staleReason()
	case s.Stale:
		return RegistryDown, s.staleReason()
	case !reached:
		return RegistryDown, s.Unreached
	case s.Watch.isRefusal():
		return RegistryRefuses, s.Watch
	case s.ParentFails:
		return RegistryDegraded, Reason{Text: "the parent has no answer for the last lookups; " + MemberSaysWhy}
	case s.Passed.isSet():
		return OriginFailing, Reason{Cause: s.Passed.Cause, Text: "the last requests past the cache have failed: " + s.Passed.Text}
	}
	return RegistryDegraded, s.Watch
}

func (s *Source) staleReason() Reason {
	text := "its answers are already stale when they arrive"
	if s.OnLeaf {
		text += " from the parent; " + MemberSaysWhy
	}
	return Reason{Text: text}
}

func (s *Source) faults(kind Kind, why Reason) (list []Fault) {
	if why.isSet() {
		list = append(list, s.failure(kind, why))
	}
	if kind == OriginFailing && s.Refusal.isSet() { // one URL that fails must not reset the alert
		list = append(list, s.failure(RegistryRefuses, s.Refusal))
	}
	add := func(kind Kind, text string) { list = append(list, New(kind, s.Name, "registry %s: %s", s.Name, text)) }
	for _, text := range s.NotWarm {
		add(NotAllWarm, text)
	}
	if s.Crowded != "" {
		add(RegistryDegraded, s.Crowded)
	}
	if s.Polled != "" {
		add(RegistryPolled, fmt.Sprintf("%s, so answers are fresh for at most %s", s.Polled, s.FallbackTTL))
	}
	switch {
	case s.LeftOut == 1:
		add(LeftOut, "what cannot be read is left out: "+s.FirstDataError)
	case s.LeftOut > 1:
		add(LeftOut, fmt.Sprintf("%d names are unreadable or held back, wholly or in part; the first: %s", s.LeftOut, s.FirstDataError))
	}
	return list
}

// failure returns the fault for calls that fail.
func (s *Source) failure(kind Kind, why Reason) Fault {
	state := ""
	switch {
	case why.Cause == Plugin:
	case s.Down && s.WasUp:
		state = " down " + s.DownFor.Round(time.Second).String()
	case kind == RegistryDown:
		state = " down"
	}
	f := New(kind, s.Name, "registry %s%s: %s", s.Name, state, why.Text)
	f.Cause = why.Cause
	switch {
	case why == s.Refusal:
		f.Remedy = RefusalRemedy(why.Cause, s.OnLeaf)
	case !s.OnLeaf: // a leaf cannot tell the failures of the source from those of its parent
		if f.Remedy = s.Server.Remedy(why.Cause); why.Cause == Plugin {
			f.Remedy += fmt.Sprintf(": `edgecache plugin logs %s` shows its requests and errors", s.Name)
		}
	}
	return f
}

// OfAddress returns the fault of one of a registry's addresses, in whose place another one is used.
func OfAddress(name, address string, why Reason) Fault {
	f := New(AddressDown, name, "registry %s: another address is used, because %s fails: %s", name, address, why.Text)
	f.Cause, f.Remedy = why.Cause, Server{Noun: "server"}.Remedy(why.Cause)
	return f
}

// OfFeed returns the fault of a feed that is down, or of which something does not work.
func OfFeed(name string, down bool, why Reason) Fault {
	f := New(FeedDegraded, name, "feed %s: %s", name, why.Text)
	switch {
	case down:
		f = New(FeedDown, name, "feed %s down: %s", name, why.Text)
	case why.isRefusal():
		f.Kind = FeedRefuses
	}
	f.Cause, f.Remedy = why.Cause, Server{Noun: "feed's server"}.Remedy(why.Cause)
	return f
}
