package core

import (
	"fmt"
	"math"
	"slices"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

const (
	// MostRequest is the size of the longest invalidation that can go up.
	MostRequest = 1<<20 - 64
	// Window is how many requests a leaf sends before it has an answer.
	Window = 256
	// Requests of more than MostSmall bytes have a queue and a window of their own, so that
	// small ones overtake them.
	MostSmall   = 4 << 10
	largeWindow = 256 << 10

	outboxBytes = 16 << 20 // of the requests that no majority has yet
	endedBytes  = 4 << 20  // of the others, which callers may still ask about
)

// A Result says how far one of the leaf's own invalidations has got.
type Result struct {
	Level        registry.Level // the highest that it has reached
	Confirmation registry.Confirmation
	Refusal      string // why it gets no further; "": it may
	Full         bool   // it was refused because the outbox is full
}

// Reaches reports whether the invalidation has reached a level.
func (r Result) Reaches(level registry.Level) bool { return rank(r.Level) >= rank(level) }

func rank(level registry.Level) int {
	return slices.Index([]registry.Level{registry.LevelLocal, registry.LevelQuorum, registry.LevelAll, registry.LevelFleet}, level)
}

type request struct {
	protocol.Record
	Result
	number   uint64
	position registry.Position
	want     registry.Level

	// These fields are about the present connection.
	queued bool
	asked  registry.Level // the level of the answer that is outstanding; "": none is
	id     string         // the parent's; "": it has not taken the request
}

func (r *request) open() bool { return r.Refusal == "" && !r.Reaches(registry.LevelQuorum) }

// largeBytes is 0 for a small request.
func (r *request) largeBytes() int {
	if len(r.Raw) <= MostSmall {
		return 0
	}
	return len(r.Raw)
}

type outbox struct {
	last     uint64
	byID     map[protocol.RecordID]*request
	byNumber map[uint64]*request
	queue    []*request // those for which a frame is to be sent
	large    []*request // the same, for large ones that must go up whole
	untaken  []*request // by position; only the first is sure to be open and not taken
	ended    []*request // oldest first
	paused   bool       // the parent is busy

	open, openBytes, endedBytes int
	flying, flyingLarge         int // requests without an answer, and the bytes of the large ones
}

func newOutbox() outbox {
	return outbox{byID: map[protocol.RecordID]*request{}, byNumber: map[uint64]*request{}}
}

// Submit adds an invalidation that the leaf has applied at a position, under its own id.
// refusal is why the parent would refuse it, if that is known.
func (l *Leaf) Submit(record protocol.Record, position registry.Position, refusal string) {
	o := &l.outbox
	o.last++
	r := &request{Record: record, Result: Result{Level: registry.LevelLocal}, number: o.last, position: position, want: registry.LevelQuorum}
	o.byID[r.ID], o.byNumber[r.number] = r, r
	o.open, o.openBytes = o.open+1, o.openBytes+Cost(r.Raw)
	switch {
	case refusal != "":
		r.Refusal = refusal
	case len(r.Raw) > MostRequest:
		r.Refusal = fmt.Sprintf("it has %d bytes, and a leaf passes on at most %d: split it", len(r.Raw), MostRequest)
	case o.openBytes > outboxBytes:
		r.Refusal, r.Full = fmt.Sprintf("%d others wait for the members already", o.open-1), true
	default:
		o.hold(r)
		o.enqueue(r)
		l.sendRequests()
		return
	}
	o.end(r)
	l.host.Ended(r.ID, r.Result)
}

// Want asks for a level of an invalidation, and returns how far it has got. ok is false
// if the leaf does not know the invalidation.
func (l *Leaf) Want(id protocol.RecordID, level registry.Level) (result Result, ok bool) {
	r := l.outbox.byID[id]
	if r == nil {
		return Result{}, false
	}
	if rank(level) > rank(r.want) {
		r.want = level
		l.outbox.enqueue(r)
		l.sendRequests()
	}
	return r.Result, true
}

// Follow returns how far an invalidation has got. It asks for the members that were missing,
// if that needs no further request.
func (l *Leaf) Follow(id protocol.RecordID) Result {
	level := registry.LevelLocal
	if r := l.outbox.byID[id]; r != nil && r.id != "" {
		level = registry.LevelAll
	}
	result, _ := l.Want(id, level)
	return result
}

// Outbox returns how many of the leaf's invalidations no majority has yet.
func (l *Leaf) Outbox() int { return l.outbox.open }

// hold keeps copies from counting as newer than a request, until the parent has taken it.
func (o *outbox) hold(r *request) {
	at := len(o.untaken)
	for at > 0 && o.untaken[at-1].position > r.position {
		at--
	}
	o.untaken = slices.Insert(o.untaken, at, r)
}

func (o *outbox) firstUntaken() registry.Position {
	for len(o.untaken) > 0 && (!o.untaken[0].open() || o.untaken[0].id != "") {
		o.untaken[0], o.untaken = nil, o.untaken[1:]
	}
	if len(o.untaken) == 0 {
		return math.MaxUint64
	}
	return o.untaken[0].position
}

func (o *outbox) enqueue(r *request) {
	switch {
	case r.queued || r.asked != "" || r.Refusal != "" || r.Reaches(r.want):
	case r.largeBytes() > 0 && (r.open() || r.id == ""):
		r.queued, o.large = true, append(o.large, r)
	default:
		r.queued, o.queue = true, append(o.queue, r)
	}
}

// dequeue returns the next request for which there is room, or nil.
func (o *outbox) dequeue() *request {
	from := &o.queue
	if len(o.large) > 0 && o.flyingLarge < largeWindow {
		from = &o.large
	}
	if len(*from) == 0 || o.paused || o.flying >= Window {
		return nil
	}
	r := (*from)[0]
	(*from)[0], *from, r.queued = nil, (*from)[1:], false
	return r
}

// end moves a request that is no longer open to those that are only remembered.
func (o *outbox) end(r *request) {
	o.open, o.openBytes = o.open-1, o.openBytes-Cost(r.Raw)
	o.ended, o.endedBytes = append(o.ended, r), o.endedBytes+Cost(r.Raw)
	for o.endedBytes > endedBytes && len(o.ended) > 1 {
		old := o.ended[0]
		o.ended[0], o.ended, o.endedBytes = nil, o.ended[1:], o.endedBytes-Cost(old.Raw)
		delete(o.byID, old.ID)
		if old.asked == "" {
			delete(o.byNumber, old.number)
		}
		old.want = old.Level
	}
	o.firstUntaken()
}

// disconnected forgets what the parent has taken, because the next one knows nothing of it.
func (o *outbox) disconnected() {
	all := make([]*request, 0, len(o.byID))
	clear(o.byNumber)
	for _, r := range o.byID {
		all, o.byNumber[r.number] = append(all, r), r
	}
	slices.SortFunc(all, func(a, b *request) int { return int(a.number - b.number) })
	o.queue, o.large, o.untaken, o.flying, o.flyingLarge, o.paused = nil, nil, nil, 0, 0, false
	for _, r := range all {
		r.queued, r.asked, r.id = false, "", ""
		if o.enqueue(r); r.open() {
			o.hold(r)
		}
	}
}

func (l *Leaf) sendRequests() {
	o := &l.outbox
	for l.wire != nil {
		switch r := o.dequeue(); {
		case r == nil:
			return
		case r.Reaches(r.want):
		case r.id != "" && !r.open():
			r.asked = r.want
			l.wire.Send(Wait{r.number, r.want, r.id})
		default:
			r.asked, o.flying, o.flyingLarge = registry.LevelQuorum, o.flying+1, o.flyingLarge+r.largeBytes()
			l.wire.Send(Request{r.number, r.Raw})
		}
	}
}

func (o *outbox) taken(t Taken) {
	if r := o.byNumber[t.Number]; r != nil {
		r.id = t.ID
	}
}

func (l *Leaf) answered(a Answer) {
	o := &l.outbox
	r := o.byNumber[a.Number]
	if r == nil || r.asked == "" {
		return
	}
	level, wasOpen := r.asked, r.open()
	if r.asked = ""; level == registry.LevelQuorum {
		o.flying, o.flyingLarge = o.flying-1, o.flyingLarge-r.largeBytes()
	}
	switch {
	case a.Outcome == Busy:
		if wasOpen && r.id != "" { // a parent that is a leaf may have dropped it
			o.hold(r)
		}
		o.paused, r.id = true, ""
	case a.Outcome == Refused:
		r.Refusal = "the parent has refused it: " + a.Reason
	case rank(level) > rank(r.Level):
		r.Level, r.Confirmation = level, a.Confirmation
	}
	if wasOpen && !r.open() {
		o.end(r)
	}
	if o.byID[r.ID] != r {
		delete(o.byNumber, r.number)
	}
	if a.Outcome != Busy {
		l.host.Ended(r.ID, r.Result)
	}
	o.enqueue(r)
	l.sendRequests()
}
