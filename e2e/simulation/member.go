package simulation

import (
	"context"
	"io"
	"iter"
	"reflect"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// A member is the cluster as the cache of a member sees it. It exchanges copies as package gossip does.
type member struct{ *process }

func (m member) Announce(change func(*ownership.Announcement)) {
	m.announcing.Lock()
	defer m.announcing.Unlock()
	next := *m.said
	change(&next) // it takes locks whose holders ask for the table, so the network's lock must be free
	if reflect.DeepEqual(&next, m.said) {
		return
	}
	m.net.mu.Lock()
	defer m.net.mu.Unlock()
	m.said, m.node.returns = &next, next.Returns
	m.net.chooseLocked()
}

func (m member) Ownership() *ownership.Table {
	m.net.mu.Lock()
	defer m.net.mu.Unlock()
	return m.table
}

func (m member) Owns(k registry.Key) bool {
	owner, ok := m.Ownership().Registry(k.Registry).Owner(k.Name)
	return !ok || owner.Self
}

func (m member) AskToWatch(id uint64, r ownership.Request) {
	for _, peer := range m.net.peers(m.process) {
		if peer.node.id == id {
			m.send(peer, func() {
				reply := peer.WatchFor(r)
				peer.send(m.process, func() { m.NoteWatchLeases(id, reply) })
			})
		}
	}
}

// A delivery is a peer's copy when it has arrived.
type delivery struct {
	copy registry.Copy
	asOf registry.Position
	ok   bool
}

// sendCopy sends a peer the copy that it asks for, or word that there is none.
func (p *process) sendCopy(to *process, a registry.Ask, deliver func(delivery)) {
	logged := p.logged() // before the entry is read, so that the copy considers all of it
	cp, ok := p.Copy(a)
	ok = ok && cp.Suits(a)
	cp.Fresh, cp.From, cp.At = cp.Fresh && p.Synced(), p.node.name, time.Now()
	if ok && cp.Record != nil {
		p.sent.Add(int64(len(cp.Record.Document)))
	}
	p.send(to, func() {
		asOf, known := to.Began(logged.upto)
		if ok && known {
			p.judge.handed(to.node, cp.Key.Name, versionOf(cp.Record))
		}
		deliver(delivery{cp, asOf, ok && known})
	})
}

// answer answers a peer's question, after a read from disk or a fetch if memory has no suitable copy.
func (p *process) answer(to *process, a registry.Ask, deliver func(delivery)) {
	ctx, cancel := context.WithTimeout(p.ctx, time.Minute)
	defer cancel()
	if a.Replica && a.Any {
		p.recalls.Add(1)
	}
	if p.Lacks(a) {
		p.send(to, func() { deliver(delivery{}) })
		return
	}
	switch cp, ok := p.Copy(a); {
	case ok && cp.Suits(a) && !a.Negotiates():
	case a.Any:
		p.Recall(ctx, a)
	case p.Synced():
		p.Fill(ctx, a)
		a.Younger = -1
	}
	p.sendCopy(to, a, deliver)
}

// ask yields the copies of the owner or of all peers as they arrive.
func (m member) ask(ctx context.Context, a registry.Ask, yield func(delivery) bool) {
	group := m.Ownership().Registry(a.Owner.Registry)
	owner, hasOwner := group.Owner(a.Owner.Name)
	if hasOwner && owner.Self {
		owner, hasOwner = group.Deputy(a.Owner.Name)
	}
	answers, asked := make(chan delivery, len(m.net.members)), 0
	for _, peer := range m.net.peers(m.process) {
		usual := a.Any && !a.OwnerOnly || hasOwner && peer.node.id == owner.ID
		if a.Member == 0 && usual || a.Member == peer.node.id {
			asked++
			m.send(peer, func() {
				peer.spawn(func() { peer.answer(m.process, a, func(d delivery) { answers <- d }) })
			})
		}
	}
	for range asked {
		select {
		case d := <-answers:
			if d.ok && !yield(d) {
				return
			}
		case <-ctx.Done():
			return
		case <-m.ctx.Done():
			return
		}
	}
}

func (m member) Fetch(ctx context.Context, a registry.Ask) (registry.Copy, registry.Position, bool) {
	var first delivery
	m.ask(ctx, a, func(d delivery) bool {
		first = d
		return false
	})
	return first.copy, first.asOf, first.ok
}

func (m member) Copies(ctx context.Context, a registry.Ask) (list []registry.PeerCopy) {
	m.ask(ctx, a, func(d delivery) bool {
		list = append(list, registry.PeerCopy{Name: d.copy.From, Copy: d.copy})
		return true
	})
	return list
}

// Others returns one id, under which CopiesOf asks all peers at once.
func (member) Others() []uint64 { return []uint64{0} }

func (m member) CopiesOf(ctx context.Context, _ uint64, a registry.Ask) ([]registry.PeerCopy, bool) {
	list := m.Copies(ctx, a)
	return list, ctx.Err() == nil
}

// OpenBody fails, since the members exchange no bodies in files.
func (member) OpenBody(context.Context, string, registry.Key, string, int64) (io.ReadCloser, error) {
	return nil, bodies.ErrMissing
}

func (m member) FetchList(ctx context.Context, id uint64, r ownership.ListRequest) (ownership.List, registry.Position, bool) {
	type answer struct {
		list ownership.List
		asOf registry.Position
		ok   bool
	}
	peers, answers := m.net.peers(m.process), make(chan answer, 1)
	at := slices.IndexFunc(peers, func(p *process) bool { return p.node.id == id })
	if at < 0 {
		return ownership.List{}, 0, false
	}
	peer := peers[at]
	m.send(peer, func() {
		peer.spawn(func() {
			peer.FillList(peer.ctx, r)
			logged := peer.logged()
			list, ok := peer.CopyList(r)
			ok = ok && peer.Synced()
			peer.send(m.process, func() {
				asOf, known := m.Began(logged.upto)
				answers <- answer{list, asOf, ok && known}
			})
		})
	})
	select {
	case a := <-answers:
		return a.list, a.asOf, a.ok
	case <-ctx.Done():
		return ownership.List{}, 0, false
	}
}

func (m member) EachCopy(ctx context.Context, a registry.Ask) iter.Seq2[registry.Copy, registry.Position] {
	return func(yield func(registry.Copy, registry.Position) bool) {
		m.ask(ctx, a, func(d delivery) bool { return yield(d.copy, d.asOf) })
	}
}

func (m member) SendParcels(ctx context.Context, id uint64, pack func([]byte) []byte) ([]byte, error) {
	time.Sleep(4 * latency)                // behind earlier pushes
	logged, read := m.logged(), time.Now() // as in sendCopy
	offers := pack(nil)
	return m.call(ctx, id, func(replica *process) []byte {
		m.offers.Add(1)
		m.sent.Add(int64(len(offers)))
		if began, known := replica.Began(logged.upto); known {
			return replica.TakeParcels(replica.ctx, m.node.id, offers, began, read)
		}
		return replica.TakeOffers(replica.ctx, m.node.id, offers)
	})
}

func (m member) Returns(id uint64) bool {
	m.net.mu.Lock()
	defer m.net.mu.Unlock()
	return slices.ContainsFunc(m.net.members, func(n *node) bool { return n.id == id && n.returns })
}

// call has another member answer. It fails when the link breaks, as a call does whose stream ends.
func (m member) call(ctx context.Context, id uint64, answer func(*process) []byte) ([]byte, error) {
	peers, replies := m.net.peers(m.process), make(chan []byte, 1)
	at := slices.IndexFunc(peers, func(p *process) bool { return p.node.id == id })
	if at < 0 {
		return nil, errOutage
	}
	peer := peers[at]
	m.send(peer, func() {
		peer.spawn(func() {
			reply := answer(peer)
			peer.send(m.process, func() { replies <- reply })
		})
	})
	for ctx.Err() == nil && slices.Contains(m.net.peers(m.process), peer) {
		select {
		case reply := <-replies:
			return reply, nil
		case <-time.After(10 * latency):
		}
	}
	return nil, errOutage
}

func (m member) Push(asks []registry.Ask) {
	for _, peer := range m.net.peers(m.process) {
		for _, a := range asks {
			if a.Member != 0 && a.Member != peer.node.id {
				continue
			}
			a.Younger = -1
			m.sendCopy(peer, a, func(d delivery) {
				if d.ok {
					peer.Offer(d.copy, a.Source, d.asOf)
				}
			})
		}
	}
}

func (member) Await(context.Context, *registry.Invalidation, registry.Level) (registry.Confirmation, error) {
	return registry.Confirmation{}, nil
}

func (member) Confirmation(*registry.Invalidation) registry.Confirmation {
	return registry.Confirmation{}
}
