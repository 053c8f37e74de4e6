package protocol

import (
	"encoding/binary"
	"fmt"

	"github.com/edgecache/edgecache/internal/netio/wire"
)

// The binary form of what peers send each other. Ids and epochs have 8 bytes,
// big-endian, and other numbers are varints. Strings, records and lists are
// preceded by their length.
//
//	hello   = major, minor (2 bytes each), node, epoch, name, address;
//	          from minor 1 on: gossip, zone, version; from minor 4 on: number
//	frame   = kind (1 byte), then one of
//	records = list of records
//	state   = bits (1 full, 2 entered, 4 newest, 8 unsynced, 16 leaving, 32 frozen, 128 checkpoints),
//	          heartbeat, echo, list of marks, list of members, newest of each mark;
//	          with bit 64: offer and hold of the lease, in nanoseconds
//	pull    = origin, epoch, range
//	pulled  = origin, epoch, range, start, hard, list of records
//	refused = reason (1 byte)
//	introduction = list of node and address
//	fence   = origin, epoch, sequence, list of nodes
//	starved = for, in nanoseconds
//	goodbye = list of members
//	seeking = still (1 byte)
//	mark    = origin, epoch, start, hard, list of ranges
//	range   = from, to
//
// In a range, from is written as the distance from the least value that it can
// have, and to as the distance from from. So every list of ranges that can be
// written is a valid set.
//
// A newer minor version may add kinds, bits, and fields at the end of a hello
// or frame. Older nodes skip them. Every version of the hello begins with major
// and minor. Kinds from 64 on are free for the callers of this package.
const (
	kindRecords = iota + 1
	kindState
	kindPull
	kindPulled
	kindRefused
	kindIntroduction
	kindFence
	kindStarved
	kindGoodbye
	kindSeeking
)

const (
	bitFull = 1 << iota
	bitEntered
	_ // releases up to 0.9 set this bit
	bitUnsynced
	bitLeaving
	bitFrozen
	bitTerms
	bitCheckpoints
)

// numbersHellos is the first minor version whose hellos have a number.
const numbersHellos = 4

// The fewest bytes that an element can take. The decoder compares announced
// counts with the bytes that are left, before it allocates.
const (
	leastRange   = 2
	leastMark    = 2*8 + 3
	leastRecord  = 1 + recordHeader
	leastNode    = 8
	leastContact = 8 + 1
	leastMember  = 8 + 4
)

// AppendHello appends the binary form of a hello. Its strings must not exceed 1
// KiB.
func AppendHello(dst []byte, h Hello) []byte {
	dst = binary.BigEndian.AppendUint16(dst, h.Major)
	dst = binary.BigEndian.AppendUint16(dst, h.Minor)
	dst = binary.BigEndian.AppendUint64(dst, uint64(h.Node))
	dst = binary.BigEndian.AppendUint64(dst, h.Epoch)
	dst = wire.AppendText(dst, h.Name)
	dst = wire.AppendText(dst, h.Address)
	if h.Minor == 0 {
		return dst
	}
	dst = wire.AppendText(dst, h.Gossip)
	dst = wire.AppendText(dst, h.Zone)
	dst = wire.AppendText(dst, h.Version)
	if h.Minor < numbersHellos {
		return dst
	}
	return binary.AppendUvarint(dst, h.Number)
}

// ParseHello reads the binary form of a hello. If the major version is newer,
// it reads only the version. It reads the forms below [LeastMinor] too, so that a
// refusal can name the node.
func ParseHello(data []byte) (Hello, error) {
	d := decode(data)
	h := Hello{Major: d.Uint16(), Minor: d.Uint16()}
	if d.Err == nil && h.Major > Major {
		return h, nil
	}
	if h.Major == 0 {
		d.Fail("major version 0, 1 or newer expected")
	}
	h.Node, h.Epoch = NodeID(d.Uint64()), d.Uint64()
	h.Name, h.Address = d.text(), d.text()
	if h.Minor > 0 {
		h.Gossip, h.Zone, h.Version = d.text(), d.text(), d.text()
	}
	if h.Minor >= numbersHellos {
		h.Number = d.Uvarint()
	}
	if d.Err != nil {
		return Hello{}, d.Failed("hello")
	}
	return h, nil
}

// AppendFrame appends the binary form of a frame. Of each record it writes Raw.
// The ranges must be valid, and strings must not exceed 1 KiB.
func AppendFrame(dst []byte, f Frame) []byte {
	switch f := f.(type) {
	case Records:
		return appendRecords(append(dst, kindRecords), f.Records)
	case State:
		return appendState(append(dst, kindState), f)
	case Pull:
		return appendRange(appendEpochID(append(dst, kindPull), f.EpochID), 1, f.Range)
	case Pulled:
		dst = appendRange(appendEpochID(append(dst, kindPulled), f.EpochID), 1, f.Range)
		dst = binary.AppendUvarint(dst, f.Start)
		dst = binary.AppendUvarint(dst, f.Hard)
		return appendRecords(dst, f.Records)
	case Refused:
		return append(dst, kindRefused, byte(f.Reason))
	case Introduction:
		return appendContacts(append(dst, kindIntroduction), f.Nodes)
	case Fence:
		dst = appendEpochID(append(dst, kindFence), f.Upto.EpochID)
		return appendNodes(binary.AppendUvarint(dst, f.Upto.Seq), f.Absent)
	case Starved:
		return binary.AppendUvarint(append(dst, kindStarved), uint64(f.For))
	case Goodbye:
		return appendMembers(append(dst, kindGoodbye), f.Members)
	case Seeking:
		return append(dst, kindSeeking, bit(1, f.Still))
	}
	panic(fmt.Sprintf("protocol: a frame %T has no binary form", f))
}

// ParseFrame reads the binary form of a frame. An unknown kind comes from a
// newer minor version and is to be skipped: the result is nil without an error.
// Record.Raw refers to data, and everything else is a copy.
func ParseFrame(data []byte) (Frame, error) {
	d := decode(data)
	var f Frame
	kind := d.Byte()
	switch kind {
	case kindRecords:
		f = Records{d.records()}
	case kindState:
		f = d.state()
	case kindPull:
		f = Pull{d.epochID(), d.sequences(1)}
	case kindPulled:
		f = Pulled{d.epochID(), d.sequences(1), d.seq("start", 1), d.seq("hard", 0), d.records()}
	case kindRefused:
		f = Refused{Reason(d.Byte())}
	case kindIntroduction:
		f = Introduction{d.contacts()}
	case kindFence:
		f = Fence{RecordID{EpochID: d.epochID(), Seq: d.seq("sequence", 0)}, d.nodes()}
	case kindStarved:
		f = Starved{Time(min(d.Uvarint(), uint64(starvedFor)))}
	case kindGoodbye:
		f = Goodbye{d.members()}
	case kindSeeking:
		f = Seeking{d.Byte() != 0}
	}
	if d.Err != nil {
		return nil, d.Failed(fmt.Sprintf("frame of kind %d", kind))
	}
	return f, nil
}

func appendState(dst []byte, s State) []byte {
	dst = append(dst, bit(bitFull, s.Full)|bit(bitEntered, s.Entered)|bit(bitUnsynced, s.Unsynced)|
		bit(bitLeaving, s.Leaving)|bit(bitFrozen, s.Frozen)|bit(bitTerms, s.Terms != Terms{})|bit(bitCheckpoints, s.Checkpoints))
	dst = binary.AppendUvarint(dst, s.Heartbeat)
	dst = binary.AppendUvarint(dst, s.Echo)
	dst = binary.AppendUvarint(dst, uint64(len(s.Marks)))
	for _, m := range s.Marks {
		dst = appendEpochID(dst, m.EpochID)
		dst = binary.AppendUvarint(dst, m.Start)
		dst = binary.AppendUvarint(dst, m.Hard)
		dst = appendRanges(dst, m.Logged)
	}
	dst = appendMembers(dst, s.Members)
	for _, m := range s.Marks {
		dst = binary.AppendUvarint(dst, m.Newest)
	}
	if s.Terms != (Terms{}) {
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(s.Terms.Offer)), uint64(s.Terms.Hold))
	}
	return dst
}

func (d *decoder) state() State {
	bits := d.Byte()
	s := State{Full: bits&bitFull != 0, Entered: bits&bitEntered != 0, Unsynced: bits&bitUnsynced != 0,
		Leaving: bits&bitLeaving != 0, Frozen: bits&bitFrozen != 0, Checkpoints: bits&bitCheckpoints != 0, Heartbeat: d.Uvarint(), Echo: d.Uvarint()}
	if n := d.Count("marks", leastMark); n > 0 {
		s.Marks = make([]Mark, n)
	}
	for i := range s.Marks {
		s.Marks[i] = Mark{EpochID: d.epochID(), Start: d.seq("start", 1), Hard: d.seq("hard", 0), Logged: d.ranges()}
	}
	s.Members = d.members()
	for i := range s.Marks {
		s.Marks[i].Newest = d.seq("newest", 0)
	}
	if bits&bitTerms != 0 {
		s.Terms = Terms{Offer: d.lease(), Hold: d.lease()}
	}
	return s
}

func (d *decoder) lease() Time {
	return max(Time(min(d.Uvarint(), uint64(MostLease))), LeastLease)
}

func appendRecords(dst []byte, list []Record) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	for _, r := range list {
		dst = binary.AppendUvarint(dst, uint64(len(r.Raw)))
		dst = append(dst, r.Raw...)
	}
	return dst
}

func (d *decoder) records() []Record {
	n := d.Count("records", leastRecord)
	if n == 0 {
		return nil
	}
	list := make([]Record, 0, n)
	for len(list) < n && d.Err == nil {
		r, err := ParseRecord(d.Next(d.Count("bytes of a record", 1)))
		if err != nil {
			d.Fail("%w", err)
		}
		list = append(list, r)
	}
	return list
}

func appendContacts(dst []byte, list []Contact) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	for _, c := range list {
		dst = wire.AppendText(binary.BigEndian.AppendUint64(dst, uint64(c.Node)), c.Address)
	}
	return dst
}

func (d *decoder) contacts() (list []Contact) {
	for range d.Count("contacts", leastContact) {
		list = append(list, Contact{NodeID(d.Uint64()), d.text()})
	}
	return list
}

func appendNodes(dst []byte, list []NodeID) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	for _, id := range list {
		dst = binary.BigEndian.AppendUint64(dst, uint64(id))
	}
	return dst
}

func (d *decoder) nodes() (list []NodeID) {
	for range d.Count("nodes", leastNode) {
		list = append(list, NodeID(d.Uint64()))
	}
	return list
}

func appendEpochID(dst []byte, id EpochID) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(id.Origin))
	return binary.BigEndian.AppendUint64(dst, id.Epoch)
}

// appendRange appends a range that cannot begin before first.
func appendRange(dst []byte, first uint64, r Range) []byte {
	dst = binary.AppendUvarint(dst, r.From-first)
	return binary.AppendUvarint(dst, r.To-r.From)
}

func appendRanges(dst []byte, list Ranges) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	first := uint64(1)
	for _, r := range list {
		dst = appendRange(dst, first, r)
		first = r.To + 2
	}
	return dst
}

// bit returns b if on is true, and 0 otherwise.
func bit(b byte, on bool) byte {
	if on {
		return b
	}
	return 0
}
