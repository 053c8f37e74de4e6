package protocol

// A node is what this node knows of another one, from all streams that they
// had.
type node struct {
	life             uint64           // its epoch when it showed what follows; 0: it has shown nothing
	shown            map[EpochID]Mark // its marks, by epoch, apart from empty ones
	mayLack          map[EpochID]bool // the epochs of which this node may lack a record that the other one shows
	mayLag           []*epoch         // the epochs in which it lagged as of lagAsOf
	lagAsOf          uint64           // the number of a change
	confirmed        uint64           // it has logged all records of this node's present epoch up to this one
	member           bool             // it is in the roster
	in               bool             // it is in the roster, and counts in majorities
	heard            Time             // when the newest heartbeat that it answered was sent; 0: never
	asked            Time             // as heard, but only for answers in which it said that it has entered
	reached          Time             // this node has everything that the other one had logged at this time; 0: never
	heartbeatAt      Time             // when its last heartbeat arrived; 0: never
	fence            Fence            // the last that it sent about this node's records
	goal             *goal            // the records that are missing before reached can advance
	pulled           Time             // when it was last asked for records, if it has sent none since; 0: it has
	unsynced         bool             // it says that it is not synced
	terms            Terms
	entered          bool   // it says that it has entered
	leaving          bool   // see [State]
	frozen           bool   // see [State]
	readsCheckpoints bool   // see [State]
	admission        *goal  // what it had logged when it first showed this node's entry
	admits           bool   // this node has logged all of admission
	checkedUpto      uint64 // the value of confirmed when noteConfirmed last looked
	timedUpto        uint64 // no delay is measured for records of this node up to this one
	delay            Time   // the delay of that record
}

// A goal has the records that another node had logged at a time, and that this
// node still lacks.
type goal struct {
	time Time
	lack map[EpochID]Ranges
}

func (c *Core) nodeOf(id NodeID) *node {
	n := c.nodes[id]
	if n == nil {
		n = &node{shown: map[EpochID]Mark{}, timedUpto: c.issued}
		c.nodes[id] = n
		c.addToRoster(id, n)
	}
	return n
}

func (n *node) noteLack(id EpochID) {
	if n.mayLack == nil {
		n.mayLack = map[EpochID]bool{}
	}
	n.mayLack[id] = true
}

// noteShown notes a node's mark of one epoch. It reports false if the mark is
// empty or folded.
func (c *Core) noteShown(n *node, m Mark) bool {
	upto, says := m.Logged.Upto(), m.Start > 1 || len(m.Logged) > 0
	if says = says && !c.isNamedByCheckpoint(m.EpochID, m.Logged); says {
		n.shown[m.EpochID] = m
	} else {
		delete(n.shown, m.EpochID)
	}
	if m.EpochID == c.own.EpochID {
		c.tallyNode(n, upto)
	}
	if says && !c.epoch(m.EpochID).have.Covers(m.Logged) {
		n.noteLack(m.EpochID)
	}
	return says
}
