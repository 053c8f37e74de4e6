package protocol

// Durations and limits of the protocol. Its guarantees depend only on
// reachWindow and fenceAfter.
const (
	heartbeatEvery = Second
	askAlong       = heartbeatEvery / 2 // a reply carries a heartbeat of its own if the last one is this old, which saves the next
	checkEach      = Millisecond / 20   // for each stream, checkStreams waits so long before it runs again
	silentAfter    = 2500 * Millisecond // a stream on which nothing arrived is closed, but see silenceLimit
	heardWithin    = 3 * Second

	// A node is synced for reachWindow after it sent the heartbeats by which it
	// reached a majority, measured by its own clock. The origin of a record
	// waits for fenceAfter, measured by the origin's clock. The difference is
	// how far two clocks may drift apart in that time.
	reachWindow = 3800 * Millisecond
	fenceAfter  = 4 * Second

	pullAfter   = 50 * Millisecond  // then a missing record is requested
	pullAgain   = 500 * Millisecond // then another node is asked
	pullMost    = 4096              // records in one answer
	pullsAtOnce = 1024              // requests under way; one for each epoch of an old cluster would overflow the stream
	goneAfter   = Second            // then records that no peer can send are set aside, or raised if they were truncated
	lostAfter   = 30 * Second       // then everything is raised in place of records that their origin does not have

	truncateEvery = 10 * Second
	truncateLeast = 1024 // records that are truncated at once, at least

	gatherFor = Second // nodes without a cluster look for each other for at least so long
	leaveFor  = 5 * Second
)

// A Config says who a node is and what is on its disk.
type Config struct {
	Self    Hello
	Join    bool     // there are addresses at which to look for a cluster
	Alone   Time     // with Join: the node begins a cluster after this time, although some addresses are silent
	Expect  int      // the node begins no cluster before so many nodes have met, itself included; 0: more than there are silent addresses
	Silent  int      // as in [Searched], until the first of these
	Raise   Time     // the least time between two raises of everything; 0: a second
	Marks   []Mark   // what the journal has logged
	Members []Member // as they were last saved

	// Cluster is a random id for the cluster, which this node uses if that has none yet.
	// With 0, it gives none.
	Cluster NodeID

	// KeepRows is how many rows of members that are out stay when older ones are
	// dropped; 0: 32.
	KeepRows int

	// CheckpointAt is how many ended epochs make a [Checkpoint]. With 0, the node takes checkpoints for
	// invalidations, and no peer makes one.
	CheckpointAt    int
	KeepCheckpoints int      // older checkpoints are folded in turn; 0: 16
	Checkpoints     []Record // those in the journal

	// Applied has the records that earlier cores in this process applied, and
	// that Marks lack. Successor sets it.
	Applied map[EpochID]Ranges
}

// A Core is the protocol of one node. It is not safe for concurrent use.
type Core struct {
	config  Config
	start   Time
	now     Time
	effects []Effect

	own         *epoch // this node's present epoch
	issued      uint64 // the last sequence in own
	epochs      map[EpochID]*epoch
	withHoles   map[EpochID]*epoch
	holesSorted []*epoch // those of withHoles, and some that were; nil: not made since one was added
	withAside   map[EpochID]*epoch
	lastChanged *epoch // the end of the list that noteChange keeps
	changes     uint64 // the number of the last change of any epoch
	checkpoints checkpoints

	members        map[NodeID]Member
	partings       partings // members that are out, and may not know it
	membersVersion uint64   // rises with each change of the members
	savedVersion   uint64   // the membersVersion that was last saved
	expelled       bool     // a member was expelled since closeExpelled last ran
	expelling      []Expel  // members whose keys are not barred yet
	roster         roster
	formation      formation

	peers map[Conn]*peer
	// Sorted by Conn, so that runs can be repeated. Each change makes a copy,
	// because loops over the list close streams.
	peersInOrder  []*peer
	streams       map[NodeID]*peer // the stream in use with each node
	nodes         map[NodeID]*node // all that have sent something
	lastHeartbeat uint64

	entry         entry
	searched      bool // all addresses that could know of a cluster are connected
	silent        int  // see [Searched]
	refused       bool // a node that may know of a cluster keeps this one out
	lastRefused   Time // when refused was last true; 0: never
	leave         leave
	synced        Time // until when this node is synced; 0: it is not
	syncedTold    bool // the caller has been told
	recheckSynced bool // synced may end earlier than the caller was told
	reach         reach
	terms         Terms
	inherited     Time // see [Core.Inherited]

	waits          waits
	absences       absences
	starvation     starvation
	tally          tally
	sent           []milestone // see noteSent
	raisedAt       Time
	raised         bool // raisedAt is set
	truncatedAt    Time
	streamsChecked Time // see checkStreams
	ended          bool // see renew and stop
}

// New returns the core of a node that starts now.
func New(now Time, config Config) *Core {
	c := &Core{config: config, silent: config.Silent, start: now, now: now, truncatedAt: now, absences: absences{since: now},
		epochs: map[EpochID]*epoch{}, withHoles: map[EpochID]*epoch{}, withAside: map[EpochID]*epoch{},
		members: map[NodeID]Member{}, partings: partings{of: map[NodeID]*parting{}},
		peers: map[Conn]*peer{}, streams: map[NodeID]*peer{}, nodes: map[NodeID]*node{},
		reach: reach{unreached: map[*node]bool{}}, formation: formation{seeking: config.Join}}
	for _, m := range config.Marks {
		e := c.epoch(m.EpochID)
		e.start, e.hard, e.newest = m.Start, m.Hard, m.Newest
		e.logged, e.have = m.Logged.Clone(), m.Logged.Clone()
		e.noteExists(m.Logged.Max(), now)
		c.checkHoles(e)
		c.noteChange(e)
	}
	c.own = c.epoch(EpochID{Origin: config.Self.Node, Epoch: config.Self.Epoch})
	c.own.issuedHere = true
	if c.config.Raise == 0 {
		c.config.Raise = Second
	}
	if c.config.KeepRows == 0 {
		c.config.KeepRows = keptRows
	}
	if c.config.KeepCheckpoints == 0 {
		c.config.KeepCheckpoints = keptCheckpoints
	}
	c.issued = c.own.logged.Max()
	c.beginCheckpoints()
	for _, m := range config.Members {
		if c.members[m.ID] = m; m.Out && m.ID != config.Self.Node && !m.Key {
			c.beginParting(m.ID, false) // the disk does not say how long ago it went out
		}
	}
	me := c.members[config.Self.Node]
	c.entry.done = me.Counts()
	return c
}

// Step tells the core of an event and returns the effects that the caller has
// to carry out. The time must not decrease from one call to the next.
func (c *Core) Step(now Time, e Event) []Effect {
	if c.ended {
		return nil
	}
	c.effects = nil
	c.advance(now)
	switch e := e.(type) {
	case Tick:
		c.tick()
	case Connected:
		c.connect(e)
	case Disconnected:
		c.disconnect(e.Conn)
	case Overflowed:
		if p := c.peers[e.Conn]; p != nil {
			p.sendAllAgain()
		}
	case Received:
		if p := c.peers[e.Conn]; p != nil {
			c.receive(p, e.Frame)
		}
	case Shown:
		c.noteHint(e.ID)
	case Issued:
		c.sendIssued(e)
	case Logged:
		c.noteLogged(e.Records)
	case Raised:
		c.noteRaised(e.Adopted)
	case Truncated:
		if t := c.epoch(e.EpochID); e.Start > t.start {
			t.start, t.hard = e.Start, max(t.hard, e.Hard)
			c.noteChange(t)
		}
	case Await:
		c.await(wait{token: e.Token, id: e.ID, level: e.Level})
	case Unawait:
		c.unawait(e.Tokens)
	case Searched:
		c.searched, c.refused, c.silent = e.All, e.Refused, e.Silent
		if e.Refused {
			c.lastRefused = c.now
		}
		c.noteSeeking(e.Seeking)
	case Show:
		c.show(c.peers[e.Conn])
	case Moved:
		c.config.Self.Address = e.Address
	case Forget:
		c.forget(e.Node)
	case Expel:
		c.expel(e)
	case Leave:
		c.beginLeave(e)
	case Stop:
		c.stop()
	}
	c.afterStep()
	return c.effects
}

func (c *Core) do(e Effect) { c.effects = append(c.effects, e) }

// Rests reports whether nothing is due soon but heartbeats, which may be late.
func (c *Core) Rests() bool {
	return c.entry.done && c.leave.stage == staying && len(c.withHoles) == 0 && len(c.waits.list) == 0
}

// tick does what has become due.
func (c *Core) tick() {
	if c.now-c.streamsChecked >= checkEach*Time(len(c.peersInOrder)) {
		c.checkStreams()
		c.findAbsent()
		c.noteSucceeded()
	}
	c.fillHoles()
	c.replaceLost()
	c.truncate()
	c.foldEnded()
	c.endPartings()
	c.waits.recheck = c.waits.recheck || c.waits.timed
}

// checkStreams closes silent streams and sends heartbeats on the others.
func (c *Core) checkStreams() {
	c.streamsChecked = c.now
	for _, p := range c.peersInOrder {
		switch {
		case c.now-p.receivedAt > c.silenceLimit(p):
			c.close(p, ReasonSilent)
		case p.accepted && c.now-p.askedAt >= heartbeatEvery:
			c.sendState(p, true)
		}
	}
	c.recheckSynced = c.recheckSynced || c.reach.advanced
}

// afterStep does what may have become possible by a step.
func (c *Core) afterStep() {
	if c.ended {
		return
	}
	c.writeCheckpoints()
	c.tellDropped()
	c.continueExpelling()
	c.closeExpelled()
	c.enter()
	c.establish()
	c.continueLeaving()
	c.renewReach()
	c.answerWaits()
	if list := c.unsavedMembers(); list != nil {
		c.do(Save{list})
	}
	c.tellSynced()
}

// renew ends this core. The caller begins another one.
func (c *Core) renew(identity bool, why Reason) {
	c.ended = true
	c.effects = append(c.effects, Synced{0}, Renew{Identity: identity, Reason: why})
}
