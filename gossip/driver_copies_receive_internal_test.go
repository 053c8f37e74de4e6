package gossip

import (
	"log/slog"
	"testing"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// offered is a Local that keeps the copies that it is offered.
type offered struct {
	Local
	copies    []registry.Copy
	positions []registry.Position
	position  registry.Position
}

func (o *offered) BeganOn(*uint64, func(uint64, uint64) uint64) (registry.Position, bool) {
	return o.position, true
}

func (o *offered) Offer(cp registry.Copy, _ string, began registry.Position) {
	o.copies, o.positions = append(o.copies, cp), append(o.positions, began)
}

func receiver(t *testing.T) (*driver, *offered) {
	local := &offered{}
	return newDriver(&Node{local: local, peers: newPeers(), log: slog.New(slog.DiscardHandler), ctx: t.Context(), start: time.Now(), events: make(chan driverEvent, 1)}), local
}

func TestACopyAgesOnItsWay(t *testing.T) {
	d, local := receiver(t)
	const way = time.Millisecond
	arrive := func(number uint64, read protocol.Time) {
		d.receiveCopy(&link{}, &arrivingCopy{wanted: true, copyFrame: copyFrame{kind: kindCopy, number: number, read: read, copy: registry.Copy{Age: time.Hour}}})
	}
	arrive(0, 0)
	arrive(0, d.now()-protocol.Time(way))
	if len(local.copies) != 1 || local.copies[0].Age < time.Hour+way {
		t.Errorf("pushed: %+v; want only the copy whose way is known, with that added", local.copies)
	}
	q := &question{conns: map[protocol.Conn]protocol.NodeID{0: 2}, answers: make(chan copyAnswer, 1), asked: 100}
	d.questions.open[1] = q
	arrive(1, 0)
	if age := (<-q.answers).current(func() protocol.Time { return 130 }).Age; age != time.Hour+30 {
		t.Errorf("an answer that came 30 ns after its question is %s old", age)
	}
}

func TestAPeersClockIsNeverOverestimated(t *testing.T) {
	var c peerClock
	const ahead, s = 1000 * protocol.Second, protocol.Second
	c.note(ahead+1*s, 2*s) // a second on its way
	c.note(ahead+3*s, 3*s)
	c.note(ahead+4*s, 9*s)
	if got := c.reached(13*s) - ahead; got >= 13*s || got < 13*s-10*protocol.Millisecond {
		t.Errorf("after 13 s the peer's clock has reached %d ns", got)
	}
}

func TestALongCopyIsJudgedAtItsHead(t *testing.T) {
	d, local := receiver(t)
	l, key := &link{}, registry.Key{Registry: "r", Name: "web"}
	head := copyFrame{kind: kindHead, read: 1, ask: registry.Ask{Key: key}}
	local.position = 1
	d.receiveCopy(l, &arrivingCopy{copyFrame: head, wanted: true})
	local.position = 2 // the peer has shown more since, which the copy does not consider
	entry := registry.AppendEntry(nil, &registry.Entry{Key: key})
	d.receivePiece(l, copyFrame{number: uint64(len(entry) - 1), piece: entry[:1]})
	d.receivePiece(l, copyFrame{piece: entry[1:]})
	(<-d.events).run(d)
	if len(local.copies) != 1 || local.copies[0].Key != key || local.positions[0] != 1 {
		t.Errorf("offered %+v at %v", local.copies, local.positions)
	}
	if d.receivePiece(l, copyFrame{}) == nil {
		t.Error("a piece without a head is taken")
	}

	q := &question{conns: map[protocol.Conn]protocol.NodeID{0: 2}, answers: make(chan copyAnswer, 2)}
	d.questions.open[1], head.number = q, 1
	d.receiveCopy(l, &arrivingCopy{copyFrame: head, wanted: true})
	d.receivePiece(l, copyFrame{})
	if len(q.answers) != 1 || len(d.questions.open) != 0 {
		t.Error("the caller still waits for a copy that was withdrawn")
	}
}
