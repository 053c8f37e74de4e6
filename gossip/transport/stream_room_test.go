package transport_test

import (
	"testing"

	"github.com/edgecache/edgecache/gossip/transport"
)

func TestFramesThatWaitForRoomLeaveTheQueueToOthers(t *testing.T) {
	gate := make(chan struct{})
	a, b := start(t, transport.Options{}), start(t, transport.Options{Received: func(*transport.Stream, []byte) { <-gate }})
	s, _ := connect(t, a, b)
	for s.HasRoom() {
		s.Send(make([]byte, 64<<10))
	}
	for i := range 3 {
		if !s.Send(make([]byte, transport.MaxFrame)) {
			t.Errorf("urgent frame %d is dropped", i)
		}
	}
	close(gate)
	if !s.AwaitRoom() {
		t.Error("there is no room after the peer has read on")
	}
}

func TestAFrameLongerThanTheQueueLeavesRoomForTheNext(t *testing.T) {
	a, b := start(t, transport.Options{}), start(t, transport.Options{})
	s, _ := connect(t, a, b)
	if !s.SendWhole(make([]byte, 17<<20)) || !s.Send([]byte("next")) {
		t.Fatal("a frame is dropped")
	}
	for _, want := range []int{17 << 20, len("next")} {
		if got := await(t, b.received); len(got) != want {
			t.Fatalf("%d bytes came, want %d", len(got), want)
		}
	}
	if !s.AwaitRoom() {
		t.Error("there is no room afterwards")
	}
}
