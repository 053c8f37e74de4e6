package gossip_test

import (
	"bytes"
	"errors"
	"io"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

var bodyKey = registry.Key{Registry: "r", Name: "web"}

// A holder is a cache with bodies.
type holder struct {
	*cache.Cache
	open func(offset int64) io.ReadCloser
}

func (h holder) OpenBody(key registry.Key, id string, offset int64) (io.ReadCloser, error) {
	if key != bodyKey || id != "0f" {
		return nil, errors.New("no such body")
	}
	return h.open(offset), nil
}

// readerAndHolder returns two members, of which edge-2 has a body.
func readerAndHolder(t testing.TB, open func(offset int64) io.ReadCloser) (reads, holds *member) {
	reads = cluster(t, "edge-1")[0]
	holds = newMember(t, "edge-2", reads.fake, func(o *gossip.Options) { o.Join = []string{reads.node.Address()} })
	holds.local = func(c *cache.Cache) gossip.Local { return holder{c, open} }
	holds.start()
	holds.mustSync(true)
	reads.mustCall("edge-2", "alive")
	testkit.Until(t, "one stream is left", func() bool {
		ready, streams := gossip.Ready(reads.node)
		return ready == 1 && streams == 1
	})
	return reads, holds
}

func TestAMemberReadsBodiesFromAnother(t *testing.T) {
	data := bytes.Repeat([]byte("0123456789"), 30_000)
	reads, _ := readerAndHolder(t, func(offset int64) io.ReadCloser { return io.NopCloser(bytes.NewReader(data[offset:])) })
	var wg sync.WaitGroup
	for offset := range int64(70) { // together more than a stream's queue holds
		wg.Go(func() {
			testkit.Eventually(t, "the body is read", func() error { // two members may replace their first stream
				body, err := reads.node.OpenBody(t.Context(), "edge-2", bodyKey, "0f", offset)
				if err != nil {
					return err
				}
				defer body.Close()
				got, err := io.ReadAll(body)
				if err == nil && !bytes.Equal(got, data[offset:]) {
					t.Errorf("from %d on: %d other bytes", offset, len(got))
				}
				return err
			})
		})
	}
	wg.Wait()
	for _, ask := range [][2]string{{"edge-2", "aa"}, {"edge-1", "0f"}, {"edge-9", "0f"}} {
		if _, err := reads.node.OpenBody(t.Context(), ask[0], bodyKey, ask[1], 0); err == nil {
			t.Errorf("%s has the body %s", ask[0], ask[1])
		}
	}
}

func TestABodyFailsWhenItsHolderStops(t *testing.T) {
	from, origin := io.Pipe()
	reads, holds := readerAndHolder(t, func(int64) io.ReadCloser { return from })
	body, err := reads.node.OpenBody(t.Context(), "edge-2", bodyKey, "0f", 0)
	if err != nil {
		t.Fatal(err)
	}
	origin.Write([]byte("half"))
	holds.stop()
	if got, err := io.ReadAll(body); err == nil {
		t.Errorf("%q counts as whole", got)
	}
	if _, err := origin.Write([]byte("more")); err != io.ErrClosedPipe {
		t.Errorf("the holder's reader is not closed: %v", err)
	}
}

type endless struct{}

func (endless) Read(p []byte) (int, error) { return len(p), nil }

func BenchmarkBody(b *testing.B) {
	reads, _ := readerAndHolder(b, func(int64) io.ReadCloser { return io.NopCloser(endless{}) })
	body, err := reads.node.OpenBody(b.Context(), "edge-2", bodyKey, "0f", 0)
	if err != nil {
		b.Fatal(err)
	}
	buffer := make([]byte, 1<<20)
	for b.SetBytes(1 << 20); b.Loop(); {
		if _, err := io.ReadFull(body, buffer); err != nil {
			b.Fatal(err)
		}
	}
}
