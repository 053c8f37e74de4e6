package link_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/fleet/link"
)

// A recorder is a handler that notes its calls.
type recorder struct {
	mu     sync.Mutex
	conns  []*link.Conn
	frames []string
	ends   []error
}

func (r *recorder) Connected(c *link.Conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.conns = append(r.conns, c)
}

func (r *recorder) Received(_ *link.Conn, frame []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.frames = append(r.frames, string(frame))
}

func (r *recorder) Ended(_ *link.Conn, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ends = append(r.ends, err)
}

func (r *recorder) seen() (conns []*link.Conn, frames []string, ends []error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.conns), slices.Clone(r.frames), slices.Clone(r.ends)
}

func TestFramesArriveInOrderAndTheEndSaysWhy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lease, copies recorder
		l := link.Pipe(link.PipeOptions{
			Parent: link.Split{}, Leaf: link.Split{Lease: &lease, Copies: &copies},
			ParentPeer: link.Peer{Name: "core"}, Delay: time.Millisecond,
		})
		defer l.Close()
		var want []string
		for i := range 3000 {
			want = append(want, fmt.Sprint("A", i))
			l.AtParent.Send([]byte(want[i]))
		}
		l.AtParent.Send([]byte{link.FirstLease})
		l.AtParent.Send([]byte{200})
		time.Sleep(time.Second)
		l.AtParent.Close(errors.New("it stops\x1b"))
		time.Sleep(time.Second)
		_, frames, ends := copies.seen()
		if !slices.Equal(frames, want) || fmt.Sprint(ends) != "[core ended the connection: it stops?]" {
			t.Errorf("%d frames, and the ends %v", len(frames), ends)
		}
		if _, frames, _ := lease.seen(); len(frames) != 1 {
			t.Errorf("the lease got %q", frames)
		}
	})
}

func TestAFullQueueEndsTheConnectionButWaitingForRoomDoesNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var parent, leaf recorder
		l := link.Pipe(link.PipeOptions{Parent: &parent, Leaf: &leaf})
		defer l.Close()
		piece := []byte(strings.Repeat("A", link.Piece))
		l.Stall(true)
		time.AfterFunc(time.Minute, func() { l.Stall(false) })
		for range 300 {
			if !l.AtParent.AwaitRoom(t.Context()) || !l.AtParent.Send(piece) {
				t.Fatal("the connection has ended")
			}
		}
		synctest.Wait()
		l.Stall(true)
		for l.AtParent.Send(piece) {
		}
		time.Sleep(time.Minute)
		_, frames, _ := leaf.seen()
		if _, _, ends := parent.seen(); len(frames) != 300 || len(ends) != 1 || !errors.Is(ends[0], link.ErrSlow) {
			t.Errorf("%d frames, and the ends %v", len(frames), ends)
		}
	})
}
