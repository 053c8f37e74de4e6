package link

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/gossip/callkind"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

const (
	viewLimit   = 9 * time.Second // for the whole fleet, just below a client's timeout; each node passes on less than it has
	overdue     = 4 * time.Second // a leaf that owes a report for so long is not waited for
	askEvery    = 2 * time.Second // at most, however many look
	askLimit    = 500 * time.Millisecond
	mostFanOuts = 16
	maxReport   = 24 << 10
)

// A question is a query on its way down.
type question struct {
	Query  registry.FleetQuery `json:"query"`
	Within time.Duration       `json:"within"`
}

// A round asks all leaves of a parent for their reports.
type round struct {
	began   time.Time
	waiting atomic.Int64
	done    chan struct{}
}

func (r *round) arrived() {
	if r.waiting.Add(-1) == 0 {
		close(r.done)
	}
}

// hear keeps the report of a leaf.
func (s *session) hear(text []byte) {
	var r Report
	if len(text) <= maxReport && json.Unmarshal(text, &r) == nil {
		r.clean()
		r.DelayMS = within(r.DelayMS, mostMS)
		if !s.said.Load().Stops { // an answer may follow the farewell
			s.said.Store(&r)
		}
	}
}

// askAlone asks one leaf for its report, unless it still owes one.
func (s *session) askAlone() {
	r := &round{began: time.Now(), done: make(chan struct{})}
	if r.waiting.Store(1); s.asked.CompareAndSwap(nil, r) {
		s.conn.Send([]byte{kindAsk})
	}
}

// isSilent tells a leaf that hangs from one that is far away, or whose own leaves are.
func (s *session) isSilent() bool {
	r := s.asked.Load()
	return r != nil && time.Since(r.began) > overdue
}

// settle ends the wait for a leaf's report.
func (s *session) settle() {
	if r := s.asked.Swap(nil); r != nil {
		s.roundTrip.Store(int64(time.Since(r.began)))
		r.arrived()
	}
}

// A fanOut is a query that waits for the pages of the leaves that are parents.
type fanOut struct {
	query   *registry.FleetQuery
	page    page
	waiting map[*session]struct{}
	below   map[*session]*registry.FleetTotals
	done    chan struct{}
}

// fanOuts are what a parent has under way while somebody looks at the fleet.
type fanOuts struct {
	mu      sync.Mutex // protects the fields below, and each query in running
	round   *round
	number  uint64
	running map[uint64]*fanOut
}

// refresh has the leaves report, unless they have just done so. A leaf that still owes
// a report is not asked again.
func (ss *fanOuts) refresh(ctx context.Context, leaves []*session) {
	ss.mu.Lock()
	r := ss.round
	if r == nil || time.Since(r.began) >= askEvery {
		r = &round{began: time.Now(), done: make(chan struct{})}
		ss.round = r
		r.waiting.Store(int64(len(leaves)) + 1)
		for _, s := range leaves {
			if !s.asked.CompareAndSwap(nil, r) {
				r.arrived()
			} else if !s.conn.Send([]byte{kindAsk}) {
				s.settle()
			}
		}
		r.arrived()
	}
	ss.mu.Unlock()
	ctx, cancel := context.WithDeadline(ctx, r.began.Add(askLimit))
	defer cancel()
	select {
	case <-r.done:
	case <-ctx.Done():
	}
}

// ask passes a question on to those leaves that are parents, and waits for their pages.
func (ss *fanOuts) ask(ctx context.Context, q question, leaves []*session) *fanOut {
	v := &fanOut{query: &q.Query, waiting: map[*session]struct{}{}, below: map[*session]*registry.FleetTotals{}, done: make(chan struct{})}
	for _, s := range leaves {
		if s.said.Load().IsParent {
			v.waiting[s] = struct{}{}
		}
	}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if len(v.waiting) == 0 || len(ss.running) >= mostFanOuts {
		return v
	}
	if ss.number++; ss.running == nil {
		ss.running = map[uint64]*fanOut{}
	}
	number := ss.number
	ss.running[number] = v
	frame := withJSON(binary.BigEndian.AppendUint64([]byte{kindQuery}, number), q)
	for s := range v.waiting {
		s.askAlone()
		s.conn.Send(frame)
	}
	for ctx.Err() == nil && v.mayGrow() {
		ss.mu.Unlock()
		select {
		case <-v.done:
		case <-ctx.Done():
		case <-time.After(askLimit):
		}
		ss.mu.Lock()
	}
	delete(ss.running, number)
	return v
}

// mayGrow reports whether a page is still worth waiting for.
func (v *fanOut) mayGrow() bool {
	for s := range v.waiting {
		if s.conn.Context().Err() == nil && !s.isSilent() {
			return true
		}
	}
	return false
}

// deliver takes the page of a leaf, if somebody waits for it. Pages are decoded one
// at a time, because one may take many times its length in memory.
func (ss *fanOuts) deliver(s *session, body []byte) {
	if len(body) < 8 {
		return
	}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	v := ss.running[binary.BigEndian.Uint64(body)]
	if v == nil {
		return
	}
	if _, waits := v.waiting[s]; !waits {
		return
	}
	var from page
	if json.Unmarshal(body[8:], &from) == nil {
		v.below[s] = v.page.merge(v.query, &from, 1)
	} else {
		v.page.miss(s.peer.Name)
	}
	if delete(v.waiting, s); len(v.waiting) == 0 {
		close(v.done)
	}
}

// fanOut returns the page of the leaves below this node.
func (p *Parent) fanOut(ctx context.Context, q question) *page {
	q.Query.Limit = max(within(q.Query.Limit, registry.MostFleetRows), 1)
	ctx, cancel := context.WithTimeout(ctx, min(q.Within, viewLimit))
	defer cancel()
	leaves := p.connected()
	var refreshed sync.WaitGroup
	refreshed.Go(func() { p.fanOuts.refresh(ctx, leaves) })
	v := p.fanOuts.ask(ctx, question{q.Query, q.Within * 3 / 4}, leaves)
	refreshed.Wait()
	for _, s := range leaves {
		if _, silent := v.waiting[s]; silent {
			v.page.miss(s.peer.Name)
		}
		v.page.add(&q.Query, s.row(p.setup.Name, v.below[s]))
		v.page.addPlugins(s)
	}
	v.page.trim(&q.Query)
	return &v.page
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func (s *session) row(parent string, below *registry.FleetTotals) registry.LeafStatus {
	said := s.said.Load()
	l := registry.LeafStatus{
		ID: s.id, Name: s.peer.Name, Parent: parent, Depth: 1, Address: s.peer.Address, Token: plain(s.pass.Token, maxName),
		Zone: s.zone, Version: s.peer.Version, Synced: said.Synced, Problems: said.Problems, Faults: said.Faults, DelayMS: said.DelayMS,
		ConnectedMS: time.Since(s.since).Milliseconds(), RoundTripMS: milliseconds(time.Duration(s.roundTrip.Load())),
	}
	if s.isSilent() {
		silent := fault.New(fault.Other, "", "it does not answer; this is what it said last")
		if len(l.Faults) == len(l.Problems) { // a long report has only the texts
			l.Faults = cleanFaults(append([]registry.Fault{silent}, l.Faults...))
		}
		l.Problems = cleanProblems(append([]string{silent.Text}, l.Problems...))
	}
	if below != nil && below.Leaves > 0 {
		l.Below = below
	}
	return l
}

// answerQuestion appends the page for a question in JSON.
func (p *Parent) answerQuestion(ctx context.Context, head, text []byte) []byte {
	var q question
	_ = json.Unmarshal(text, &q) // what is left of it still has an answer
	return withJSON(head, p.fanOut(ctx, q))
}

// View returns the leaves of the whole cluster, or on a leaf those below it. members are
// all members, including this one.
func (p *Parent) View(ctx context.Context, q registry.FleetQuery, members []registry.MemberStatus) registry.Fleet {
	ctx, cancel := context.WithTimeout(ctx, viewLimit)
	defer cancel()
	answers, silent := p.askRosters(ctx, rosterCall{Absent: q.After == ""}) // it also finds the members that hang
	all, below := &page{}, map[string]registry.FleetTotals{}
	if !q.Absent {
		all, below = p.fanOutToMembers(ctx, q, silent)
	}
	for _, m := range silent {
		all.miss(m.Name)
	}
	fleet := registry.Fleet{Members: []registry.FleetMember{}, Totals: all.Totals, Leaves: append([]registry.LeafStatus{}, all.Leaves...), Missing: all.Missing, Next: all.next()}
	for _, m := range members {
		fleet.Members = append(fleet.Members, registry.FleetMember{MemberStatus: m, Below: below[m.Name]})
	}
	if q.After == "" {
		p.addAbsent(ctx, &fleet, &q, answers, silent)
	}
	return fleet
}

// fanOutToMembers returns a page of the connected leaves, and the totals below each member. It does not ask the silent ones.
func (p *Parent) fanOutToMembers(ctx context.Context, q registry.FleetQuery, silent []ownership.Peer) (all *page, below map[string]registry.FleetTotals) {
	ctx, cancel := context.WithTimeout(ctx, viewLimit)
	defer cancel()
	var (
		mu    sync.Mutex // protects the results
		asked sync.WaitGroup
	)
	all, below = &page{}, map[string]registry.FleetTotals{}
	take := func(name string, from *page) {
		mu.Lock()
		defer mu.Unlock()
		if from == nil {
			all.miss(name)
		} else {
			below[name] = *all.merge(&q, from, 0)
		}
	}
	down := question{q, viewLimit - askLimit}
	if p.setup.Above == nil {
		for _, m := range p.setup.Members.Peers() {
			if isSilent := func(other ownership.Peer) bool { return other.ID == m.ID }; !slices.ContainsFunc(silent, isSilent) {
				asked.Go(func() { take(m.Name, p.askMember(ctx, m.ID, down)) })
			}
		}
	}
	take(p.setup.Name, p.fanOut(ctx, down))
	asked.Wait()
	all.trim(&q)
	all.sortPlugins()
	return all, below
}

// askMember returns nil if the member does not answer.
func (p *Parent) askMember(ctx context.Context, member uint64, q question) (from *page) {
	answer, err := p.setup.Members.Call(ctx, member, withJSON([]byte{callkind.View}, q))
	if err != nil || json.Unmarshal(answer, &from) != nil {
		return nil
	}
	return from
}
