package gossip

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/netio/wire"
	"github.com/edgecache/edgecache/registry"
)

// The binary form of the frames about copies. The first byte is the kind, and
// nodes that do not know the kind skip the frame. Numbers are varints. Strings
// and entries are preceded by their length.
//
//	ask     = number, bits (1 any), younger (ns, plus one; 0: any age), source, registry, name;
//	          from minor 8 on: bit 2 (implicit purge), and the headers of a request to a mirror;
//	          from minor 9 on: bit 4 (brief); from minor 10 on: bit 8 (replica)
//	filling = number
//	none    = number; from minor 9 on: the origin's status and pause (ns), if that has failed
//	copy    = number, bits (2 fresh, 4 provisional), age (ns), source, registry, name, entry;
//	          from minor 5 on: read; from minor 9 on: held for (ns), unless that is 0;
//	          from minor 10 on: bit 8 (proved)
//	push    = as copy; number is 0
//
// These kinds exist from minor 5 on:
//
//	stamp   = the time on the sender's clock (ns)
//	head    = as copy or push, with an empty entry, which follows in pieces
//	piece   = how many bytes follow in further pieces, bytes
//
// read is a time on the receiver's clock, see [peerClock]. A piece belongs to
// the oldest head whose entry is not complete. If the pieces of an entry have no
// bytes, the copy is withdrawn.
//
// A newer version may add fields at the end, which older nodes skip.
const (
	kindAsk = 0x40 + iota
	kindFilling
	kindNone
	kindCopy
	kindPush
	kindStamp
	kindHead
	kindPiece

	kindCopiesEnd
)

const (
	bitAny           = 1
	bitImplicitPurge = 2
	bitBrief         = 4
	bitReplica       = 8
	bitFresh         = 2
	bitProvisional   = 4
	bitProved        = 8
)

// aboutCopies reports whether a frame is of one of the kinds above.
func aboutCopies(data []byte) bool {
	return len(data) > 0 && data[0] >= kindAsk && data[0] < kindCopiesEnd
}

// A copyFrame is a frame of any of these kinds.
type copyFrame struct {
	kind   byte
	number uint64
	ask    registry.Ask // in a copy or push, only the source and the key
	copy   registry.Copy
	read   protocol.Time // 0: unknown
	piece  []byte
}

func appendAsk(dst []byte, number uint64, a registry.Ask) []byte {
	dst = binary.AppendUvarint(append(dst, kindAsk), number)
	bits := byte(0)
	if a.Any {
		bits = bitAny
	}
	if a.ImplicitPurge {
		bits |= bitImplicitPurge
	}
	if a.Brief {
		bits |= bitBrief
	}
	if a.Replica {
		bits |= bitReplica
	}
	dst = binary.AppendUvarint(append(dst, bits), uint64(max(a.Younger, -1)+1))
	return wire.AppendText(appendKey(dst, a.Source, a.Key), a.Headers)
}

func appendFilling(dst []byte, number uint64) []byte {
	return binary.AppendUvarint(append(dst, kindFilling), number)
}

func appendNone(dst []byte, number uint64) []byte {
	return binary.AppendUvarint(append(dst, kindNone), number)
}

func appendFailure(dst []byte, number uint64, f registry.OriginFailure) []byte {
	dst = binary.AppendUvarint(appendNone(dst, number), uint64(f.Status))
	return binary.AppendUvarint(dst, uint64(min(max(f.RetryAfter, 0), longest)))
}

func appendStamp(dst []byte, now protocol.Time) []byte {
	return binary.AppendUvarint(append(dst, kindStamp), uint64(now))
}

func appendPiece(dst []byte, following uint64, piece []byte) []byte {
	dst = binary.AppendUvarint(append(dst, kindPiece), following)
	return append(binary.AppendUvarint(dst, uint64(len(piece))), piece...)
}

// appendCopy appends a copy, a push or a head.
func appendCopy(dst []byte, f *copyFrame) []byte {
	cp := &f.copy
	var front, document []byte
	if f.kind != kindHead {
		front, document = registry.SplitEntry(&cp.Entry)
	}
	const numbers = 10 * binary.MaxVarintLen64
	dst = slices.Grow(dst, numbers+len(f.ask.Source)+len(f.ask.Registry)+len(f.ask.Name)+len(front)+len(document))
	dst = binary.AppendUvarint(append(dst, f.kind), f.number)
	bits := byte(0)
	if cp.Fresh {
		bits |= bitFresh
	}
	if cp.Provisional {
		bits |= bitProvisional
	}
	if cp.Proved {
		bits |= bitProved
	}
	dst = binary.AppendUvarint(append(dst, bits), uint64(max(cp.Age, 0)))
	dst = appendKey(dst, f.ask.Source, f.ask.Key)
	dst = append(append(binary.AppendUvarint(dst, uint64(len(front)+len(document))), front...), document...)
	if dst = binary.AppendUvarint(dst, uint64(f.read)); cp.HeldFor > 0 {
		dst = binary.AppendUvarint(dst, uint64(min(cp.HeldFor, longest)))
	}
	return dst
}

func appendKey(dst []byte, source string, k registry.Key) []byte {
	return wire.AppendText(wire.AppendText(wire.AppendText(dst, source), k.Registry), k.Name)
}

// parseCopyFrame reads a frame of any of these kinds. Only the piece in the
// result refers to data.
func parseCopyFrame(data []byte) (f copyFrame, err error) {
	r := wire.Read(data)
	f.kind, f.number = r.Byte(), r.Uvarint()
	switch f.kind {
	case kindAsk:
		bits := r.Byte()
		f.ask.Any, f.ask.ImplicitPurge, f.ask.Brief = bits&bitAny != 0, bits&bitImplicitPurge != 0, bits&bitBrief != 0
		f.ask.Replica, f.ask.Younger = bits&bitReplica != 0, readDuration(&r)-1
		if f.ask.Source, f.ask.Key = readKey(&r); r.Left() > 0 {
			f.ask.Headers = r.Text(r.Left())
		}
	case kindNone:
		if r.Left() > 0 {
			f.copy.Failure = registry.OriginFailure{Status: int(min(r.Uvarint(), 999)), RetryAfter: readDuration(&r)}
		}
	case kindPiece:
		f.piece = r.Next(r.Count("bytes of a piece", 1))
	case kindCopy, kindPush, kindHead:
		bits := r.Byte()
		f.copy.Fresh, f.copy.Provisional, f.copy.Proved = bits&bitFresh != 0, bits&bitProvisional != 0, bits&bitProved != 0
		f.copy.Age = readDuration(&r)
		f.ask.Source, f.ask.Key = readKey(&r)
		entry := r.Next(r.Count("bytes of an entry", 1))
		if r.Left() > 0 {
			f.read = protocol.Time(readDuration(&r))
		}
		if r.Left() > 0 {
			f.copy.HeldFor = readDuration(&r)
		}
		if r.Err != nil || f.kind == kindHead {
			break
		}
		if err := f.setEntry(entry); err != nil {
			r.Fail("%w", err)
		}
	}
	if r.Err != nil {
		return copyFrame{}, r.Failed(fmt.Sprintf("frame of kind %#x", f.kind))
	}
	return f, nil
}

// setEntry decodes the entry of a copy. The entry does not refer to data.
func (f *copyFrame) setEntry(data []byte) error {
	e, err := registry.ParseEntry(data)
	if err != nil {
		return err
	}
	if e.Key != f.ask.Key {
		return fmt.Errorf("a copy of %s in place of %s", e.Key, f.ask.Key)
	}
	f.copy.Entry = *e
	return nil
}

const longest = 100 * 365 * 24 * time.Hour

func readDuration(r *wire.Reader) time.Duration {
	v := r.Uvarint()
	if v > uint64(longest) {
		r.Fail("a time of %d ns", v)
		return 0
	}
	return time.Duration(v)
}

func readKey(r *wire.Reader) (source string, k registry.Key) {
	source = r.Text(r.Left())
	k.Registry, k.Name = r.Text(r.Left()), r.Text(r.Left())
	return source, k
}
