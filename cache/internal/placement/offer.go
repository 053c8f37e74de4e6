package placement

import (
	"encoding/binary"
	"time"

	"github.com/edgecache/edgecache/internal/netio/wire"
	"github.com/edgecache/edgecache/registry"
)

// An Offer describes a member's copy of a response.
type Offer struct {
	registry.Key
	Source    string // the fingerprint of the mirror
	Index     uint64 // of the record, on that member
	Content   string // the same for responses with the same status and body
	Head      string // the same if the tags are, and the headers that say what the response means
	Vary      string // a digest of that header
	Selection string // tells apart the variants that may have one name
	Length    int64  // of the body
	Age       time.Duration

	Invalidated bool // it must be confirmed, but may be served in an outage
	Withdraws   bool // it says that the origin gives no content
	Fetched     bool // see [Task]
	Last        bool // see [Task]
}

// A Reply is what a home says to an offer. The replies to a list of offers are a byte each.
type Reply byte

// A newer version may add replies, which count as Later.
const (
	Later    Reply = iota // the copy could not be had just now
	Kept                  // the home has that response or a newer one
	Declined              // it has no room, or may not keep the response
)

// MostOffers bounds a list of offers.
const MostOffers = 64

const (
	bitInvalidated = 1 << iota
	bitWithdraws
	bitFetched
	bitLast
)

// AppendOffers appends a list of offers. Numbers are varints, and texts and the list are preceded by
// their length. A newer version may add bits, and fields after the list.
func AppendOffers(dst []byte, list []Offer) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	for _, o := range list {
		for _, text := range []string{o.Registry, o.Name, o.Source, o.Content, o.Head, o.Vary, o.Selection} {
			dst = wire.AppendText(dst, text)
		}
		var bits uint64
		if o.Invalidated {
			bits |= bitInvalidated
		}
		if o.Withdraws {
			bits |= bitWithdraws
		}
		if o.Fetched {
			bits |= bitFetched
		}
		if o.Last {
			bits |= bitLast
		}
		for _, number := range []uint64{o.Index, uint64(o.Length), uint64(max(o.Age, 0)), bits} {
			dst = binary.AppendUvarint(dst, number)
		}
	}
	return dst
}

// ParseOffers is the reverse of [AppendOffers].
func ParseOffers(data []byte) ([]Offer, error) {
	const largest = 1 << 62 // of a length or an age, so that no sum overflows
	r := wire.Read(data)
	count := r.Uvarint()
	if count > MostOffers {
		r.Fail("%d offers; at most %d expected", count, MostOffers)
		count = 0
	}
	list := make([]Offer, count)
	for i := range list {
		o := &list[i]
		for _, text := range []*string{&o.Registry, &o.Name, &o.Source, &o.Content, &o.Head, &o.Vary, &o.Selection} {
			*text = r.Text(r.Left())
		}
		o.Index, o.Length, o.Age = r.Uvarint(), int64(min(r.Uvarint(), largest)), time.Duration(min(r.Uvarint(), largest))
		bits := r.Uvarint()
		o.Invalidated, o.Withdraws, o.Fetched = bits&bitInvalidated != 0, bits&bitWithdraws != 0, bits&bitFetched != 0
		o.Last = bits&bitLast != 0
	}
	if r.Err != nil {
		return nil, r.Failed("offers")
	}
	return list, nil
}
