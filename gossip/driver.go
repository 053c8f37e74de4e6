package gossip

import (
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/transport"
)

// A driver runs the protocol's core: it passes events to the core, and carries
// out the effects. Only one goroutine uses it. [Node] has no pointer to it, so
// other goroutines have to use [Node.onDriver].
//
// The driver must not wait. So it calls no method of Node that waits for the
// driver, and work that takes time runs in other goroutines, see
// [driver.runAsync].
type driver struct {
	*Node

	core     *protocol.Core
	life     uint64         // counts the cores that this driver has had
	identity protocol.Hello // what this node said of itself when the present core began
	streams  map[protocol.Conn]*transport.Stream
	encoded  encodedRecords

	waiters    waiters
	questions  questions
	links      map[protocol.Conn]*link
	memberFile memberFile
	unlogged   unlogged

	certified     map[protocol.NodeID][]protocol.NodeID // see noteCertified
	keyComparison keyComparison
	keySharing    keySharing
	syncedLog     syncedLog
	announcements announcements

	standingMoved bool // synced has changed in this step
	beganEmpty    bool // the present core began without members
	expelled      bool // it was logged that this node is expelled
	silence       silence
	replaced      protocol.Member // the last one that forgetReplaced forgot
}

func newDriver(n *Node) *driver {
	return &driver{Node: n, streams: map[protocol.Conn]*transport.Stream{},
		waiters: waiters{byToken: map[uint64]*waiter{}}, questions: questions{open: map[uint64]*question{}, interrupted: map[protocol.NodeID]time.Time{}},
		links: map[protocol.Conn]*link{}, announcements: newAnnouncements(), keySharing: keySharing{}}
}

const (
	tickEvery = 10 * time.Millisecond // unless the core rests
	// checkEvery is how often the driver checks which nodes may own keys, and
	// whether the journal has another id or epoch. A core that rests gets its
	// ticks then, so that an idle node wakes less often.
	checkEvery = 100 * time.Millisecond
	// retryEvery is how often the driver repeats what the disk failed to do in
	// time, and looks for problems of members.
	retryEvery = time.Second
)

// drive runs the core until the node is closed.
func (d *driver) drive() {
	tick, check, retry := time.NewTicker(tickEvery), time.NewTicker(checkEvery), time.NewTicker(retryEvery)
	defer tick.Stop()
	defer check.Stop()
	defer retry.Stop()
	for rests := false; ; {
		if now := d.core.Rests(); now != rests {
			if rests = now; rests {
				tick.Stop()
			} else {
				tick.Reset(tickEvery)
			}
		}
		select {
		case <-d.ctx.Done():
			d.saveLast()
			return
		case <-tick.C:
			d.step(protocol.Tick{})
		case <-retry.C:
			d.saveMembers()
			d.forgetSilent()
			d.findUnlogged()
			d.noteProblems()
			d.sendStamps()
		case <-check.C:
			d.step(protocol.Tick{})
			d.toMeet.Store(new(d.core.ToMeet()))
			d.expects.Store(int64(d.core.Expects()))
			d.followJournal()
			d.tellFollower()
			d.noteOwners()
			d.forgetReplaced()
			d.noteExpelled()
			d.logSynced()
			d.shareKey()
		case e := <-d.events:
			d.handle(e)
		}
	}
}

// step passes an event to the core, and carries out the effects.
func (d *driver) step(e protocol.Event) { d.stepAt(d.now(), e) }

func (d *driver) stepAt(now protocol.Time, e protocol.Event) {
	if own, ok := e.(protocol.Issued); ok && d.opts.Follower != nil {
		d.opts.Follower.Applied(own.Records)
	}
	life := d.life
	for _, effect := range d.core.Step(now, e) {
		if d.life == life {
			d.do(effect)
		}
	}
	d.encoded = encodedRecords{}
	if d.predecessors.Load() != nil {
		d.notePredecessors()
	}
	if d.standingMoved || d.core.Inherited() > 0 { // only now does the follower have all records of this step
		d.standingMoved = false
		d.tellFollower()
	}
}

// do carries out an effect.
func (d *driver) do(e protocol.Effect) {
	switch e := e.(type) {
	case protocol.Send:
		if s := d.streams[e.Conn]; s != nil {
			d.send(s, e.Frame)
		}
	case protocol.Close:
		d.closeStream(e)
	case protocol.Gossip:
		if m := d.memberlist.Load(); m != nil {
			m.broadcast(e.Record)
		}
	case protocol.Log:
		d.applyRecords(e)
	case protocol.Serve:
		d.serveRecords(e)
	case protocol.Raise:
		d.raise(e)
	case protocol.Synced:
		d.noteSynced(e.Until)
	case protocol.Reached:
		d.answerWaiter(e.Token, e.Confirmation)
	case protocol.Delayed:
		d.delays.note(time.Duration(e.By))
	case protocol.Truncate:
		d.truncate(e)
	case protocol.Drop:
		d.drop(e)
	case protocol.Save:
		d.noteMembers(e.Members)
	case protocol.Issue:
		d.issueChange(e.Change)
	case protocol.Renew:
		d.renew(e)
	case protocol.Left:
		d.left <- e
	}
}

// runAsync runs something that takes time, in another goroutine. It passes the
// resulting event to the core, unless the event is nil or another core has
// begun since.
func (d *driver) runAsync(run func(n *Node) protocol.Event) {
	n, life := d.Node, d.life
	n.wg.Go(func() {
		if e := run(n); e != nil {
			n.enqueue(driverEvent{event: e, life: life})
		}
	})
}
