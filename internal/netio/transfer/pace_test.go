package transfer_test

import (
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/netio/transfer"
)

func TestBodiesFillALinkAndKeepNoOtherFrameWaitingLong(t *testing.T) {
	for _, row := range []struct {
		perSecond, bodies, length int
		oneWay, takes, waits      time.Duration
	}{
		{100_000, 20, 100_000, 10 * time.Millisecond, 22 * time.Second, time.Second},
		{1_000_000, 100, 100_000, 10 * time.Millisecond, 11 * time.Second, 250 * time.Millisecond},
		{1_000_000, 1, 10_000_000, 300 * time.Millisecond, 16 * time.Second, 600 * time.Millisecond},
		{30_000_000, 1, 60_000_000, 50 * time.Millisecond, 3500 * time.Millisecond, 150 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			n, began := connect(t, row.perSecond, row.oneWay, (&shelf{length: int64(row.length)}).Open), time.Now()
			var readers sync.WaitGroup
			for range row.bodies {
				body := n.open(t)
				readers.Go(func() {
					if _, err := io.Copy(io.Discard, body); err != nil {
						t.Error(err)
					}
				})
			}
			readers.Wait()
			if took, waited := time.Since(began), n.down.longestWait(); took > row.takes || waited > row.waits {
				t.Errorf("%+v: it took %v, and a frame waited %v", row, took, waited)
			}
		})
	}
}

func TestAPaceFillsARouteThatHasBecomeLonger(t *testing.T) {
	p, now := transfer.NewPace(16<<10), time.Now()
	for _, roundTrip := range []time.Duration{10 * time.Millisecond, 300 * time.Millisecond} {
		bytes := 0
		for range 40 {
			pieces := uint64(0)
			for bytes = 0; p.Allows(); pieces++ {
				bytes += p.Piece()
				p.Sent(p.Piece(), now)
			}
			now = now.Add(roundTrip)
			if err := p.Arrived(pieces, now); err != nil {
				t.Fatal(err)
			}
		}
		if bytes < 1<<20 {
			t.Errorf("%d bytes in a round trip of %v", bytes, roundTrip)
		}
	}
}

func TestAShapedLinkIsNoLocalNetworkHoweverShortItsRoundTrip(t *testing.T) {
	for perByte, want := range map[time.Duration]bool{10 * time.Nanosecond: true, 16 * time.Microsecond: false} {
		p, now := transfer.NewPace(16<<10), time.Now()
		for round := range 100 {
			pieces := uint64(0)
			sent := 0
			for ; p.Allows(); pieces++ {
				sent += p.Piece()
				p.Sent(p.Piece(), now)
			}
			if now = now.Add(200 * time.Microsecond); round > 0 { // a shaper lets the first burst pass
				now = now.Add(time.Duration(sent) * perByte)
			}
			if err := p.Arrived(pieces, now); err != nil {
				t.Fatal(err)
			}
		}
		if p.Near() != want {
			t.Errorf("%s for a byte: near is %v", perByte, !want)
		}
	}
}
