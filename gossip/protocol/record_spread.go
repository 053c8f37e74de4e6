package protocol

import (
	"slices"

	"github.com/edgecache/edgecache/internal/model/ownership"
)

// With at most directPeers streams, the origin sends its records on all of
// them. With more, it sends them to fanOut peers, and each node that receives a
// record for the first time sends it on to as many. After a few hops nearly all
// nodes have the record. The others notice the hole and pull it.
const (
	directPeers = 64
	fanOut      = 8
)

func (c *Core) sendOwn(records []Record) {
	c.sendRecords(records, nil)
}

// forward passes on new records that arrived on a stream, if the cluster is so
// large that their origin does not reach all nodes itself.
func (c *Core) forward(fresh []Record, from *peer) {
	if len(fresh) == 0 || len(c.streams) <= directPeers {
		return
	}
	c.sendRecords(fresh, from)
}

func (c *Core) sendRecords(records []Record, but *peer) {
	var f Frame = Records{records}
	for _, p := range c.receivers(records, but) {
		c.do(Send{p.conn, f})
	}
}

// receivers returns the streams on which to send records. In a large cluster
// these are a few, chosen by a hash that differs for each sender and record.
func (c *Core) receivers(records []Record, but *peer) []*peer {
	if len(c.streams) <= directPeers {
		return slices.DeleteFunc(slices.Clone(c.peersInOrder), func(p *peer) bool { return !p.accepted || p == but })
	}
	first := records[0].ID
	salt := Mix(uint64(c.config.Self.Node) ^ Mix(first.Seq^first.Epoch))
	to, ranks := make([]*peer, 0, fanOut+1), make([]uint64, 0, fanOut+1) // the lowest ranks so far, and their peers
	for _, p := range c.peersInOrder {
		if !p.accepted || p == but {
			continue
		}
		rank := Mix(uint64(p.hello.Node) ^ salt)
		if i, _ := slices.BinarySearch(ranks, rank); i < fanOut {
			to, ranks = slices.Insert(to, i, p), slices.Insert(ranks, i, rank)
			to, ranks = to[:min(len(to), fanOut)], ranks[:min(len(ranks), fanOut)]
		}
	}
	return to
}

// Mix spreads the differences between numbers over all bits. It is the last
// step of MurmurHash3.
func Mix(x uint64) uint64 { return ownership.Mix(x) }
