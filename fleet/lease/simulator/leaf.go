package simulator

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

type leaf struct {
	node
	site    int
	parents []*node
	next    int // of parents
	limited bool
	conn    *conn
	core    *core.Leaf
	disk    disk
	saving  bool
	asked   [names]time.Duration
	tickAt  time.Duration // 0: no tick is planned
	done    map[protocol.RecordID]func()
	// applied has, for each name, the version below which this process may call nothing
	// fresh any more.
	applied [names]int
}

// A disk has the entries at once, and invalidations and marks some time later.
type disk struct {
	marks   core.Marks
	ledger  core.Ledger
	covered covered
	outbox  map[uint64]*registry.Invalidation // by sequence
	seq     uint64
}

func (s *sim) startLeaves() {
	members := []*node{&s.members[0].node, &s.members[1].node, &s.members[2].node}
	for site := range s.Sites {
		var tops []*node
		for i := range s.PerSite {
			l := s.newLeaf(fmt.Sprintf("leaf %d of site %d", i, site), site, members)
			if i < 2 {
				tops = append(tops, &l.node)
			} else if l.parents = tops; i%4 == 3 { // a third tier
				l.parents = []*node{&s.leaves[len(s.leaves)-2].node, tops[0]}
			}
		}
	}
	for i := range s.ring {
		s.ring[i] = s.newLeaf(fmt.Sprint("leaf of the ring ", i), 0, members)
	}
	s.after(10*time.Second, s.closeRing)
}

func (s *sim) newLeaf(name string, site int, parents []*node) *leaf {
	l := &leaf{site: site, parents: parents, next: s.rand.IntN(6), disk: disk{outbox: map[uint64]*registry.Invalidation{}}}
	l.node = s.newNode(name, l)
	s.leaves = append(s.leaves, l)
	s.after(s.upto(3*time.Second), l.start)
	return l
}

func (l *leaf) start() {
	l.covered, l.applied, l.saving, l.done = l.disk.covered, [names]int{}, false, map[protocol.RecordID]func(){}
	for name := range l.entries {
		l.entries[name].stale = true
	}
	l.core = core.NewLeaf(l, limits, l.disk.marks)
	l.core.Log().Learn(l.disk.ledger...)
	l.parent = l.core.Parent
	if l.Fault == NoOutbox {
		clear(l.disk.outbox)
	}
	for _, seq := range slices.Sorted(maps.Keys(l.disk.outbox)) {
		l.submit(l.disk.outbox[seq])
	}
	l.wake()
}

func (l *leaf) wake() {
	l.up, l.saving, l.tickAt = true, false, 0
	l.stepped()
	l.dial()
	l.ask()
}

func (l *leaf) stop() {
	if l.conn != nil {
		l.conn.endAtLeaf()
	}
	l.halt()
}

func (l *leaf) dial() {
	l.next++
	p := l.parents[l.next%len(l.parents)]
	_, far := p.role.(*member)
	refuses := l.Fault == NoStrangers && l.Rebuilds > 0
	cut := l.now < l.cutTill[l.site] || refuses
	if !p.up || far && cut {
		l.later(time.Second, l.dial)
		return
	}
	c := &conn{sim: l.sim, parent: p, leaf: l, delay: time.Millisecond, limited: l.limited, atParent: true, atLeaf: true}
	if c.up.conn, c.down.conn = c, c; far {
		c.delay = 100 * time.Millisecond
	}
	rules := ""
	if c.limited && l.Fault != NoScope {
		rules = "even"
	}
	l.Connections++
	l.conn, c.child, p.conns = c, p.parent.Connect(&c.down, rules), append(p.conns, c)
	l.core.Connected(l.clock(), &c.up)
	l.core.Introduce(core.Ticket(l.Connections))
	l.stepped()
}

// ask looks names up, as clients would.
func (l *leaf) ask() {
	name := l.rand.IntN(names)
	if _, _, fresh := l.look(name); !fresh || l.oneIn(4) {
		l.fetch(name)
	}
	l.check()
	l.later(l.upto(2*time.Second), l.ask)
}

func (l *leaf) fromParent(f core.Frame) {
	if w, ok := f.(core.Welcome); ok && w.Adopt != nil && w.Adopt.Scope != l.core.Log().Marks().Scope {
		l.applied = [names]int{} // the leaf is not synced until its new parent is
	}
	if w, ok := f.(core.Welcome); ok && w.Raise == registry.ModeHard && l.Fault != NoLedger {
		_, isLeaf := l.conn.parent.role.(*leaf)
		l.mayLose = l.mayLose || isLeaf && w.Adopt.Folded != 0
	}
	l.core.Received(l.clock(), f)
	l.flush()
	l.stepped()
}

// stepped checks the leaf, and plans its next tick and the saving of its marks.
func (l *leaf) stepped() {
	l.check()
	if due := max(l.core.Due(l.clock()), l.clock()); l.tickAt == 0 || due < l.tickAt {
		l.tickAt = due
		l.later(due-l.clock()+time.Millisecond, func() {
			if l.tickAt == due {
				l.tick()
			}
		})
	}
	if l.core.MustSave() || l.core.Called() != 0 {
		l.save()
	}
}

func (l *leaf) tick() {
	l.tickAt = 0
	l.core.Tick(l.clock())
	l.core.Confirm(l.clock())
	if len(l.parents) > 1 && l.core.Starves(l.clock()) {
		l.conn.endAtLeaf()
	}
	l.save()
	l.stepped()
}

func (l *leaf) save() {
	if l.saving {
		return
	}
	l.saving = true
	call := l.core.Called()
	marks, changes, covered := l.core.Log().Marks(), l.core.Log().Changes(), l.covered
	ledger := l.core.Log().Ledger()
	l.MostEpochs = max(l.MostEpochs, len(marks.List))
	l.later(l.upto(time.Second/2), func() {
		l.saving, l.disk.marks, l.disk.ledger = false, marks, ledger
		for name := range covered {
			l.disk.covered[name].Merge(covered[name])
		}
		l.core.Saved(changes)
		l.core.Logged(l.clock(), call)
	})
}

func (l *leaf) synced() bool { return l.clock() < l.core.Standing().Until }

func (l *leaf) issue(inv *registry.Invalidation, done func()) {
	l.disk.seq++
	inv.Origin, inv.Epoch, inv.Seq = 0, 0, l.disk.seq
	l.disk.outbox[inv.Seq], l.done[recordOf(inv).ID] = inv, done
	l.submit(inv)
}

func (l *leaf) submit(inv *registry.Invalidation) {
	name, position := nameOf(inv), l.apply(inv)
	l.disk.covered[name].Raise(inv.Mode, position)
	l.applied[name] = max(l.applied[name], int(inv.At))
	if l.Fault == NoHold {
		position = math.MaxUint64
	}
	l.core.Submit(recordOf(inv), position, "")
}

// Apply implements core.Host.
func (l *leaf) Apply(records []protocol.Record) registry.Position {
	first := l.position + 1
	for _, r := range records {
		inv, _ := registry.ParseInvalidation(r.Raw)
		if l.apply(inv); len(inv.Selectors) > 0 && l.truth.confirmed[r.ID] {
			l.applied[nameOf(inv)] = max(l.applied[nameOf(inv)], int(inv.At))
		}
	}
	return first
}

// Raise implements core.Host.
func (l *leaf) Raise(mode registry.Mode, why core.Cause) {
	if why == core.UnknownHistory {
		l.applied = [names]int{} // nobody else may know of these
	}
	if why != core.Gap && l.Fault == NoDoubt {
		return
	}
	l.Raises++
	l.position++
	for name := range l.covered {
		l.covered[name].Raise(mode, l.position)
	}
}

// Withdraw implements core.Host.
func (l *leaf) Withdraw(selectors []registry.Selector) {
	l.Withdrawals++
	l.position++
	for _, s := range selectors {
		l.covered[nameIn(s)].Raise(registry.ModeHard, l.position)
	}
}

// Position implements core.Host.
func (l *leaf) Position() registry.Position { return l.position }

// Ended implements core.Host.
func (l *leaf) Ended(id protocol.RecordID, _ core.Result) {
	if done := l.done[id]; done != nil {
		l.later(0, done)
	}
	delete(l.done, id)
	delete(l.disk.outbox, id.Seq)
}
