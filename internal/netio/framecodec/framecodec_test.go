package framecodec_test

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"google.golang.org/grpc/mem"

	"github.com/edgecache/edgecache/internal/netio/framecodec"
)

var codec = framecodec.Codec{MaxFrames: 3}

func decode(message []byte) (frames [][]byte, err error) {
	err = codec.Unmarshal(mem.BufferSlice{mem.SliceBuffer(message)}, &frames)
	return frames, err
}

func TestAMessageIsFramesAfterTheirLengths(t *testing.T) {
	const message = "\x02ab\x00\x01c"
	frames := [][]byte{[]byte("ab"), {}, []byte("c")}
	if got, err := codec.Marshal(&frames); err != nil || string(got.Materialize()) != message {
		t.Errorf("written as %q, %v", got.Materialize(), err)
	}
	if got, err := decode([]byte(message)); err != nil || !reflect.DeepEqual(got, frames) {
		t.Errorf("read as %q, %v", got, err)
	}
	for mistake, bad := range map[string]string{"too many frames": message + "\x00", "half a frame": "\x02a", "half a length": "\x80"} {
		if got, err := decode([]byte(bad)); err == nil {
			t.Errorf("%s: read as %q", mistake, got)
		}
	}
}

func TestLongFramesAreNotCopiedIntoTheirMessage(t *testing.T) {
	long, short := bytes.Repeat([]byte("long"), 8<<10), []byte("short")
	for _, frames := range [][][]byte{{long}, {short, long, short}, {long, {}, long}} {
		message, err := codec.Marshal(&frames)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(message, func(b mem.Buffer) bool { return &b.ReadOnlyData()[0] == &long[0] }) {
			t.Error("a long frame was copied")
		}
		var pieces mem.BufferSlice
		for piece := range slices.Chunk(message.Materialize(), 1000) {
			pieces = append(pieces, mem.SliceBuffer(piece))
		}
		var got [][]byte
		err = codec.Unmarshal(pieces, &got)
		for _, piece := range pieces {
			clear(piece.ReadOnlyData()) // gRPC uses its buffers again
		}
		if err != nil || !reflect.DeepEqual(got, frames) {
			t.Errorf("%d frames are read as %d other ones, %v", len(frames), len(got), err)
		}
	}
}

func FuzzCodec(f *testing.F) {
	f.Add([]byte{})
	f.Add([]byte{0, 3, 'a', 'b', 'c'})
	f.Add([]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1})
	f.Fuzz(func(t *testing.T, message []byte) {
		frames, err := decode(message)
		if err != nil {
			return
		}
		if len(bytes.Join(frames, nil)) > len(message) {
			t.Fatalf("%q has the frames %q", message, frames)
		}
		again, err := codec.Marshal(&frames)
		if err != nil {
			t.Fatal(err)
		}
		if twice, err := decode(again.Materialize()); err != nil || !reflect.DeepEqual(twice, frames) {
			t.Fatalf("%q, and then %q, %v", frames, twice, err)
		}
	})
}
