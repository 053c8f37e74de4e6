package link

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func packed(frame []byte) []byte {
	return newConn(nil, Peer{Minor: Minor}, Rights{}, MaxFrame).Pack(frame)
}

// announcing returns a compressed frame that says another size.
func announcing(size uint64, frame []byte) []byte {
	_, n := binary.Uvarint(frame[1:])
	return append(binary.AppendUvarint([]byte{kindPacked}, size), frame[1+n:]...)
}

func TestOnlyWhatShrinksIsCompressed(t *testing.T) {
	text, noise := bytes.Repeat([]byte("A text. "), 1000), make([]byte, 8000)
	rand.NewChaCha8([32]byte{}).Read(noise)
	if got := len(packed(text)); got > 100 {
		t.Errorf("a text has %d bytes", got)
	}
	for _, frame := range [][]byte{noise, text[:leastPacked-1]} {
		if !bytes.Equal(packed(frame), frame) {
			t.Errorf("a frame of %d bytes has changed", len(frame))
		}
	}
}

func TestAFrameThatUnpacksBeyondItsLimitEndsTheConnection(t *testing.T) {
	long := packed(bytes.Repeat([]byte{FirstLease}, MaxFrameUp+1))
	half := part(Bulk, make([]byte, MaxFrameUp/2+1), false)
	for _, row := range []struct {
		up     bool
		frames [][]byte
		want   string
	}{
		{true, [][]byte{long}, "a compressed frame unpacks to 1048577 bytes: at most 1048576 expected"},
		{true, [][]byte{announcing(1000, long)}, "does not end after the 1000 bytes that it announces"},
		{true, [][]byte{half, half}, "the parts of a frame have more than 1048576 bytes"},
		{false, [][]byte{announcing(1<<40, long)}, "at most 536870912 expected"},
		{false, [][]byte{announcing(MaxMessage, long)}, "is too short for the 536870912 bytes"},
		{false, [][]byte{announcing(1000, long)}, "does not end after the 1000 bytes that it announces"},
		{false, [][]byte{long[:len(long)-8]}, "compressed frame"},
		{false, [][]byte{{kindPart, byte(Lanes)}}, "no known lane"},
		{false, [][]byte{{kindArrived, 1}}, "confirms more pieces than were sent"},
	} {
		synctest.Test(t, func(t *testing.T) {
			sender, receiver := &tally{ended: make(chan string, 1)}, &tally{ended: make(chan string, 1)}
			o := PipeOptions{Parent: sender, Leaf: receiver}
			if row.up {
				o.Parent, o.Leaf = receiver, sender
			}
			l := Pipe(o)
			defer l.Close()
			from := l.AtParent
			if row.up {
				from = l.AtLeaf
			}
			if err := from.wire.send(row.frames); err != nil { // Send would cut the long ones into parts
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
			l.Close()
			for _, end := range []string{<-sender.ended, <-receiver.ended} {
				if !strings.HasPrefix(end, "0 ") || !strings.Contains(end, row.want) {
					t.Errorf("got %q, want %q", end, row.want)
				}
			}
		})
	}
}

func FuzzArriving(f *testing.F) {
	const longest = 4000
	text := packed(bytes.Repeat([]byte("A text. "), 400))
	f.Add(text, part(Small, text, true))
	f.Add(part(Bulk, text[:9], false), part(Bulk, text[9:], true))
	random := rand.New(rand.NewPCG(1, 2))
	for range 30 {
		damaged := slices.Clone(text)
		damaged[1+random.IntN(len(text)-1)] = byte(random.Uint32())
		f.Add(damaged, part(Small, damaged[:random.IntN(len(text))], true))
	}
	f.Fuzz(func(t *testing.T, first, second []byte) {
		a := arriving{longest: longest}
		for _, frame := range [][]byte{first, second} {
			if len(frame) == 0 || len(frame) > longest {
				return
			}
			whole, err := a.add(slices.Clip(frame))
			if cap(whole) > longest || err != nil && whole != nil {
				t.Errorf("%d bytes, %v", cap(whole), err)
			}
		}
		if again, err := a.add(packed(append([]byte{FirstLease}, first[1:]...))); err != nil || !bytes.Equal(again[1:], first[1:]) {
			t.Errorf("a frame is read back as %q, %v", again, err)
		}
	})
}
