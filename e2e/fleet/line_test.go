//go:build linux

package fleet_test

import (
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// A line joins two tunnels. It delays packets and limits their rate as netem would, which not
// every kernel has. So the handshakes and acknowledgements of TCP are late too. With a rate,
// it queues packets for one round trip at most, as a router does, and drops further ones.
type line struct {
	rate  int          // bits a second in each direction; 0: no limit
	delay atomic.Int64 // a time.Duration, in each direction
	bytes atomic.Int64 // of the packets in both directions, with the headers of IP and TCP
}

type packet struct {
	bytes []byte
	due   time.Time
}

// newLine carries packets until the test ends.
func newLine(t *testing.T, a, b *os.File, bitsPerSecond int, delay time.Duration) *line {
	l := &line{rate: bitsPerSecond}
	l.delay.Store(int64(delay))
	var all sync.WaitGroup
	for from, to := range map[*os.File]*os.File{a: b, b: a} {
		packets := make(chan packet, 1<<14)
		all.Go(func() { l.send(from, packets) })
		all.Go(func() {
			for p := range packets {
				<-time.After(time.Until(p.due))
				_, _ = to.Write(p.bytes) // an interface that is down loses it
			}
		})
	}
	t.Cleanup(func() {
		a.Close()
		b.Close()
		all.Wait()
	})
	return l
}

func (l *line) send(from *os.File, packets chan<- packet) {
	defer close(packets)
	var free time.Time // when the queue will be empty
	for {
		bytes := make([]byte, 1500)
		n, err := from.Read(bytes)
		if err != nil {
			return
		}
		delay, queued := time.Duration(l.delay.Load()), max(0, time.Until(free))
		if queued > 2*delay {
			continue
		}
		if free = time.Now().Add(queued); l.rate > 0 {
			free = free.Add(8 * time.Duration(n) * time.Second / time.Duration(l.rate))
		}
		l.bytes.Add(int64(n))
		packets <- packet{bytes[:n], free.Add(delay)}
	}
}

// during returns the bytes that the line carries while something happens.
func (l *line) during(do func()) int64 {
	before := l.bytes.Load()
	do()
	return l.bytes.Load() - before
}
