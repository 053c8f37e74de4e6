package placement

import (
	"encoding/binary"
	"slices"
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

	Invalidated  bool // it must be confirmed, but may be served in an outage
	ImpliesPurge bool // it says that the origin gives no content
	Fetched      bool // see [Task]
	Last         bool // see [Task]

	// A member of 0.7 says none of these.
	Idle     time.Duration // since it was last used
	MuchRead bool
	CanSend  bool // the member would make the offer again with a Parcel
	Parcel   Parcel
}

// A Parcel has what a [registry.Copy] has beyond its offer. The zero value is none.
type Parcel struct {
	Entry              []byte // in its binary form
	Document           []byte // the end of Entry, if the sender keeps that apart; see [registry.SplitEntry]
	HeldFor            time.Duration
	Fresh, Provisional bool
}

// Len returns the length of the entry's binary form.
func (p *Parcel) Len() int { return len(p.Entry) + len(p.Document) }

// ShortBody is the length up to which a body may travel in a Parcel.
const ShortBody = 64 << 10

// A Reply is what a replica says to an offer. The replies to a list of offers are a byte each.
type Reply byte

// A newer version may add replies, which count as Later.
const (
	Later    Reply = iota // the copy could not be had just now
	Kept                  // the replica has that response or a newer one
	Declined              // it has no room, or may not keep the response
	Send                  // it wants the Parcel
)

// MostOffers bounds a list of offers.
const MostOffers = 512

// flags returns the bits of an offer, the lowest first.
func (o *Offer) flags() []*bool {
	return []*bool{&o.Invalidated, &o.ImpliesPurge, &o.Fetched, &o.Last, &o.MuchRead, &o.CanSend, &o.Parcel.Fresh, &o.Parcel.Provisional}
}

func (o *Offer) texts() []*string {
	return []*string{&o.Registry, &o.Name, &o.Source, &o.Content, &o.Head, &o.Vary, &o.Selection}
}

// AppendOffers appends a list of offers. Numbers are varints, and texts and the list are preceded by their length.
// After the list come the idle time and the parcel of each offer. A newer version may add bits, and fields after those.
func AppendOffers(dst []byte, list []Offer) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	for i := range list {
		o := &list[i]
		for _, text := range o.texts() {
			dst = wire.AppendText(dst, *text)
		}
		var bits uint64
		for at, flag := range o.flags() {
			if *flag {
				bits |= 1 << at
			}
		}
		for _, number := range []uint64{o.Index, uint64(o.Length), uint64(max(o.Age, 0)), bits} {
			dst = binary.AppendUvarint(dst, number)
		}
	}
	size := 0
	for i := range list {
		size += 3*binary.MaxVarintLen64 + list[i].Parcel.Len()
	}
	dst = slices.Grow(dst, size)
	for i := range list {
		o := &list[i]
		for _, number := range []uint64{uint64(max(o.Idle, 0)), uint64(max(o.Parcel.HeldFor, 0)), uint64(o.Parcel.Len())} {
			dst = binary.AppendUvarint(dst, number)
		}
		dst = append(append(dst, o.Parcel.Entry...), o.Parcel.Document...)
	}
	return dst
}

// ParseOffers is the reverse of [AppendOffers]. Only the entries of parcels refer to data.
func ParseOffers(data []byte) ([]Offer, error) {
	r := wire.Read(data)
	bounded := func() int64 { return int64(min(r.Uvarint(), 1<<62)) } // so that no sum overflows
	count := r.Uvarint()
	if count > MostOffers {
		r.Fail("%d offers; at most %d expected", count, MostOffers)
		count = 0
	}
	list := make([]Offer, count)
	for i := range list {
		o := &list[i]
		for _, text := range o.texts() {
			*text = r.Text(r.Left())
		}
		o.Index, o.Length, o.Age = r.Uvarint(), bounded(), time.Duration(bounded())
		bits := r.Uvarint()
		for at, flag := range o.flags() {
			*flag = bits&(1<<at) != 0
		}
	}
	for i := 0; i < len(list) && r.Err == nil && r.Left() > 0; i++ {
		o := &list[i]
		o.Idle, o.Parcel.HeldFor = time.Duration(bounded()), time.Duration(bounded())
		if entry := r.Next(r.Count("bytes of an entry", 1)); len(entry) > 0 {
			o.Parcel.Entry = entry
		}
	}
	if r.Err != nil {
		return nil, r.Failed("offers")
	}
	return list, nil
}
