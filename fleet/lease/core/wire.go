package core

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/netio/wire"
	"github.com/edgecache/edgecache/registry"
)

// A frame is its kind and then its fields in their order. Hashes, origins and epochs
// have 8 bytes, other numbers are varints, and durations are in microseconds. Texts
// and lists are preceded by their length. A range is the distance from the least
// sequence that it can begin with, and its length less one. A newer version may add
// kinds, and fields at the end of a frame.

const (
	mostText     = 1 << 10
	mostSeq      = 1 << 62
	mostDuration = uint64(time.Hour / time.Microsecond)
)

// AppendFrame appends the binary form of a frame.
func AppendFrame(dst []byte, f Frame) []byte {
	dst = append(dst, f.kind())
	switch f := f.(type) {
	case Hello:
		return AppendMarks(dst, f.Marks)
	case Heartbeat:
		return binary.AppendUvarint(dst, f.Number)
	case Request:
		return appendBytes(binary.AppendUvarint(dst, f.Number), f.Raw)
	case Wait:
		return appendText(appendText(binary.AppendUvarint(dst, f.Number), string(f.Level)), f.ID)
	case Welcome:
		return appendWelcome(dst, f)
	case Records:
		dst = binary.AppendUvarint(dst, uint64(len(f.List)))
		for _, r := range f.List {
			dst = appendBytes(dst, r.Raw)
		}
	case Grant:
		dst = binary.AppendUvarint(dst, f.Heartbeat)
		for _, d := range []time.Duration{f.Age + time.Microsecond - 1, f.Left, f.Lease} { // the age is rounded up
			dst = binary.AppendUvarint(dst, uint64(d/time.Microsecond))
		}
	case Taken:
		return appendText(binary.AppendUvarint(dst, f.Number), f.ID)
	case Answer:
		dst = appendText(append(binary.AppendUvarint(dst, f.Number), byte(f.Outcome)), f.Reason)
		c := f.Confirmation
		dst = appendTexts(appendTexts(appendTexts(binary.AppendUvarint(dst, uint64(c.Members)), c.Confirmed), c.Fenced), c.Pending)
		return appendText(dst, c.WaitedFor)
	case Introduction:
		return binary.BigEndian.AppendUint64(dst, uint64(f.Ticket))
	case Present:
		return appendTally(dst, f.Tally)
	}
	return dst
}

// ParseFrame reads the binary form of a frame. For an unknown kind it returns nil
// without an error. The result does not refer to data.
func ParseFrame(data []byte) (Frame, error) {
	d := decoder{wire.Read(data)}
	var f Frame
	kind := d.Byte()
	switch kind {
	case kindHello:
		f = Hello{d.marks()}
	case kindHeartbeat:
		f = Heartbeat{d.Uvarint()}
	case kindRequest:
		f = Request{d.Uvarint(), d.bytes()}
	case kindWait:
		f = Wait{d.Uvarint(), registry.Level(d.Text(mostText)), d.Text(mostText)}
	case kindWelcome:
		f = d.welcome()
	case kindAgain:
		f = Again{}
	case kindRecords:
		f = Records{d.records()}
	case kindGrant:
		f = Grant{d.Uvarint(), d.duration(), d.duration(), d.duration()}
	case kindTaken:
		f = Taken{d.Uvarint(), d.Text(mostText)}
	case kindAnswer:
		f = Answer{d.Uvarint(), min(Outcome(d.Byte()), Busy), d.Text(mostText), d.confirmation()}
	case kindIntroduction:
		f = Introduction{Ticket(d.Uint64())}
	case kindRollCall:
		f = RollCall{}
	case kindPresent:
		f = Present{d.tally()}
	case kindResignation:
		f = Resignation{}
	}
	if d.Err != nil {
		return nil, d.Failed(fmt.Sprintf("frame of kind %d", kind))
	}
	return f, nil
}

// AppendMarks appends the binary form of marks, which is also the one on disk.
func AppendMarks(dst []byte, m Marks) []byte {
	dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, m.Scope), m.Folded)
	return appendList(appendBool(dst, m.FoldedHard), m.List)
}

// ParseMarks reads what AppendMarks wrote.
func ParseMarks(data []byte) (Marks, error) {
	d := decoder{wire.Read(data)}
	m := d.marks()
	if d.Err != nil {
		return Marks{}, d.Failed("marks")
	}
	return m, nil
}

func appendList(dst []byte, list []Mark) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	for _, m := range list {
		dst = binary.AppendUvarint(appendEpochID(dst, m.EpochID), m.Hard)
		dst = binary.AppendUvarint(dst, uint64(len(m.Has)))
		least := uint64(1)
		for _, r := range m.Has {
			dst = binary.AppendUvarint(binary.AppendUvarint(dst, r.From-least), r.To-r.From)
			least = r.To + 2
		}
	}
	return dst
}

func appendTally(dst []byte, t Tally) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(t.Open)))
	for _, o := range t.Open {
		left := min(uint64((o.Left+time.Microsecond-1)/time.Microsecond), mostDuration)
		dst = binary.AppendUvarint(binary.BigEndian.AppendUint64(dst, uint64(o.Ticket)), left)
	}
	dst = binary.AppendUvarint(dst, uint64(len(t.Settled)))
	for _, ticket := range t.Settled {
		dst = binary.BigEndian.AppendUint64(dst, uint64(ticket))
	}
	return dst
}

func appendEpochID(dst []byte, id registry.EpochID) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, uint64(id.Origin)), id.Epoch)
}

func appendBool(dst []byte, b bool) []byte {
	if b {
		return append(dst, 1)
	}
	return append(dst, 0)
}

func appendBytes(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

func appendText(dst []byte, s string) []byte { return wire.AppendText(dst, s[:min(len(s), mostText)]) }

func appendTexts(dst []byte, list []string) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	for _, s := range list {
		dst = appendText(dst, s)
	}
	return dst
}

type decoder struct{ wire.Reader }

func (d *decoder) upto(most uint64) uint64 {
	n := d.Uvarint()
	if n > most {
		d.Fail("%d, at most %d expected", n, most)
		return 0
	}
	return n
}

func (d *decoder) duration() time.Duration {
	return time.Duration(d.upto(mostDuration)) * time.Microsecond
}

func (d *decoder) bytes() []byte { return append([]byte(nil), d.Next(d.Count("bytes", 1))...) }

func (d *decoder) texts() (list []string) {
	for range d.Count("texts", 1) {
		list = append(list, d.Text(mostText))
	}
	return list
}

func (d *decoder) confirmation() registry.Confirmation {
	c := registry.Confirmation{Members: int(d.upto(1 << 20)), Confirmed: d.texts(), Fenced: d.texts(), Pending: d.texts()}
	c.WaitedFor = d.Text(mostText)
	return c
}

func (d *decoder) tally() (t Tally) {
	for range d.upto(mostTickets) {
		t.Open = append(t.Open, Open{Ticket(d.Uint64()), d.duration()})
	}
	for range d.upto(mostTickets) {
		t.Settled = append(t.Settled, Ticket(d.Uint64()))
	}
	return t
}

func (d *decoder) records() (list []protocol.Record) {
	for range d.Count("records", 2) {
		r, err := protocol.ParseRecord(d.bytes())
		if err != nil {
			d.Fail("%w", err)
			return nil
		}
		list = append(list, r)
	}
	return list
}

func (d *decoder) marks() Marks {
	return Marks{Scope: d.Uint64(), Folded: d.Uint64(), FoldedHard: d.Byte() != 0, List: d.list()}
}

// mostRanges bounds the epochs and ranges in a list, and so a parent's work for a hello.
const mostRanges = 1 << 14

func (d *decoder) list() (list []Mark) {
	total := 0
	for range d.Count("marks", 2*8+2) {
		m := Mark{EpochID: registry.EpochID{Origin: registry.NodeID(d.Uint64()), Epoch: d.Uint64()}, Hard: d.Uvarint()}
		n := d.Count("ranges", 2)
		if total += max(n, 1); total > mostRanges {
			d.Fail("more than %d ranges", mostRanges)
			return nil
		}
		for least := uint64(1); n > 0 && d.Err == nil; n-- {
			from := least + d.upto(mostSeq)
			to := from + d.upto(mostSeq)
			if to > mostSeq {
				d.Fail("sequence %d, at most %d expected", to, uint64(mostSeq))
			}
			m.Has, least = append(m.Has, protocol.Range{From: from, To: to}), to+2
		}
		list = append(list, m)
	}
	return list
}
