package simulator

import (
	"fmt"
	"math/rand/v2"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// Options say what is simulated.
type Options struct {
	Seed   uint64
	Nodes  int           // at the start
	Length protocol.Time // the time in which faults happen; healing and final checks come after it
	Faults Faults
	// Expect is that of [protocol.Config]. If it is set, nodes know only the address of
	// the first one, and faults begin while they start.
	Expect int
	// CutOff keeps the first node from all others until the faults end. No node
	// waits long for silent addresses then.
	CutOff bool
	// Stranded is the number of dead members on the disk of one more node, which is
	// left from another cluster. Nobody forgets them until the faults end.
	Stranded int
	// Neighbours is the size of a second cluster with the same key. When the faults end,
	// an operator unites the two.
	Neighbours int
	// Rivals are further nodes that look where the others do, but are cut off from them until
	// the faults end. Each side expects only its own nodes, and so begins a cluster.
	Rivals int
	// Shuffles restarts some nodes at each other's addresses, besides the Faults.
	Shuffles bool
	// Absences takes one member after the other away for long, besides the Faults.
	Absences bool
	// Replacements starts new nodes at the addresses of members, besides the Faults. Some
	// of these members are not dead. No operator forgets anybody until the faults end.
	Replacements bool
	// Rolling replaces as many members as there are, each as soon as the probes allow it.
	Rolling bool
	// Stops stops one member after the other cleanly, and starts it again, besides the Faults.
	Stops bool
	Break Break // for testing the simulator itself
	Trace func(format string, args ...any)
}

// A Break violates the protocol on purpose, so that tests can see whether the
// simulator notices.
type Break uint8

// The breaks.
const (
	BreakNothing          Break = iota
	BreakSkipFsync              // records count as durable before their fsync
	BreakDropHole               // a node skips a record and counts it as applied
	BreakApplyAfterInsert       // a fetched record is stored as fresh although it was invalidated meanwhile
	BreakReuseEpoch             // a restarted node continues in its old epoch
	BreakIgnoreGeneration       // a hit is served without looking for invalidations
	BreakCopyUnchecked          // a peer's copy counts as fetched here and now
	BreakKeysUnseen             // a node is let in with any key, even a barred one
	BreakHintUnsyncs            // a node is not synced while it lacks a record of which it had a hint
	BreakHintRaises             // a node raises everything in place of a record of which it had only a hint
	BreakReachUntold            // a node does not announce that it has lost the registry
	BreakOneFingerprint         // all nodes announce the same fingerprint
	BreakUnsyncedUntold         // a node does not tell its peers that it is unsynced
	BreakFenceUntold            // a node does not tell origins which members are absent
	BreakFenceAll               // a node calls members absent whose heartbeats it answers
	BreakReplaceAll             // a node forgets all replaced members at once
	BreakProbeEarly             // a successor passes its probe while its predecessor counts
	BreakGoodbyeUntold          // a node stops without a goodbye
	BreakGoodbyeLate            // a goodbye counts although its sender has started again
	BreakUniteAlways            // a node unites with any cluster that it dials
)

// A Result says what happened in a run.
type Result struct {
	Events     int
	Faults     map[string]int // by kind
	Acked      map[string]int // invalidations by level
	Reads      int            // how many answers of synced nodes were checked
	Heals      []protocol.Time
	Violations []string
}

// A sim is one run.
type sim struct {
	Options
	schedule
	rng *rand.Rand

	nodes    []*node // all that there ever were
	links    map[[2]int]*link
	conns    uint64
	registry map[string]int // the present version of each name
	acks     []*ack
	tokens   uint64
	written  map[protocol.RecordID][]byte                     // the bytes of each record, as issued
	folded   map[protocol.EpochID]map[protocol.EpochID]uint64 // see noteCheckpoint
	frames   uint64
	oldUntil protocol.Time     // until then, the registry may give old answers
	keys     []protocol.NodeID // those that are in use, the newest last
	sick     *node             // the member that is sick or recovers; nil: none
	sickAt   protocol.Time     // when its sickness began
	absence  absence           // the last one
	replaced []*node           // the nodes of the last replacement
	founder  *node             // the node that began the cluster, see checkFounder
	calm     bool              // there are no more faults
	result   Result
}

// upTo returns a time from 0 to d.
func (s *sim) upTo(d protocol.Time) protocol.Time { return protocol.Time(s.rng.Int64N(int64(d) + 1)) }

func (s *sim) chance(percent float64) bool { return s.rng.Float64()*100 < percent }

func (s *sim) trace(format string, args ...any) {
	if s.Trace != nil {
		s.Trace("%10.4f "+format, append([]any{float64(s.now) / 1e9}, args...)...)
	}
}

func (s *sim) violated(format string, args ...any) {
	text := fmt.Sprintf("at %.4f s: ", float64(s.now)/1e9) + fmt.Sprintf(format, args...)
	s.trace("VIOLATION %s", text)
	s.result.Violations = append(s.result.Violations, text)
}

// healLength is how long a run continues after the last fault. It is longer
// than the time for which nodes wait for records that nobody has.
const healLength = 45 * protocol.Second

// Run simulates a cluster until everything is checked, or until a promise is
// broken.
func Run(o Options) Result {
	s := &sim{Options: o, rng: rand.New(rand.NewPCG(o.Seed, 0x65646765)), schedule: schedule{now: protocol.Second},
		links: map[[2]int]*link{}, registry: map[string]int{}, written: map[protocol.RecordID][]byte{},
		folded: map[protocol.EpochID]map[protocol.EpochID]uint64{},
		result: Result{Faults: map[string]int{}, Acked: map[string]int{}}}
	(o.Faults & standing &^ PeerCopies).Each(func(_ Faults, name string) { s.result.Faults[name]++ })
	if o.Faults&Expels != 0 {
		s.keys = []protocol.NodeID{protocol.NodeID(s.rng.Uint64())}
	}
	for range o.Nodes {
		s.addNode()
	}
	s.addSecondCluster()
	if o.CutOff {
		s.cutOffFirst()
	}
	if o.Stranded > 0 {
		s.after(12*protocol.Second, s.addStranded)
	}
	starts, quiet := protocol.Second, 10*protocol.Second
	if o.Expect > 0 {
		starts, quiet = 4*protocol.Second, 0
	}
	for _, n := range s.nodes {
		s.after(s.upTo(starts), func() { s.boot(n) })
	}
	s.after(8*protocol.Second, s.work)
	s.after(quiet, s.makeFaults)
	if o.Absences {
		s.after(quiet, s.makeAbsences)
	}
	if o.Replacements {
		s.after(quiet, s.makeReplacements)
	}
	if o.Shuffles {
		s.after(quiet, s.makeShuffles)
	}
	if o.Rolling {
		s.after(quiet, func() { s.roll(o.Nodes, s.now) })
	}
	if o.Stops {
		s.after(quiet, s.makeStops)
	}
	s.after(10*protocol.Second, s.audit)
	s.after(10*protocol.Second, s.operate)
	s.after(10*protocol.Second, s.auditOwners)
	s.runUntil(o.Length)
	s.calmDown()
	s.runUntil(s.now + healLength)
	// A node that lost its disk had to wait for the new key, and now catches
	// up.
	if s.result.Faults[faultNames[index(Expels)]] > 0 {
		s.runUntil(s.now + healLength)
	}
	if len(s.result.Violations) == 0 {
		s.checkHealed()
		s.checkUnited()
		s.checkOwners()
	}
	return s.result
}

func (s *sim) runUntil(end protocol.Time) {
	for len(s.result.Violations) == 0 && s.next(end) {
		s.result.Events++
	}
	s.now = max(s.now, end)
}
