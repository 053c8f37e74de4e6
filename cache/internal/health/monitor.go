package health

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/silence"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

// Options describe a source.
type Options struct {
	Name        string
	Can         registry.Capabilities // Exact stands for a mirror's origin
	OnLeaf      bool                  // the node asks its parent
	Recheck     retry.Backoff         // the pauses after failures; Min is also the time between two tries
	Timeout     time.Duration         // after which a call counts as failed
	HardTimeout time.Duration         // for how long such a call goes on, from its start

	ProbeTimeout time.Duration // for how long probes may bring no answer; 0: a few seconds
}

// A Monitor has the health of one source. It is safe for concurrent use, and calls nobody.
type Monitor struct {
	opts Options

	// Silence says how long clients with a copy wait. The cache tells it of flights, and the monitor of all other answers.
	Silence silence.Meter

	// Lookups read these without the lock. Apart from calls, they are written under it.
	open     atomic.Bool    // the breaker is open
	holds    atomic.Bool    // see [Monitor.Holds]
	peak     atomicDuration // the longest time of the last few answers
	worked   atomicDuration // when the source gave its newest answer that was no error; -1: never
	closedAt atomicDuration // when the breaker last closed; -1: never
	throttle atomicDuration // until when the source has asked for no call at all
	calls    atomic.Uint64

	mu          sync.Mutex    // protects the fields below
	answeredAt  time.Duration // when a call was last answered, if only by a copy or with an error about its name; -1: never
	resumedAt   time.Duration // when the last answer came after a long time without any
	failedAt    time.Duration // when a call last failed, if only for its name
	suspectedAt time.Duration // when a client last waited in vain; 0: never
	lateAt      time.Duration // when the last answer came that took far longer than those before it; 0: never
	throttledAt time.Duration // when the source asked for the pause in throttle
	triedAt     time.Duration // when the last try began
	nextTry     time.Duration
	overdue     int          // how many overdue calls are under way
	lost        fault.Reason // why the other nodes do this one's work for the source; zero: they do not
	streak      streak
	timeouts    timeouts
	breaker     breaker
	probes      probes
	stall       stall
	notes       notes
}

// A streak is the failures since the last answer.
type streak struct {
	failures    int
	began, last time.Duration // when the first and the last call failed
	tryAt       time.Duration // when the last failure allows a try
	name        string        // of the last failure that concerned a single name
	onlyClient  bool          // only a client can ask for that name
	timedOut    bool          // the last failure was a timeout
	refused     bool          // the source has throttled the node, or refused its credentials
	confirmed   bool          // probes have failed too
}

// timeouts tell a source that hangs from a name that does. The breaker needs more failures for
// that, and each of them would keep a client waiting.
type timeouts struct {
	name    string // the last name that has timed out since a call ended in time
	several bool   // another name has too
}

// New returns the monitor of a source that is up.
func New(o Options) *Monitor {
	m := &Monitor{opts: o, answeredAt: -1, triedAt: -forever / 2}
	m.worked.Store(-1)
	m.closedAt.Store(-1)
	m.notes.heard, m.notes.confirmed, m.notes.passedAt, m.notes.downSince = -1, -1, -1, -1
	return m
}

// Inherit copies what was known before a reload. m must not be in use yet. Unless same is set, the
// reload has changed the source's shape. Often only the adapter or a credential is new then, and the
// source hangs as before. m would take several timeouts to learn that, so it begins as Suspect, and
// with a check: the reload may as well have ended the outage, and no client may come to show which it is.
func (m *Monitor) Inherit(old *Monitor, same bool, now time.Duration) {
	old.mu.Lock()
	defer old.mu.Unlock()
	suspect := old.stateLocked(now) > Up
	if suspect {
		m.suspectedAt = now
	}
	if !same {
		m.inheritTimes(old, now)
		if suspect && m.opts.Can.Exact == old.opts.Can.Exact {
			m.probes = probes{names: slices.Clone(old.probes.names), last: now - checkEvery, pingFailed: true}
		}
		return
	}
	m.Silence.Hint(now, old.Silence.Length(now))
	m.open.Store(old.open.Load())
	m.worked.Store(old.worked.Load())
	m.closedAt.Store(old.closedAt.Load())
	m.throttle.Store(old.throttle.Load())
	m.calls.Store(old.calls.Load())
	m.answeredAt, m.resumedAt, m.failedAt, m.throttledAt = old.answeredAt, old.resumedAt, old.failedAt, old.throttledAt
	m.lost, m.streak = old.lost, old.streak
	b, p := &old.breaker, &old.probes
	m.breaker = breaker{unreached: b.unreached, window: b.window, attempts: b.attempts, nextTurn: b.nextTurn}
	m.probes = probes{names: slices.Clone(p.names), took: p.took, fails: p.fails, newFailure: p.newFailure, peerReached: p.peerReached}
	m.notes = old.notes
	m.notes.passed.paths = slices.Clone(old.notes.passed.paths)
}

// A Plan is what the cache has to do. The zero value is nothing.
type Plan struct {
	Wake      bool // call [Monitor.Next] soon
	Opened    bool // the breaker has opened
	Closed    bool // the breaker has closed
	Recovered bool // back-offs have ended, see [Monitor.Pause]
	Held      bool // the result of [Monitor.Holds] has changed

	DoubtList bool          // the list of names proves no absence until its watch gives a sign of life
	End       Watches       // these watches may hang without knowing it, and begin anew
	Silent    Verdict       // on the watches that have given no sign of life since Since
	Since     time.Duration // when the source began to hang

	Probe Probe         // to be made now, unless it is zero
	Again time.Duration // only of Next: how soon time alone may change something

	Log News
}

// Watches selects some watches of a source.
type Watches uint8

// The zero value selects none.
const (
	SyncedWatches Watches = iota + 1 // those that confirm entries, if they may hang unnoticed; the others keep their back-off
	AllWatches
)

// News are the lines for the log. Each failure is told once, with its reason, and so is its end.
type News struct {
	Down, Lost, PassedFail      string
	Up, Regained, PassedRecover bool
}

const forever = time.Duration(1<<63 - 1)

type atomicDuration struct{ ns atomic.Int64 }

func (a *atomicDuration) Load() time.Duration   { return time.Duration(a.ns.Load()) }
func (a *atomicDuration) Store(d time.Duration) { a.ns.Store(int64(d)) }
