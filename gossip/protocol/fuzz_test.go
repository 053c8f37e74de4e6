package protocol_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"reflect"
	"testing"
	"unsafe"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// What can be parsed must be the same after it was appended and parsed again.

func FuzzFrame(f *testing.F) {
	addForms(f)
	f.Fuzz(func(t *testing.T, data []byte) {
		got, err := protocol.ParseFrame(data)
		if err != nil || got == nil {
			return
		}
		if n := held(got); n > 10*len(data) {
			t.Errorf("%d bytes are read into %d", len(data), n)
		}
		again, err := protocol.ParseFrame(protocol.AppendFrame(nil, got))
		if err != nil || !reflect.DeepEqual(again, got) {
			t.Errorf("%+v is read again as %+v, %v", got, again, err)
		}
		if s, ok := got.(protocol.State); ok {
			for _, m := range s.Marks {
				checkRanges(t, m.Logged)
			}
		}
	})
}

func FuzzCheckpoint(f *testing.F) {
	read := func(rest []byte) (protocol.Checkpoint, bool) {
		hash := sha256.Sum256(rest)
		id := protocol.EpochID{Origin: registry.CheckpointOrigin, Epoch: binary.BigEndian.Uint64(hash[:])}
		return protocol.Record{ID: protocol.RecordID{EpochID: id, Seq: 1}, Raw: append([]byte{0x80, 25: 0}, rest...)}.Checkpoint()
	}
	golden := []byte{2, 8: 3, 9: 1, 17: 4, 25: 5, 26: 7, 27: 6}
	want := protocol.Checkpoint{Number: 2, Sum: 3, Epochs: []protocol.Adoption{{EpochID: protocol.EpochID{Origin: 4, Epoch: 5}, Upto: 7, Hard: 6}}}
	if got, ok := read(golden); !ok || !reflect.DeepEqual(got, want) {
		f.Fatalf("read %+v, %t; want %+v", got, ok, want)
	}
	f.Add(golden)
	f.Fuzz(func(t *testing.T, rest []byte) {
		got, ok := read(rest)
		if len(got.Epochs) > len(rest) {
			t.Errorf("%d bytes are read into %d epochs", len(rest), len(got.Epochs))
		}
		for _, a := range got.Epochs {
			if ok && (a.Upto == 0 || a.Upto+1 == 0) {
				t.Errorf("a checkpoint has %+v", a)
			}
		}
	})
}

func FuzzHello(f *testing.F) {
	addForms(f)
	f.Fuzz(func(t *testing.T, data []byte) {
		got, err := protocol.ParseHello(data)
		if err != nil {
			return
		}
		again, err := protocol.ParseHello(protocol.AppendHello(nil, got))
		if err != nil || again != got {
			t.Errorf("%+v is read again as %+v, %v", got, again, err)
		}
	})
}

func FuzzRecord(f *testing.F) {
	addForms(f)
	f.Fuzz(func(t *testing.T, data []byte) {
		got, err := protocol.ParseRecord(data)
		if err != nil {
			return
		}
		if !bytes.Equal(got.Raw, data) {
			t.Errorf("%x is passed on as %x", data, got.Raw)
		}
		if got.Change == nil {
			return
		}
		again, err := protocol.ParseRecord(protocol.AppendChange(nil, got.ID, *got.Change))
		if err != nil || again.ID != got.ID || again.Change == nil || *again.Change != *got.Change {
			t.Errorf("%+v is read again as %+v, %v", got, again, err)
		}
	})
}

func FuzzMembers(f *testing.F) {
	addForms(f)
	f.Fuzz(func(t *testing.T, data []byte) {
		got, err := protocol.ParseMembers(data)
		if err != nil {
			return
		}
		if n := len(got) * int(unsafe.Sizeof(protocol.Member{})); n > 10*len(data) {
			t.Errorf("%d bytes are read into %d", len(data), n)
		}
		again, err := protocol.ParseMembers(protocol.AppendMembers(nil, got))
		if err != nil || !reflect.DeepEqual(again, got) {
			t.Errorf("%+v is read again as %+v, %v", got, again, err)
		}
	})
}

func addForms(f *testing.F) {
	for _, form := range forms() {
		f.Add(form.append())
	}
}

// held returns how many bytes the lists of a frame take.
func held(f protocol.Frame) (n int) {
	switch f := f.(type) {
	case protocol.State:
		n = cap(f.Marks)*int(unsafe.Sizeof(protocol.Mark{})) + cap(f.Members)*int(unsafe.Sizeof(protocol.Member{}))
		for _, m := range f.Marks {
			n += cap(m.Logged) * int(unsafe.Sizeof(protocol.Range{}))
		}
	case protocol.Records:
		n = cap(f.Records) * int(unsafe.Sizeof(protocol.Record{}))
	case protocol.Pulled:
		n = cap(f.Records) * int(unsafe.Sizeof(protocol.Record{}))
	}
	return n
}

// checkRanges fails unless a set has its only valid form.
func checkRanges(t *testing.T, set protocol.Ranges) {
	t.Helper()
	least := uint64(1)
	for _, r := range set {
		if r.From < least || r.To < r.From {
			t.Fatalf("%v: %v is not in order, or touches what is before it", set, r)
		}
		least = r.To + 2
	}
}
