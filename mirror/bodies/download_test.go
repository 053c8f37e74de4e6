package bodies_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/mirror/bodies"
)

// begin begins a download of what the test writes.
func begin(s *bodies.Store, in bodies.Incoming) (*bodies.Download, *io.PipeWriter) {
	r, w := io.Pipe()
	in.Key, in.ID, in.Body = key, bodies.NewID(), r
	return must(s.Begin(in)), w
}

func TestEachReaderGetsABodyThatCannotBeKeptAtItsOwnPace(t *testing.T) {
	body, blocked := noise(4<<20), filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(blocked, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, o := range map[string]bodies.Options{
		"no directory":   {},
		"a failing disk": {Dir: filepath.Join(blocked, "bodies")},
		"too little":     {Dir: t.TempDir(), Room: func() int64 { return 4 << 20 }},
	} {
		s := open(t, o)
		d, w := begin(s, bodies.Incoming{Length: -1, InMemory: 1000})
		d.SetRest(func(_ context.Context, offset int64, before io.Reader) (io.ReadCloser, error) {
			if !bytes.Equal(must(io.ReadAll(before)), body[:offset]) {
				t.Errorf("%s: other bytes before %d", name, offset)
			}
			return io.NopCloser(bytes.NewReader(body[offset:])), nil
		}, false)
		readers := []*bodies.Reader{must(d.Open()), must(d.Open()), must(d.Open())}
		slices.Reverse(readers)
		go func() {
			_, err := w.Write(body)
			w.CloseWithError(err)
		}()
		if _, err := d.Wait(t.Context()); !errors.Is(err, bodies.ErrTooLarge) {
			t.Errorf("%s: %v", name, err)
		}
		d.Release()
		for i, r := range readers { // none waits for the later ones
			from := int64(i/2) * 3 << 20
			if err := r.Start(from, -1); err != nil {
				t.Error(err)
			}
			if got, err := io.ReadAll(r); !bytes.Equal(got, body[from:]) || err != nil {
				t.Errorf("%s: reader %d has %d bytes, %v", name, i, len(got), err)
			}
			r.Close()
		}
		if s.Close(); s.Stats() != (bodies.Stats{}) {
			t.Errorf("%s: %+v", name, s.Stats())
		}
	}
}

func TestTheLastByteWaitsForTheCheckAndTheHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, bodies.Options{})
		for _, verdict := range []error{nil, errors.New("cut")} {
			d, w := begin(s, bodies.Incoming{Length: 4, Check: func(*io.SectionReader) error { return verdict }})
			r, got := must(d.Open()), make([]byte, 9)
			must(w.Write([]byte("four")))
			w.Close()
			synctest.Wait()
			if n := must(r.Read(got)); n != 3 {
				t.Errorf("%d bytes before the release", n)
			}
			d.Release()
			if rest, err := io.ReadAll(r); err != verdict || (string(rest) == "r") != (verdict == nil) {
				t.Errorf("then %q, %v; want %v", rest, err, verdict)
			}
			r.Close()
		}
	})
}

func TestABodyOfAnotherLengthThanAnnouncedFails(t *testing.T) {
	s := open(t, bodies.Options{})
	for _, body := range []string{"two", "seven"} {
		d := must(s.Begin(bodies.Incoming{Key: key, ID: bodies.NewID(), Body: io.NopCloser(bytes.NewReader([]byte(body))), Length: 4}))
		if document, err := d.Wait(t.Context()); err == nil {
			t.Errorf("%q is kept", document)
		}
		d.Release()
	}
}

func TestOnlyABodyOfKnownLengthOutlastsItsReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, bodies.Options{})
		for length, want := range map[int64]error{2: nil, -1: bodies.ErrAbandoned} {
			d, w := begin(s, bodies.Incoming{Length: length, Timeout: time.Minute, Fresh: true})
			must(d.Open()).Close()
			time.Sleep(time.Minute - time.Second)
			must(w.Write([]byte("a")))
			time.Sleep(2 * time.Second)
			_, _ = w.Write([]byte("b"))
			w.Close()
			if _, err := d.Wait(t.Context()); err != want {
				t.Errorf("length %d: %v", length, err)
			}
			d.Release()
		}
	})
}

func TestADownloadThatStallsWithoutReadersEndsAndHasDisplacedNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, bodies.Options{Dir: t.TempDir(), Room: func() int64 { return 10 << 20 }})
		older := put(t, s, noise(4<<20))
		d, w := begin(s, bodies.Incoming{Length: 9 << 20, Timeout: time.Minute})
		defer d.Release()
		must(w.Write(noise(1000)))
		if _, err := d.Wait(t.Context()); err != bodies.ErrAbandoned {
			t.Error(err)
		}
		if synctest.Wait(); !s.Has(key, older) || len(must(os.ReadDir(s.Dir))) != 1 {
			t.Errorf("%+v", s.Stats())
		}
	})
}

func TestTheFirstClientKeepsTheSenderOfABodyThatPasses(t *testing.T) {
	s := open(t, bodies.Options{})
	d, w := begin(s, bodies.Incoming{Length: -1, Most: 3})
	defer d.Release()
	d.SetRest(func(context.Context, int64, io.Reader) (io.ReadCloser, error) {
		return nil, errors.New("the URL works only once")
	}, false)
	member := must(d.Open())
	member.ForMember()
	go func() {
		_, _ = io.WriteString(w, "long")
		_, err := io.WriteString(w, "er")
		w.CloseWithError(err)
	}()
	if got, err := io.ReadAll(member); err == nil {
		t.Errorf("a member that makes a copy gets %q", got)
	}
	member.Close()
	first, second := must(d.Open()), must(d.Open())
	for _, r := range []*bodies.Reader{second, first} {
		got, err := io.ReadAll(r)
		if whole := string(got) == "longer" && err == nil; whole != (r == first) || !whole && err == nil {
			t.Errorf("%q, %v", got, err)
		}
		r.Close()
	}
}

func TestDownloadsThatHaveNoRoomTogetherDoNotAllFail(t *testing.T) {
	s, body := open(t, bodies.Options{Dir: t.TempDir(), Room: func() int64 { return 10 << 20 }}), noise(3<<20)
	var downloads []*bodies.Download
	var senders []*io.PipeWriter
	for range 3 {
		d, w := begin(s, bodies.Incoming{Length: 4 << 20, Timeout: time.Hour})
		defer d.Release()
		downloads, senders = append(downloads, d), append(senders, w)
		must(w.Write(body[:1]))
		must(d.Gather(t.Context(), time.Hour, false))
	}
	if _, err := downloads[2].Wait(t.Context()); err != bodies.ErrTooLarge {
		t.Errorf("the third: %v", err)
	}
	for i, w := range senders[:2] {
		must(w.Write(body[1:]))
		must(w.Write(body[:1<<20]))
		w.Close()
		if _, err := downloads[i].Wait(t.Context()); err != nil {
			t.Errorf("download %d: %v", i, err)
		}
	}
}
