// Package health decides whether a source answers, and who may call it while it does not. A source
// is a registry, a mirror's origin, or either of them as a leaf sees it through its parent.
//
// Each source has one [Monitor]. The cache tells it what has happened with [Monitor.Observe], and
// lets time pass with [Monitor.Next]. Both return a [Plan], which the cache carries out. Whatever
// the cache does differently in an outage follows from [Monitor.Status] or [Monitor.Admit]. The
// package has no clock and starts no goroutine. Times are durations since the cache was made.
//
// # States
//
//	state    what the node has seen                           what follows
//	Up       the last call was answered                       nothing
//	Suspect  a client or a probe has waited in vain           clients with a copy wait only briefly
//	Failing  the last call has failed                         failed calls are repeated less, and the node probes
//	Slow     overdue calls have opened the breaker just now   as Down, but clients without a copy wait for those calls
//	Down     the breaker is open, or probes have failed too   peers take over, and operators get a fault
//
// In any state, the wait of a client with a copy counts from when the source fell silent, see package silence.
//
// # Calls to a source that fails
//
// A name, a watch or a list that has failed has a [Backoff], whose pause doubles with each failure.
// If many names fail, the breaker opens and pauses all calls in the same way. That spares the source,
// but on its own it would notice the source's return half a minute late. So three kinds of calls look
// for the return:
//
//   - A turn is the one call that an open breaker allows after each pause.
//   - A try is a client's call that passes all pauses. There is one in each Recheck.Min, which is
//     a second by default. A try that fails changes no pause, so without clients nothing is left of it.
//   - A probe is a call that the node makes by itself, when the other calls leave the state open.
//
// One success closes the breaker and ends every back-off, with two exceptions. A source that
// throttles gets the pause that it has asked for. And a name that has failed again after a success
// fails alone, so that other names say nothing about it. Only tries shorten its pause.
//
// # Example
//
// Clients keep asking for twenty names, and the registry refuses connections from 0 s to 40.5 s.
//
//	 0 s   five names fail, so each backs off and the breaker opens         Down
//	 1 s   a lookup gets the breaker's turn and fails; the next is at 3 s   Down
//	 2 s   a lookup gets a try and fails; all others get their copies       Down
//	31 s   the fifth turn fails, and the next is at 61 s                    Down
//	41 s   a try succeeds; all names and watches may call at once           Up
//
// If the last client had left at 35 s, the registry would have got its next call at 61 s.
//
// # Files
//
// event.go has the events and state.go the states. admit.go decides who may call, with the counts of
// breaker.go. probe.go and stall.go decide what time alone causes. report.go has what only operators see.
package health
