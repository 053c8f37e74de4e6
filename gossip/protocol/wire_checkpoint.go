package protocol

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/edgecache/edgecache/registry"
)

// The binary form of a checkpoint.
//
//	checkpoint = a record of version 0x80 and sequence 1 whose rest is number, sum (8 bytes),
//	             list of folded
//	folded     = origin, epoch, last sequence, last one that may be hard
//
// Its origin is [registry.CheckpointOrigin], and its epoch is a hash of the rest. Its mode
// is the strictest that it stands for. A node that reads no checkpoints
// invalidates everything in that mode, and passes the record on.
const (
	checkpointVersion = 0x80
	leastFolded       = 2*8 + 2
)

func (cp Checkpoint) record() Record {
	mode := ModeVerify
	rest := binary.BigEndian.AppendUint64(binary.AppendUvarint(nil, cp.Number), cp.Sum)
	rest = binary.AppendUvarint(rest, uint64(len(cp.Epochs)))
	for _, a := range cp.Epochs {
		rest = binary.AppendUvarint(binary.AppendUvarint(appendEpochID(rest, a.EpochID), a.Upto), a.Hard)
		if a.Hard > 0 {
			mode = ModeHard
		}
	}
	id := RecordID{EpochID{Origin: registry.CheckpointOrigin, Epoch: hash(rest)}, 1}
	raw := binary.BigEndian.AppendUint64(appendEpochID([]byte{checkpointVersion}, id.EpochID), id.Seq)
	return Record{ID: id, Raw: append(append(raw, byte(mode)), rest...)}
}

// Checkpoint returns the checkpoint in a record. A checkpoint that cannot be read is none: it is an
// invalidation of everything.
func (r Record) Checkpoint() (f Checkpoint, ok bool) {
	if r.ID.Origin != registry.CheckpointOrigin || r.ID.Seq != 1 || r.Change != nil || len(r.Raw) < recordHeader || r.Raw[0] != checkpointVersion {
		return f, false
	}
	rest := r.Raw[recordHeader:]
	d := decode(rest)
	f.Number, f.Sum = d.seq("number", 1), d.Uint64()
	f.Epochs = make([]Adoption, d.Count("epochs", leastFolded))
	for i := range f.Epochs {
		f.Epochs[i] = Adoption{d.epochID(), d.seq("last", 1), d.seq("hard", 0)}
	}
	return f, d.Err == nil && hash(rest) == r.ID.Epoch
}

// Sum returns a hash of records. The sum of two disjoint sets is that of their union.
func Sum(id EpochID, records Ranges) (sum uint64) {
	upto := func(seq uint64) uint64 {
		var b [24]byte
		return hash(binary.BigEndian.AppendUint64(appendEpochID(b[:0], id), seq))
	}
	for _, r := range records {
		sum += upto(r.To) - upto(r.From-1)
	}
	return sum
}

func hash(b []byte) uint64 {
	h := sha256.Sum256(b)
	return binary.BigEndian.Uint64(h[:])
}
