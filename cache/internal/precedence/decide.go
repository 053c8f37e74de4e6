package precedence

import (
	"time"

	"github.com/edgecache/edgecache/registry"
)

// Decide says what becomes of an arriving answer. The first rule that applies wins.
//
// The simulation of whole caches finds the removal of a rule, unless the rule's comment names
// TestDecide. The simulation has no source that needs such a rule, or other code makes up for the
// rule there. TestPlantedFaultsAreFound removes each rule, and demands that its test fails.
func Decide(held, arriving Answer) (Verdict, Reason) {
	failed := arriving.State == Unknown
	switch {
	case !failed && sameConnection(held, arriving) && held.Turn.Order > arriving.Turn.Order:
		return Keep, SentLater // TestDecide guards this
	case !failed && arriving.Mode == registry.ModeHard:
		return AskAgain, Purged // TestDecide guards this
	case held.State == Unknown:
		return Store, Unopposed // TestDecide guards this
	case arriving.Via == Disk: // the disk only gets what memory has had
		return Keep, AskedLater
	}

	if !failed && confirmedLater(held, arriving) {
		reason := ConfirmedLater
		if held.State == Absent {
			reason = Deleted
		}
		switch {
		case arriving.Via == Parent || arriving.Via == Relay: // it would repeat its answer, unless it is asked for a newer one
			return AskAgain, reason
		case held.Via == Disk:
			return ServeOnce, reason // TestDecide guards this
		}
		return Keep, reason
	}

	if held.AsOf > arriving.AsOf || requestedLater(held, arriving) { // TestDecide guards the order of positions
		switch {
		case failed:
			return Keep, AskedLater
		case arriving.Since != 0 && held.Confirmed < arriving.Since: // a poll that began long ago has just ended
			return AskAgain, AskedLater
		}
		return ServeOnce, AskedLater
	}

	// A parent has compared the rest already.
	if held.State != Record || arriving.State != Record || arriving.Via == Parent {
		return Store, Unopposed
	}
	if arriving.Partial && !held.Partial && held.Usable && arriving.Content != held.Content {
		return Keep, Incomplete // TestDecide guards this
	}
	switch order := compareRevisions(held, arriving); { // TestDecide guards both cases
	case order > 0:
		return Store, HigherRevision
	case order < 0 && !mayBeRestored(held, arriving):
		return Keep, LowerRevision
	}
	return Store, Unopposed
}

func sameConnection(held, arriving Answer) bool {
	return arriving.Via == Parent && held.Turn.Connection == arriving.Turn.Connection
}

// requestedLater reports whether a mirror holds the response to a later request than the arriving
// one. The time of a parent's response includes the origin's Age, so it does not prove that alone.
// But the parent gives a mode to each response that it has only served once.
func requestedLater(held, arriving Answer) bool {
	passedOn := arriving.Via == Parent && arriving.Firsthand && arriving.Mode > registry.ModeNone
	return (arriving.Via == Origin || passedOn) && held.State == Record && held.Confirmed > arriving.Confirmed
}

const (
	relaySlack = 2 * time.Second // allows for the ages of a cache in between, which come in whole seconds
	clockSlack = 5 * time.Second // allows for wall clocks that differ, and for a watch that lags
)

// confirmedLater reports whether the arriving answer is a copy of an older state than the held one.
func confirmedLater(held, arriving Answer) bool {
	lead := held.Confirmed - arriving.Confirmed
	deleted := held.State == Absent
	if deleted && (arriving.State == Absent || !held.Usable) {
		return false
	}
	switch arriving.Via {
	case Owner, Peer:
		// After an invalidation, a copy that considers it is better than an answer that does not. But
		// in an outage nobody can confirm the copy, and a name that was denied must stay gone.
		// The simulation finds a copy that undoes a deletion, and TestDecide guards the rest.
		if deleted && arriving.Via == Peer && lead > 0 {
			return true
		}
		return lead >= 0 && held.Mode == registry.ModeNone
	case Parent:
		if deleted { // even the same parent may have evicted its absence, and taken a peer's copy
			return lead > 0
		}
		order, _ := arriving.Revision.Compare(held.Revision)
		differs := arriving.State == Absent || arriving.Content != held.Content
		return lead > 0 && held.Usable && differs && order <= 0 && !sameConnection(held, arriving)
	case Notice: // the name was created again
		return lead >= clockSlack // TestDecide guards this
	case Relay:
		repeats := arriving.Revision == held.Revision && held.Revision != registry.Revision{}
		return lead >= relaySlack && !repeats // TestDecide guards this
	}
	return false
}

// compareRevisions returns whether the arriving record is older (-1) or newer (+1) by the
// registry's own order, or 0.
//
// Each source begins an epoch when it notices a reset, and knows none when it starts. So a lower
// epoch does not show that an answer is from before a reset. It does only for a member's copy that
// differs although no change was announced, because that member has missed the reset.
func compareRevisions(held, arriving Answer) int {
	missedReset := fromMember(arriving) && held.Mode == registry.ModeNone && arriving.Content != held.Content
	if !missedReset {
		arriving.Revision.Epoch = max(arriving.Revision.Epoch, held.Revision.Epoch)
	}
	order, _ := arriving.Revision.Compare(held.Revision)
	return order
}

// mayBeRestored reports whether a lower revision is to be believed. A source notices a reset by the
// revision that it is asked to confirm, and after a hard invalidation it is given none.
func mayBeRestored(held, arriving Answer) bool {
	return held.Mode == registry.ModeHard && (arriving.Via == Latest || fromMember(arriving))
}

func fromMember(a Answer) bool { return a.Via == Owner || a.Via == Peer }
