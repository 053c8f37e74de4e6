package simulator

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/base/eventqueue"
)

// A Config describes a run.
type Config struct {
	Seed    uint64
	Sites   int
	PerSite int           // leaves; two of them are the parents of the others
	For     time.Duration // how long things fail; the fleet then has time to recover
	Fault   Fault
}

// A Fault breaks one rule of the protocol.
type Fault string

// These are the faults.
const (
	NoTransit      Fault = "a copy's age leaves out the time on the way"
	NoStamp        Fault = "a copy counts as read when it arrives"
	NoAhead        Fault = "a leaf ignores that its parent is behind"
	NoRaise        Fault = "a leaf ignores that records are gone"
	MildRaise      Fault = "records that are gone never count as hard"
	NewLease       Fault = "each parent starts the lease anew"
	OwnLease       Fault = "each member goes by its own setting"
	ShortHold      Fault = "a member forgets the lease that it had before"
	NoSleep        Fault = "a leaf's clock stops while it sleeps"
	NoScope        Fault = "marks outlast a change of rights"
	NoHold         Fault = "copies ignore the leaf's own invalidations"
	NoOutbox       Fault = "a restart empties the outbox"
	KeepLeaves     Fault = "a parent remembers leaves that have gone"
	NoTally        Fault = "a leaf confirms for leaves of its own that are gone"
	RingMakesLease Fault = "a leaf grants a lease that it does not have"
	NoLedger       Fault = "a hard record that is gone covers everything"
	NoDoubt        Fault = "a leaf takes rebuilt members for the old ones"
	NoStrangers    Fault = "a leaf refuses rebuilt members"
)

// A Check is one promise.
type Check string

// These are the checks.
const (
	CheckAge      Check = "no age is too low"
	CheckLease    Check = "nothing covered is fresh after the lease"
	CheckHard     Check = "a synced leaf serves nothing that is covered with hard"
	CheckAnswer   Check = "a name that nobody invalidates with hard stays servable"
	CheckOrder    Check = "a leaf does not go back behind an invalidation that it has applied"
	CheckRing     Check = "a ring of leaves is not synced"
	CheckRecovery Check = "the fleet recovers"
	CheckState    Check = "the members keep nothing of leaves"
)

// A Result says what happened in a run.
type Result struct {
	Violations map[Check]string // the first of each check

	Steps, Connections, Restarts, Dropped int // Dropped: connections of slow leaves
	Records, Requests, Waits, Raises      int
	Confirmed                             int // waits that ended before the lease
	Answers, Fresh                        int // that were checked
	Withdrawals, Rebuilds                 int
	MemberStarts, MostEpochs              int // MostEpochs: in the marks of a leaf
	// The connections and the bytes of marks that all members have before any leaf has
	// come, and after all have gone.
	Before, After State
}

// A State is what the members hold.
type State struct{ Leaves, MarkBytes int }

const (
	names    = 8
	ttl      = 40 * time.Second
	drift    = 0.02 // a clock is so much fast or slow at most
	recovery = 60 * time.Second
)

// limits are small, so that records are gone and epochs are folded in a short run.
var limits = core.Limits{Bytes: 6000, Keep: 30 * time.Second, Epochs: 6, Ledger: 2000}

type sim struct {
	Config
	Result
	rand    *rand.Rand
	now     time.Duration
	queue   eventqueue.Queue[time.Duration]
	calm    bool // nothing fails any more
	members [3]*member
	leaves  []*leaf
	ring    [2]*leaf
	cutTill []time.Duration // by site: until when it cannot reach the members
	truth   truth

	rebuiltAt time.Duration // no member starts earlier
}

// Run runs a fleet.
func Run(c Config) Result {
	s := &sim{Config: c, rand: rand.New(rand.NewPCG(c.Seed, 1)), now: time.Second, cutTill: make([]time.Duration, c.Sites)}
	s.Violations = map[Check]string{}
	s.truth = truth{confirmed: map[protocol.RecordID]bool{}, requested: map[version]*leaf{}}
	s.startMembers()
	s.runFor(5 * time.Second)
	s.Before = s.membersState()
	s.startLeaves()
	s.startFaults()
	s.runFor(c.For)
	s.calm = true
	s.runFor(recovery)
	s.checkRecovered()
	for _, l := range s.leaves {
		l.stop()
	}
	s.runFor(2 * timeout)
	s.checkState()
	return s.Result
}

func (s *sim) runFor(d time.Duration) {
	end := s.now + d
	for at, run, ok := s.queue.Next(end); ok; at, run, ok = s.queue.Next(end) {
		s.now = at
		run()
	}
	s.now = end
}

func (s *sim) after(d time.Duration, run func()) {
	s.Steps++
	s.queue.Add(s.now+d, run)
}

// every runs something at random times, on average once in d, until the fleet is calm.
func (s *sim) every(d time.Duration, run func()) {
	s.after(s.upto(2*d), func() {
		if !s.calm {
			run()
			s.every(d, run)
		}
	})
}

func (s *sim) upto(d time.Duration) time.Duration { return time.Duration(s.rand.Int64N(int64(d))) }

func (s *sim) oneIn(n int) bool { return s.rand.IntN(n) == 0 }

func (s *sim) violated(c Check, format string, args ...any) {
	if s.Violations[c] == "" {
		s.Violations[c] = fmt.Sprintf("at %s: ", s.now) + fmt.Sprintf(format, args...)
	}
}
