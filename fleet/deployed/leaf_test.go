package deployed_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/fleet/deployed"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/base/retry"
)

// A store has the file "module".
type store struct {
	versions atomic.Pointer[[]byte]
	module   []byte
}

func (s *store) ForLeaves() []byte {
	if v := s.versions.Load(); v != nil {
		return *v
	}
	return nil
}

func (s *store) OpenForLeaf(_ context.Context, file string) (io.ReadCloser, error) {
	if file != "module" {
		return nil, errors.New("no such file")
	}
	return io.NopCloser(bytes.NewReader(s.module)), nil
}

// A pair is a parent and a leaf that are connected.
type pair struct {
	store
	parent *deployed.Parent
	leaf   *deployed.Leaf
	heard  chan string
}

func connect(t *testing.T, o link.PipeOptions) *pair {
	p := &pair{heard: make(chan string, 9)}
	p.module = bytes.Repeat([]byte("0123456789abcdef"), 1<<20)
	p.parent = deployed.NewParent(&p.store)
	p.leaf = deployed.NewLeaf(func(versions []byte, pushed bool) error {
		p.heard <- fmt.Sprintf("%q %t", versions, pushed)
		return nil
	})
	o.Parent, o.Leaf = link.Split{Deployed: p.parent}, link.Split{Deployed: p.leaf}
	line := link.Pipe(o)
	t.Cleanup(func() { line.Close(); p.parent.Close() })
	synctest.Wait()
	return p
}

func (p *pair) tell(versions string) {
	p.versions.Store(new([]byte(versions)))
	p.parent.Changed()
}

func (p *pair) hasHeard(t *testing.T, want string) {
	t.Helper()
	synctest.Wait()
	var got []string
	for len(p.heard) > 0 {
		got = append(got, <-p.heard)
	}
	if strings.Join(got, ", ") != want {
		t.Errorf("the leaf has heard %v, want %s", got, want)
	}
}

var knows = link.Peer{Name: "core", Minor: link.Minor}

func TestALeafHearsEachChangeOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connect(t, link.PipeOptions{ParentPeer: knows, LeafPeer: knows})
		p.hasHeard(t, "")
		for _, versions := range []string{"one", "one", "two"} {
			p.tell(versions)
		}
		p.hasHeard(t, `"one" false, "two" true`)
		if _, err := p.leaf.Open(t.Context(), "other"); err == nil || err.Error() != "core does not have them" {
			t.Errorf("another file: %v", err)
		}
	})
}

func TestOtherFramesOvertakeTheLargestModule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 50 * time.Millisecond
		p := connect(t, link.PipeOptions{ParentPeer: knows, LeafPeer: knows, Delay: delay})
		file, err := p.leaf.Open(t.Context(), "module")
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		read := make(chan []byte, 1)
		go func() {
			all, _ := io.ReadAll(file) // an error shows in the bytes
			read <- all
		}()
		_ = retry.Sleep(t.Context(), 5*delay) // the test goes on
		p.tell("one")
		_ = retry.Sleep(t.Context(), delay) // likewise
		if p.hasHeard(t, `"one" false`); len(read) > 0 {
			t.Error("the module has come first")
		}
		if got := <-read; !bytes.Equal(got, p.module) {
			t.Errorf("%d of %d bytes", len(got), len(p.module))
		}
	})
}
