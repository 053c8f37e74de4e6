package protocol

import "github.com/edgecache/edgecache/internal/netio/wire"

const (
	mostText = 1 << 10 // bytes of a string, at most

	// No real sequence comes near this limit. The decoder refuses greater ones,
	// so that additions to a received sequence cannot overflow.
	mostSeq = 1<<63 - 1
)

// A decoder reads the binary form.
type decoder struct{ wire.Reader }

func decode(data []byte) decoder { return decoder{wire.Read(data)} }

func (d *decoder) text() string { return d.Text(mostText) }

// seq reads a sequence, and fails if it is below least.
func (d *decoder) seq(what string, least uint64) uint64 {
	seq := d.Uvarint()
	if d.Err == nil && (seq < least || seq > mostSeq) {
		d.Fail("%s %d, %d to %d expected", what, seq, least, uint64(mostSeq))
	}
	return seq
}

func (d *decoder) epochID() EpochID {
	return EpochID{Origin: NodeID(d.Uint64()), Epoch: d.Uint64()}
}

// sequences reads a range that cannot begin before first.
func (d *decoder) sequences(first uint64) Range {
	from, length := d.Uvarint(), d.Uvarint()
	if from > mostSeq || length > mostSeq || first > mostSeq || first+from > mostSeq || first+from+length > mostSeq {
		d.Fail("a range from %d+%d of %d more sequences, %d is the last", first, from, length, uint64(mostSeq))
	}
	if d.Err != nil {
		return Range{}
	}
	return Range{From: first + from, To: first + from + length}
}

func (d *decoder) ranges() Ranges {
	n := d.Count("ranges", leastRange)
	if n == 0 {
		return nil
	}
	list := make(Ranges, 0, n)
	for first := uint64(1); len(list) < n && d.Err == nil; {
		r := d.sequences(first)
		list, first = append(list, r), r.To+2
	}
	return list
}
