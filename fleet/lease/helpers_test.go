package lease_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/cache/cachetest"
	"github.com/edgecache/edgecache/fleet/lease"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

const (
	term  = 15 * time.Second
	delay = 100 * time.Millisecond // of each link
)

// clock is above 0 in a synctest bubble.
func clock() time.Duration { return time.Since(time.Date(1999, 12, 31, 0, 0, 0, 0, time.UTC)) }

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// A journal is a disk that outlasts the nodes of a test.
type journal struct {
	slow time.Duration // what the records of others take

	mu               sync.Mutex // protects the fields below
	node, epoch, seq uint64
	texts            map[string]string
	records          map[registry.EpochID]map[uint64][]byte
	broken           bool // it takes no records
}

func newJournal(node uint64) *journal {
	return &journal{node: node, texts: map[string]string{}, records: map[registry.EpochID]map[uint64][]byte{}}
}

func (j *journal) lock() func() { j.mu.Lock(); return j.mu.Unlock }

func (j *journal) restart()      { defer j.lock()(); j.epoch, j.seq = j.epoch+1, 0 }
func (j *journal) Node() uint64  { return j.node }
func (j *journal) Epoch() uint64 { defer j.lock()(); return j.epoch }

func (j *journal) putLocked(inv *registry.Invalidation) error {
	if j.broken {
		return registry.ErrNotDurable
	}
	if j.records[inv.EpochID()] == nil {
		j.records[inv.EpochID()] = map[uint64][]byte{}
	}
	j.records[inv.EpochID()][inv.Seq] = registry.AppendInvalidation(nil, inv)
	return nil
}

func (j *journal) Append(_ context.Context, inv *registry.Invalidation, _ registry.Applied) error {
	defer j.lock()()
	j.seq++
	inv.Origin, inv.Epoch, inv.Seq = j.node, j.epoch, j.seq
	return j.putLocked(inv)
}

func (j *journal) Records(_ context.Context, list []registry.Received) (err error) {
	time.Sleep(j.slow)
	defer j.lock()()
	for _, r := range list {
		err = errors.Join(err, j.putLocked(r.Inv))
	}
	return err
}

func (j *journal) Epochs(yield func(registry.EpochState) bool) error {
	defer j.lock()()
	for _, id := range slices.SortedFunc(maps.Keys(j.records), registry.EpochID.Compare) {
		e := registry.EpochState{Origin: uint64(id.Origin), Epoch: id.Epoch, Start: 1, Count: uint64(len(j.records[id]))}
		if seqs := slices.Sorted(maps.Keys(j.records[id])); len(seqs) > 0 {
			e.Start, e.Last = seqs[0], seqs[len(seqs)-1]
		}
		yield(e)
	}
	return nil
}

func (j *journal) of(origin, epoch uint64) map[uint64][]byte {
	return j.records[registry.EpochID{Origin: registry.NodeID(origin), Epoch: epoch}]
}

func (j *journal) Range(origin, epoch, from uint64, yield func(uint64, []byte) bool) error {
	j.mu.Lock()
	records := maps.Clone(j.of(origin, epoch))
	j.mu.Unlock()
	for _, seq := range slices.Sorted(maps.Keys(records)) {
		if seq >= from && !yield(seq, records[seq]) {
			break
		}
	}
	return nil
}

func (j *journal) Truncate(origin, epoch, below uint64) error {
	defer j.lock()()
	maps.DeleteFunc(j.of(origin, epoch), func(seq uint64, _ []byte) bool { return seq < below })
	return nil
}

func (j *journal) ForgetEpoch(origin, epoch uint64) error {
	defer j.lock()()
	delete(j.records, registry.EpochID{Origin: registry.NodeID(origin), Epoch: epoch})
	return nil
}

func (j *journal) Identity(name string) (string, error) { defer j.lock()(); return j.texts[name], nil }

func (j *journal) SetIdentity(name, text string) error {
	defer j.lock()()
	j.texts[name] = text
	return nil
}

func (*journal) Raise(registry.Mode, registry.Applied, []registry.EpochState) error { return nil }
func (*journal) Forget([]registry.Selector, registry.Position) error                { return nil }
func (*journal) Position() registry.Position                                        { return 1 }
func (*journal) Generations(func(registry.Selector, registry.Mode, registry.Position)) error {
	return nil
}

type emptySource struct{ registry.Source }

func (emptySource) Can() registry.Capabilities { return registry.Capabilities{} }
func (emptySource) Close() error               { return nil }

// A spy is a cache that notes what package lease does to it.
type spy struct {
	*cache.Cache
	mu   sync.Mutex // protects seen
	seen []string
}

func openSpy(t *testing.T, j *journal, members cache.Members, parent cache.Parent) *spy {
	t.Helper()
	o := cache.Defaults()
	if o.Members, o.Parent = members, parent; j != nil {
		j.restart()
		o.Journal = j
	}
	for _, name := range []string{"a", "b"} {
		o.Registries = append(o.Registries, cache.Registry{Name: name, Type: "test", Kind: registry.KindService, Source: emptySource{}})
	}
	c, err := cache.New(o)
	if err != nil {
		t.Fatal(err)
	}
	return &spy{Cache: c}
}

func (s *spy) note(inv *registry.Invalidation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	text := inv.Mode.String()
	if inv.Automatic {
		text += " automatic"
	}
	for _, sel := range inv.Selectors {
		text += " " + sel.Key.Registry + "/" + sel.Key.Name + sel.Tag + sel.Prefix
	}
	s.seen = append(s.seen, strings.TrimSpace(text+" "+inv.By))
}

func (s *spy) Receive(list []registry.Received) func(context.Context) error {
	for _, r := range list {
		s.note(r.Inv)
	}
	return s.Cache.Receive(list)
}

func (s *spy) RaiseAll(m registry.Mode) registry.Applied {
	s.note(&registry.Invalidation{Mode: m, By: "everything"})
	return s.Cache.RaiseAll(m)
}

func (s *spy) Invalidate(ctx context.Context, inv *registry.Invalidation) error {
	s.note(inv)
	return s.Cache.Invalidate(ctx, inv)
}

// forget returns what has happened since the last call.
func (s *spy) forget() (seen []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	seen, s.seen = s.seen, nil
	return seen
}

func (s *spy) saw(t *testing.T, want ...string) {
	t.Helper()
	if seen := s.forget(); !slices.Equal(seen, want) {
		t.Errorf("saw %q, want %q", seen, want)
	}
}

// sawHard is saw for the hard invalidations alone.
func (s *spy) sawHard(t *testing.T, want ...string) {
	t.Helper()
	s.mu.Lock()
	s.seen = slices.DeleteFunc(s.seen, func(text string) bool { return !strings.HasPrefix(text, "hard") })
	s.mu.Unlock()
	s.saw(t, want...)
}

func named(key string) registry.Selector {
	reg, name, _ := strings.Cut(key, "/")
	return registry.Selector{Key: registry.Key{Registry: reg, Name: name}}
}

// send invalidates as a client does, and returns the id.
func (s *spy) send(t *testing.T, mode registry.Mode, selectors ...registry.Selector) string {
	t.Helper()
	inv := &registry.Invalidation{Mode: mode, Selectors: selectors}
	if err := s.Cache.Invalidate(t.Context(), inv); err != nil {
		t.Fatal(err)
	}
	return inv.ID()
}

// A member is a cluster of one, until [join].
type member struct {
	*lease.Member
	cachetest.Alone
	id     uint64
	began  time.Duration
	peers  atomic.Pointer[[]*member]
	mute   atomic.Bool  // it answers no calls
	deadAt atomic.Int64 // when it sent its last heartbeat; 0: it is alive
	cache  *spy
	stop   func()
}

func openMember(t *testing.T, j *journal, setting time.Duration) *member {
	t.Helper()
	m := &member{Member: lease.NewMember(lease.MemberOptions{Lease: setting, Journal: j, Now: clock}), id: j.node, began: clock()}
	m.cache = openSpy(t, j, m, nil)
	m.Open(m.cache, m)
	var marks []protocol.Mark
	_ = j.Epochs(func(e registry.EpochState) bool {
		marks = append(marks, protocol.Mark{EpochID: e.EpochID(), Start: e.Start, Hard: e.Start - 1, Logged: protocol.Ranges{{From: 1, To: e.Last}}})
		return true
	})
	m.Begin(protocol.Past{Marks: marks})
	m.stand()
	m.stop = sync.OnceFunc(func() { m.Close(); m.cache.Close() })
	t.Cleanup(m.stop)
	return m
}

func (m *member) stand() {
	offer, hold := m.Terms(0)
	m.Stand(func() protocol.Standing {
		return protocol.Standing{Synced: true, Alone: true, Lease: protocol.Time(offer), Hold: protocol.Time(hold)}
	})
}

func (m *member) Publish(inv *registry.Invalidation, _ bool) {
	r, _ := protocol.ParseRecord(registry.AppendInvalidation(nil, inv))
	for _, each := range append([]*member{m}, m.others()...) {
		each.Applied([]protocol.Record{r})
	}
}

func (m *member) others() []*member {
	if list := m.peers.Load(); list != nil {
		return *list
	}
	return nil
}

func join(members ...*member) {
	for i, m := range members {
		m.peers.Store(new(slices.Delete(slices.Clone(members), i, i+1)))
	}
}

func (m *member) Peers() (list []ownership.Peer) {
	for _, p := range m.others() {
		list = append(list, ownership.Peer{ID: p.id, Name: fmt.Sprint("core-", p.id), Connected: true})
	}
	return list
}

func (m *member) Call(ctx context.Context, id uint64, request []byte) ([]byte, error) {
	p := m.others()[slices.IndexFunc(m.others(), func(p *member) bool { return p.id == id })]
	if p.mute.Load() || p.deadAt.Load() != 0 {
		return nil, errors.New("no connection")
	}
	return p.Answer(ctx, request), nil
}

func (m *member) Contacts(context.Context) protocol.Contacts {
	c := protocol.Contacts{Self: protocol.NodeID(m.id), Steady: protocol.Time(clock() - m.began), Unheard: map[protocol.NodeID]protocol.Time{}}
	for _, p := range m.others() {
		if c.Unheard[protocol.NodeID(p.id)] = 0; p.deadAt.Load() != 0 {
			c.Unheard[protocol.NodeID(p.id)] = protocol.Time(clock()) - protocol.Time(p.deadAt.Load())
		}
	}
	return c
}

func (m *member) Confirmation(*registry.Invalidation) registry.Confirmation {
	return registry.Confirmation{Members: 1, Confirmed: []string{"member"}}
}

func (m *member) Await(ctx context.Context, inv *registry.Invalidation, level registry.Level) (c registry.Confirmation, err error) {
	if c = m.Confirmation(inv); level == registry.LevelFleet {
		leaves := m.AwaitLeaves(protocol.RecordID{EpochID: inv.EpochID(), Seq: inv.Seq})
		m.stand()
		c.WaitedFor, err = leaves(ctx)
	}
	return c, err
}

type leaf struct {
	*lease.Leaf
	cache *spy
	stop  func()
}

// These tests have no copies.

func (*leaf) Ask(context.Context, ask.Question) (ask.Answer, error) {
	return ask.Answer{}, ask.ErrNoParent
}

func (*leaf) OpenBody(context.Context, string, registry.Key, string, int64) (io.ReadCloser, error) {
	return nil, ask.ErrNoParent
}

// openLeaf opens a leaf. j may be nil.
func openLeaf(t *testing.T, j *journal) *leaf {
	t.Helper()
	o := lease.LeafOptions{Name: "leaf", IsParent: true, Now: clock}
	if j != nil {
		o.Journal = j
	}
	l := &leaf{Leaf: lease.NewLeaf(o)}
	l.cache = openSpy(t, j, nil, l)
	l.Open(l.cache)
	l.stop = sync.OnceFunc(func() { l.Close(); l.cache.Close() })
	t.Cleanup(l.stop)
	return l
}

var mayAll = link.Rights{Token: "edge", Invalidate: true}

// connect connects a leaf, and waits until it has caught up.
func (l *leaf) connect(t *testing.T, parent *lease.Parent, rights link.Rights) *link.Line {
	line := link.Pipe(link.PipeOptions{Parent: parent, Leaf: l.Leaf, LeafPeer: link.Peer{Name: "shop"}, Rights: rights, Delay: delay})
	t.Cleanup(line.Close)
	pass(time.Second)
	return line
}

func reading(t *testing.T, rules ...string) link.Rights {
	t.Helper()
	reads, err := registry.ParseReads(rules)
	if err != nil {
		t.Fatal(err)
	}
	return link.Rights{Token: fmt.Sprint(rules), Reads: reads}
}
