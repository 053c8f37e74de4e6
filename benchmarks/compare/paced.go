package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// A pace is a load of a fixed rate. A hit's time counts from when it was due, so
// a server that stalls pays for all requests that it holds up.
type pace struct {
	Base, Path   string // of a front
	Headers      []string
	FirstStored  int // hits ask for the names from here on
	Names        int // so many are stored
	Hits, Misses int // a second
	FirstNew     int // misses ask for the names from here on
	For          time.Duration
}

func (p pace) newNames() int { return int(p.For.Seconds() * float64(p.Misses)) }

const pacedConnections = 256

// runPaced returns what printPaced prints. The load needs a process of its own,
// because it never sleeps, and would keep the origin's goroutines from running.
func (b *bench) runPaced(ctx context.Context, p pace) ([]byte, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	described, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	cmd := b.command(ctx, core(b.cores.load), self, "paced", string(described))
	cmd.Stderr = os.Stderr
	return cmd.Output()
}

// printPaced sends a pace, and prints the microseconds of its hits as JSON.
func printPaced(_ context.Context, args []string) error {
	var p pace
	if len(args) != 1 || json.Unmarshal([]byte(args[0]), &p) != nil {
		return errors.New("a pace in JSON expected")
	}
	debug.SetGCPercent(-1) // a collection here would count against the server
	began := time.Now()
	times, err := p.send(pacedConnections, func() time.Duration { return time.Since(began) })
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(times)
}

// A pacedClient has at most one request under way.
type pacedClient struct {
	silent
	answer answerReader
	due    time.Duration
	hit    bool
}

// send polls instead of sleeping, because waking up takes about as long as a hit.
func (p pace) send(connections int, now func() time.Duration) (times []float64, err error) {
	f := front{base: p.Base, path: p.Path}
	for _, line := range p.Headers {
		f.headers += line + "\r\n"
	}
	sockets, err := f.askOnce(connections, p.FirstStored)
	defer closeSilent(sockets)
	if err != nil {
		return nil, err
	}
	poller, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, err
	}
	defer unix.Close(poller)
	clients, free := make([]pacedClient, connections), make([]*pacedClient, connections)
	for i, s := range sockets {
		clients[i].silent, free[i] = s, &clients[i]
		if err := unix.EpollCtl(poller, unix.EPOLL_CTL_ADD, s.socket, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(i)}); err != nil {
			return nil, err
		}
	}
	rate := p.Hits + p.Misses
	requests := int(p.For.Seconds() * float64(rate))
	times = make([]float64, 0, requests)
	buffer, events := make([]byte, answerBuffer), make([]unix.EpollEvent, connections)
	for began, sent, missed := now(), 0, 0; sent < requests || len(free) < connections; {
		due := began + time.Duration(sent)*time.Second/time.Duration(rate)
		switch late := now() - due; {
		case late > startLimit:
			return nil, fmt.Errorf("the server is more than %s behind", startLimit)
		case late >= 0 && sent < requests && len(free) > 0:
			c, name := free[len(free)-1], p.FirstStored+rand.IntN(p.Names)
			free, sent = free[:len(free)-1], sent+1
			if c.due, c.hit = due, missed == sent*p.Misses/rate; !c.hit {
				name, missed = p.FirstNew+missed, missed+1
			}
			if _, err := unix.Write(c.socket, f.appendRequest(buffer[:0], name)); err != nil {
				return nil, err
			}
		default:
			_, _, _ = unix.RawSyscall(unix.SYS_SCHED_YIELD, 0, 0, 0) // the origin shares this core
		}
		ready, _ := unix.EpollWait(poller, events, 0) // only a signal makes it fail
		for _, event := range events[:max(ready, 0)] {
			c := &clients[event.Fd]
			if whole, err := c.answer.read(c.silent, buffer); err != nil {
				return nil, err
			} else if !whole {
				continue
			}
			if free = append(free, c); c.hit {
				times = append(times, float64((now() - c.due).Microseconds()))
			}
		}
	}
	return times, nil
}

const answerBuffer = 64 << 10

// An answerReader finds the ends of answers, whose heads must come in one piece.
type answerReader struct{ left int }

// read reads once, and reports whether the answer is whole.
func (a *answerReader) read(c silent, buffer []byte) (whole bool, err error) {
	n, err := unix.Read(c.socket, buffer)
	switch {
	case errors.Is(err, unix.EINTR):
		return false, nil
	case err != nil:
		return false, err
	case n == 0:
		return false, errors.New("the server closed a connection")
	}
	body := buffer[:n]
	if a.left == 0 {
		var head []byte
		head, body, _ = bytes.Cut(body, []byte("\r\n\r\n"))
		_, length, _ := bytes.Cut(bytes.ToLower(head), []byte("\r\ncontent-length: "))
		length, _, _ = bytes.Cut(length, []byte("\r"))
		if a.left, err = strconv.Atoi(string(length)); err != nil || !bytes.HasPrefix(head, []byte("HTTP/1.1 200")) {
			return false, fmt.Errorf("a 200 with a length expected: %.300q", buffer[:n])
		}
	}
	a.left -= len(body)
	return a.left == 0, nil
}
