package lease

import (
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// MemberOptions configure a [Member].
type MemberOptions struct {
	Lease   time.Duration // between core.LeastLease and core.MostLease
	Journal Journal
	Logger  *slog.Logger         // nil: discard
	Now     func() time.Duration // nil: the time since the machine booted
}

// A Member is the [Parent] on a member of the cluster. It implements gossip.Follower.
type Member struct {
	*Parent
	cluster  Cluster
	journal  Journal
	log      *slog.Logger
	inherits signal // the hold may have risen
	adopted  signal // the marks may have records that the ledger does not know

	saving sync.Mutex // held while the term is written; protects saved
	saved  string

	// Parent.mu protects the fields below.
	term         *core.Term
	moment, hold time.Duration // as of the last call of Stand by a synced member
}

// NewMember returns a member that knows which lease it had before the restart.
func NewMember(o MemberOptions) *Member {
	m := &Member{Parent: newParent(o.Now), journal: o.Journal, log: loggerOr(o.Logger), inherits: newSignal(), adopted: newSignal()}
	m.core = core.NewParent(parentLimits)
	readLedger(o.Journal, m.core.Log(), core.WholeScope)
	m.saved, _ = o.Journal.Identity(termName)
	var offer, hold time.Duration
	if _, err := fmt.Sscanf(m.saved, "%d %d", &offer, &hold); err != nil {
		offer, hold = o.Lease, o.Lease
		// The release that wrote this disk stored no term and counted with the default, so the others may have granted that.
		if members, _ := o.Journal.Identity("/members"); members != "" {
			offer, hold = core.DefaultLease, core.DefaultLease
		}
	}
	m.term = core.NewTerm(m.now(), o.Lease, offer, hold)
	return m
}

// Open must be called before the node joins its cluster.
func (m *Member) Open(c Cache, cluster Cluster) {
	m.cache, m.cluster = c, cluster
	m.saveTerm(0)
	m.wg.Go(func() {
		m.spread(func() { m.Applied(nil) }) // which drops records that are too old
	})
	m.wg.Go(m.keepTerm)
	m.wg.Go(m.keepLedger)
}

// keepTerm keeps the term on disk up to date, until the member is closed.
func (m *Member) keepTerm() {
	for last := false; !last; m.saveTerm(0) {
		select {
		case <-m.ctx.Done():
			last = true
		case <-m.inherits:
		case <-time.After(core.LeastLease):
		}
	}
}

// Close waits for all goroutines. The leaves' connections must have ended.
func (m *Member) Close() { m.close() }

// SetLease changes the member's setting. Leases that were granted before run on.
func (m *Member) SetLease(lease time.Duration) { m.saveTerm(lease) }

// saveTerm writes what the member must know after a restart, and then changes the setting
// unless lease is 0.
func (m *Member) saveTerm(lease time.Duration) {
	m.saving.Lock()
	defer m.saving.Unlock()
	m.mu.Lock()
	next := *m.term
	m.mu.Unlock()
	if lease != 0 {
		next.Set(lease)
	}
	offer, hold := next.Kept()
	if text := fmt.Sprintf("%d %d", offer, hold); text != m.saved {
		if err := m.journal.SetIdentity(termName, text); err == nil {
			m.saved = text
		} else if lease != 0 {
			m.log.Warn("leaves: the new lease is not on disk yet", "err", err)
		}
	}
	if lease != 0 {
		m.mu.Lock()
		m.term.Set(lease)
		m.mu.Unlock()
	}
}

// Begin implements gossip.Follower.
func (m *Member) Begin(past protocol.Past) {
	gone, kept := readJournal(m.journal, past.Marks)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.alone = 0
	m.core.Begin(m.now(), gone, kept)
	m.core.Dropped(past)
	m.adopted.raise()
}

// Dropped says that the node has dropped the marks of folded epochs.
func (m *Member) Dropped(past protocol.Past) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.core.Dropped(past)
}

// Applied implements gossip.Follower.
func (m *Member) Applied(records []protocol.Record) {
	list := make([]protocol.Record, len(records))
	for i, r := range records {
		list[i] = m.withoutForeign(forLeaves(r))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.core.Add(m.now(), list); len(list) > 0 && len(m.children) > 0 {
		m.news.raise()
	}
}

// Raised implements gossip.Follower.
func (m *Member) Raised(r protocol.Raise) {
	var instead []core.Mark
	for _, a := range r.Adopt {
		mark := core.Mark{EpochID: a.EpochID, Hard: a.Hard}
		mark.Has.Add(1, a.Upto)
		instead = append(instead, mark)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.core.Raised(r.Mode, instead)
	m.adopted.raise()
}

// KeepsFrom implements gossip.Follower.
func (m *Member) KeepsFrom(id registry.EpochID) (seq uint64, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.core.Log().KeepsFrom(id)
}

// Terms implements gossip.Follower.
func (m *Member) Terms(inherited time.Duration) (offer, hold time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if inherited > 0 {
		m.term.Cover(m.now(), inherited)
		m.inherits.raise()
	}
	return m.term.Show(m.now())
}

// Stand implements gossip.Follower.
func (m *Member) Stand(read func() protocol.Standing) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.now() // before the age is read, so that a pause makes the moment earlier
	s := read()
	if m.alone = 0; !s.Synced {
		return
	}
	if s.Alone {
		m.alone = time.Duration(s.Lease)
	}
	m.moment, m.hold = now-time.Duration(s.Age), time.Duration(s.Hold)
	m.core.Stand(core.Granted(m.moment, time.Duration(s.Lease)))
}
