package simulation

import (
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// latency is how long each message takes.
const latency = 5 * time.Millisecond

// A network carries messages between the processes that are linked. It stands in for gossip and
// the lease: each node sends its log of invalidations to its neighbours whenever that has grown or
// a link is new, and they apply what they lack. A member is synced once it has a peer's log,
// and the leaf once it has that of a synced parent.
type network struct {
	members []*node
	leaf    *node

	mu     sync.Mutex // protects the fields below, and those of nodes and processes that say so
	parent *process   // of the leaf; nil: it has none
}

// A log has the invalidations that a node has made durable. It only grows.
type log []*registry.Invalidation

func (l log) has(origin, epoch, seq uint64) bool {
	return slices.ContainsFunc(l, func(inv *registry.Invalidation) bool {
		return inv.Seq == seq && inv.Origin == origin && inv.Epoch == epoch
	})
}

// upto returns the sequence up to which the log has all of an epoch.
func (l log) upto(origin, epoch uint64) (seq uint64) {
	for l.has(origin, epoch, seq+1) {
		seq++
	}
	return seq
}

// A message is what a process is to do when the message arrives.
type message struct {
	from *process
	due  time.Time
	do   func()
}

// peersLocked returns the members that a member reaches.
func (net *network) peersLocked(p *process) (list []*process) {
	if p.node.running != p || p.node.isLeaf() || p.node.cut {
		return nil
	}
	for _, n := range net.members {
		if n != p.node && n.running != nil && !n.cut {
			list = append(list, n.running)
		}
	}
	return list
}

func (net *network) peers(p *process) []*process {
	net.mu.Lock()
	defer net.mu.Unlock()
	return net.peersLocked(p)
}

// neighboursLocked returns the peers of a process, and its leaf or its parent.
func (net *network) neighboursLocked(p *process) []*process {
	list := net.peersLocked(p)
	switch {
	case net.parent == p:
		list = append(list, net.leaf.running)
	case net.parent != nil && p == net.leaf.running:
		list = append(list, net.parent)
	}
	return list
}

func (net *network) runningLocked() (list []*process) {
	for _, n := range append([]*node{net.leaf}, net.members...) {
		if n.running != nil {
			list = append(list, n.running)
		}
	}
	return list
}

// change changes which nodes run or are linked.
func (net *network) change(do func()) {
	net.mu.Lock()
	defer net.mu.Unlock()
	do()
	for _, p := range net.runningLocked() {
		p.synced = p.synced && net.maySyncLocked(p)
		net.spreadLocked(p)
	}
	net.chooseLocked()
}

// maySyncLocked reports whether a member is part of a majority, or the leaf has a synced parent.
func (net *network) maySyncLocked(p *process) bool {
	if p.node.isLeaf() {
		return net.parent != nil && net.maySyncLocked(net.parent)
	}
	return len(net.peersLocked(p)) > 0
}

// chooseLocked gives each member its table of who owns what.
func (net *network) chooseLocked() {
	for _, p := range net.runningLocked() {
		var members []ownership.Member
		for _, m := range append(net.peersLocked(p), p) {
			members = append(members, ownership.Member{ID: m.node.id, Node: m.node.name, Zone: m.node.zone, Self: m == p, Synced: m.synced, Said: m.said})
		}
		p.table = ownership.Choose(members)
	}
}

// spreadLocked sends the log of a process to its neighbours.
func (net *network) spreadLocked(p *process) {
	sent, wasSynced := p.log, p.synced
	for _, to := range net.neighboursLocked(p) {
		to.inbox <- message{p, time.Now().Add(latency), func() { to.catchUp(p, sent, wasSynced) }}
	}
}

// send has a neighbour run do. The message is lost if the two are not linked when it arrives.
func (p *process) send(to *process, do func()) {
	select {
	case to.inbox <- message{p, time.Now().Add(latency), do}:
	case <-to.ctx.Done():
	}
}

// receive handles the messages in their order, until the process stops.
func (p *process) receive() {
	for {
		select {
		case m := <-p.inbox:
			if wait := time.Until(m.due); wait > 0 && retry.Sleep(p.ctx, wait) != nil {
				return
			}
			p.net.mu.Lock()
			linked := slices.Contains(p.net.neighboursLocked(p), m.from)
			p.net.mu.Unlock()
			if linked {
				m.do()
			}
		case <-p.ctx.Done():
			return
		}
	}
}

// catchUp applies and logs the invalidations of a neighbour's log that this process lacks.
func (p *process) catchUp(from *process, theirs log, wasSynced bool) {
	var lacking []registry.Received
	own := p.logged()
	for _, inv := range theirs {
		if !own.has(inv.Origin, inv.Epoch, inv.Seq) {
			p.judge.arrives(p.node, inv)
			lacking = append(lacking, registry.Received{Inv: inv, Raw: registry.AppendInvalidation(nil, inv)})
		}
	}
	if len(lacking) > 0 && p.Receive(lacking)(p.ctx) != nil {
		return // the process has stopped
	}
	for _, r := range lacking {
		p.Publish(r.Inv, true)
	}
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	if !p.synced && !from.node.isLeaf() && (wasSynced || !p.node.isLeaf()) && p.net.maySyncLocked(p) {
		p.synced = true
		p.net.spreadLocked(p)
		p.net.chooseLocked()
	}
}

func (p *process) logged() log {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	return p.log
}

// Publish implements cache.Cluster.
func (p *process) Publish(inv *registry.Invalidation, durable bool) {
	if !durable || p.ctx.Err() != nil {
		return
	}
	p.judge.applied(p.node, inv)
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	p.log = append(p.log, inv)
	p.net.spreadLocked(p)
}

// Synced implements cache.Cluster.
func (p *process) Synced() bool {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	return p.synced
}
