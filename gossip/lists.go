package gossip

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// An arrivingList has the pages that have come in answer to a question. Only the
// driver uses it, until the question's answers are closed.
type arrivingList struct {
	ownership.List
	began        registry.Position // see judgeCopy
	bytes        int
	tagBytes     int
	begun, whole bool
}

// A leavingList is the answer to a peer's question. The list is read when the
// turn of its first page has come.
type leavingList struct {
	from    Local
	request ownership.ListRequest
	arrived protocol.Time
	rest    ownership.List // without names, no page was sent yet
}

// FetchList asks a member for its list of a registry's names. The list's times
// count from no earlier than the call. began is as in [Node.Fetch].
func (n *Node) FetchList(ctx context.Context, member uint64, r ownership.ListRequest) (list ownership.List, began registry.Position, ok bool) {
	q := &question{list: &arrivingList{}, frame: func(number uint64) []byte { return appendListAsk(nil, number, r) }}
	defer n.begin(q, protocol.NodeID(member))()
	for {
		select {
		case _, open := <-q.answers:
			if open {
				continue
			}
			if q.list.whole {
				return q.list.List, q.list.began, true
			}
		case <-ctx.Done():
		case <-n.ctx.Done():
		}
		return list, 0, false
	}
}

// receiveListFrame handles a frame about lists.
func (d *driver) receiveListFrame(conn protocol.Conn, data []byte) {
	l := d.links[conn]
	if l == nil {
		return
	}
	f, err := parseListFrame(data)
	switch peer, ready := d.core.Peer(conn); {
	case err != nil:
	case f.kind == kindListAsk && ready:
		d.answerList(l, f.number, f.request)
	case f.kind == kindListAsk:
	case ready:
		err = d.receivePage(l, peer, &f)
	default:
		d.questions.answered(f.number, conn) // a list must not go on after a page that is lost
	}
	d.closeIfBroken(l, err)
}

// receivePage adds a page to the list that was asked for. The list is judged when
// its first page comes, because the peer has read it just before.
func (d *driver) receivePage(l *link, peer protocol.NodeID, f *listFrame) error {
	q := d.questions.open[f.number]
	if q == nil || q.list == nil || q.conns[l.conn] == 0 {
		return nil
	}
	a, wanted := q.list, true
	if a.begun {
		a.Names = append(a.Names, f.page.Names...)
		if a.Tags != nil {
			maps.Copy(a.Tags, f.page.Tags)
		}
	} else {
		a.List, a.begun = f.page, true
		a.began, wanted = d.judgeCopy(l, peer)
	}
	for _, name := range f.page.Names {
		a.bytes += len(name)
		a.tagBytes += ownership.TagBytes(f.page.Tags[name])
	}
	if len(a.Names) > ownership.MostListNames || max(a.bytes, a.tagBytes) > ownership.MostListBytes {
		d.questions.answered(f.number, l.conn)
		return fmt.Errorf("a list of more than %d names or %d bytes", ownership.MostListNames, ownership.MostListBytes)
	}
	if a.whole = wanted && !f.more; a.whole || !wanted {
		d.questions.answered(f.number, l.conn)
	}
	return nil
}

// answerList answers a peer's question, after a load if the list needs one.
func (d *driver) answerList(l *link, number uint64, r ownership.ListRequest) {
	if len(l.exchange) >= mostWaiting {
		return // the peer reads nothing
	}
	if d.questions.fills >= mostFills || !d.Synced() {
		d.sendSoon(l, outgoing{frame: appendNone(nil, number)})
		return
	}
	d.questions.fills++
	n, answer := d.Node, &leavingList{from: d.local, request: r, arrived: d.now()}
	n.wg.Go(func() {
		ctx, cancel := context.WithTimeout(n.ctx, fillLimit)
		defer cancel()
		n.local.FillList(ctx, r)
		n.onDriver(func(d *driver) {
			d.questions.fills--
			d.sendSoon(l, outgoing{number: number, list: answer})
		})
	})
}

// sendPage sends the next page of a list, and lets the others wait behind what
// else there is to send. Before the first page it shows the peer what this node
// has logged, as sendCopy does.
func (d *driver) sendPage(l *link, o outgoing) {
	list := &o.list.rest
	if list.Names == nil {
		d.step(protocol.Show{Conn: l.conn})
		waited := time.Duration(d.now() - o.list.arrived)
		var ok bool
		if *list, ok = o.list.from.CopyList(o.list.request); !ok {
			l.send(appendNone(nil, o.number))
			return
		}
		list.Age, list.Fresh = list.Age-waited, list.Fresh && d.Synced()
	}
	var frame []byte
	frame, list.Names = appendListPage(nil, o.number, *list)
	l.send(frame)
	if len(list.Names) > 0 {
		l.exchange = append(l.exchange, o)
	}
}
