package bodies_test

import (
	"bytes"
	"io"
	"testing"

	"github.com/edgecache/edgecache/mirror/bodies"
)

func TestABodyThatMayBeEndlessGivesItsRoomBack(t *testing.T) {
	s := open(t, bodies.Options{Dir: t.TempDir(), Room: func() int64 { return 16 << 20 }})
	from, to := io.Pipe()
	d := must(s.Begin(bodies.Incoming{Key: key, ID: bodies.NewID(), Body: from, Length: -1, InMemory: 1, Outlook: bodies.MayBeEndless}))
	defer d.Release()
	viewer := must(d.Open())
	defer viewer.Close()
	must(to.Write(make([]byte, 2<<20)))
	put(t, s, bytes.Repeat([]byte{1}, 10<<20))
	put(t, s, bytes.Repeat([]byte{2}, 5<<20))
	go to.Write([]byte{0}) // the download may have given up with its last piece already
	if _, err := d.Wait(t.Context()); err != bodies.ErrTooLarge {
		t.Errorf("the stream keeps its file: %v", err)
	}
}
