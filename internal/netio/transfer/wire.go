package transfer

import (
	"encoding/binary"
	"math"

	"github.com/edgecache/edgecache/internal/netio/wire"
	"github.com/edgecache/edgecache/registry"
)

// A frame begins with the kind that its connection has for transfers, an operation, and a number,
// which is that of the body unless it says otherwise below. Numbers are varints, and strings are
// preceded by their length.
//
// The reader of a body sends:
//
//	open    = number, registry, name, id, offset
//	grant   = number, how many more bytes may be sent; at first that is firstWindow
//	stop    = number
//	arrived = how many more pieces have arrived, of any bodies
//
// The holder sends:
//
//	begun   = number; it has the body that was opened
//	piece   = number, bytes up to the end of the frame
//	end     = number, 1 if the body is whole; this is the last frame of each body, also after a stop
//
// The reader chooses an even number for a body that it opens. A body that the holder gives
// unasked has an odd one.
//
// A newer version may add operations, and fields at the end of all frames but pieces.
const (
	opOpen = 1 + iota
	opGrant
	opStop
	opArrived
	opBegun
	opPiece
	opEnd
)

// longestLabel bounds the name of a registry and the id of a body.
const longestLabel = 256

type frame struct {
	op      byte
	number  uint64
	request Request
	grant   int
	piece   []byte
	whole   bool
}

func givenNumber(n uint64) uint64 { return n<<1 | 1 }

func isGiven(number uint64) bool { return number&1 == 1 }

func appendFrame(b []byte, kind byte, f frame) []byte {
	b = binary.AppendUvarint(append(b, kind, f.op), f.number)
	switch r := f.request; f.op {
	case opOpen:
		b = wire.AppendText(wire.AppendText(wire.AppendText(b, r.Key.Registry), r.Key.Name), r.ID)
		return binary.AppendUvarint(b, uint64(r.Offset))
	case opGrant:
		return binary.AppendUvarint(b, uint64(f.grant))
	case opEnd:
		if f.whole {
			return append(b, 1)
		}
		return append(b, 0)
	}
	return append(b, f.piece...)
}

// parseFrame reads a frame. The piece in the result refers to data.
func parseFrame(data []byte) (f frame, err error) {
	r := wire.Read(data)
	r.Byte()
	f.op, f.number = r.Byte(), r.Uvarint()
	switch q := &f.request; f.op {
	case opOpen:
		q.Key.Registry, q.Key.Name, q.ID = r.Text(longestLabel), r.Text(registry.MaxKeyName), r.Text(longestLabel)
		q.Offset = int64(min(r.Uvarint(), math.MaxInt64))
	case opGrant:
		f.grant = int(min(r.Uvarint(), longestWindow))
	case opPiece:
		f.piece = r.Next(r.Left())
	case opEnd:
		f.whole = r.Byte() == 1
	}
	if r.Err != nil {
		return frame{}, r.Failed("a frame about a body")
	}
	return f, nil
}
