package relay

import (
	"bytes"
	"net"
	"sync"
	"time"
)

const (
	packetBytes = 8 << 10
	mostPackets = 256 // that are under way on one connection; the sender then waits

	// The kernel's own choice grows to megabytes, which would hide a slow link from its sender.
	// A buffer below one segment of the loopback stalls the connection.
	slowBuffer = 64 << 10
)

// A lane is one direction of a relay, which all its connections share.
type lane struct {
	mu    sync.Mutex // protects the fields below
	rate  int        // bits a second; 0: no limit
	delay time.Duration
	free  time.Time // when the lane will have sent all that it has taken
	wakes time.Time // the end of a stall
}

type packet struct {
	bytes []byte
	due   time.Time
}

func (l *lane) set(rate int, delay time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rate, l.delay = rate, delay
}

func (l *lane) stall(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.wakes = time.Now().Add(d)
}

func (l *lane) get() (rate int, delay time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.rate, l.delay
}

// book returns when the lane will have sent so many more bytes, and when they arrive.
func (l *lane) book(size int) (sent, due time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := time.Now(); l.rate == 0 || l.free.Before(now) {
		l.free = now
	}
	if l.free.Before(l.wakes) {
		l.free = l.wakes
	}
	if l.rate > 0 {
		l.free = l.free.Add(8 * time.Duration(size) * time.Second / time.Duration(l.rate))
	}
	return l.free, l.free.Add(l.delay)
}

// send reads a connection at the lane's rate, until it ends or nobody takes the packets.
func (l *lane) send(from net.Conn, packets chan<- packet, ended <-chan struct{}) {
	defer close(packets)
	if rate, _ := l.get(); rate > 0 {
		_ = from.(*net.TCPConn).SetReadBuffer(slowBuffer) // Read reports a connection that has ended
	}
	buffer := make([]byte, packetBytes)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		sent, due := l.book(n)
		select {
		case packets <- packet{bytes.Clone(buffer[:n]), due}:
			time.Sleep(time.Until(sent))
		case <-ended:
			return
		}
	}
}
