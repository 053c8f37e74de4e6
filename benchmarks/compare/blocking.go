package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// A blockingCost says what clients cost that wait for changes, by round: the KB of
// memory of a node for each blocking query of Consul's API and for each stream of
// events, the milliseconds until all have a change, and the seconds until the node
// has noticed that all are gone. The queries that are apart all differ in a header, and the
// others are the same.
type blockingCost struct {
	clients                               int // of each kind
	queries, apart, streams, change, gone []float64
}

// blocking returns a figure, which is one of these costs.
func blocking(pick func(*blockingCost) []float64) func(context.Context, *bench) (result, error) {
	return func(ctx context.Context, b *bench) (result, error) {
		cost, err := once(b, "blocking", func() (*blockingCost, error) { return b.blockingRounds(ctx) })
		if err != nil {
			return result{}, err
		}
		r := result{note: fmt.Sprintf("%d blocking queries and as many streams on one node", cost.clients)}
		r.summarise(pick(cost))
		return r, nil
	}
}

func (b *bench) blockingRounds(ctx context.Context) (*blockingCost, error) {
	if _, err := b.write("waited.yaml", waitedFor("start")); err != nil {
		return nil, err
	}
	n, err := b.startOnBoth(ctx, "blocking", "  - {name: files, type: file, path: "+b.dir+"/waited.yaml}\n")
	if err != nil {
		return nil, err
	}
	cost := new(blockingCost)
	if cost.clients, err = halfOfDescriptors(); err != nil {
		return nil, err
	}
	rounds := b.rounds
	if b.page {
		rounds = min(rounds, pageCrowds)
	}
	for round := range rounds {
		if err := b.blockingRound(ctx, n, cost, "mark-"+strconv.Itoa(round)); err != nil {
			return nil, err
		}
		b.progress("  %d/%d query %.1f KB  apart %.1f KB  stream %.1f KB  change %.0f ms  gone %.1f s", round+1, rounds,
			cost.queries[round], cost.apart[round], cost.streams[round], cost.change[round], cost.gone[round])
	}
	return cost, nil
}

// waitedFor returns a services file whose service web has a mark.
func waitedFor(mark string) string {
	return "services:\n  - name: web\n    instances:\n      - {id: web-1, address: 10.0.0.1, port: 80, tags: [" + mark + "]}\n"
}

// halfOfDescriptors returns how many clients of each kind there can be, if each
// takes a descriptor here and one of the node, which has the same limit.
func halfOfDescriptors() (int, error) {
	var most syscall.Rlimit
	err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &most)
	return min(crowd, int(most.Cur)/2-250), err
}

func (b *bench) blockingRound(ctx context.Context, n *node, cost *blockingCost, mark string) error {
	const path, watch = "/v1/health/service/web", "/v1/watch?service=web"
	_, header, err := get(n.data + path)
	if err != nil {
		return err
	}
	blocked := path + "?wait=5m&index=" + header.Get("X-Consul-Index")
	apart, size, err := n.crowd(ctx, cost.clients, 0, func(i int) string { return n.request(blocked, "X-Request-Id: "+strconv.Itoa(i)) })
	closeSilent(apart)
	if err != nil {
		return err
	}
	cost.apart = append(cost.apart, size)
	if err := n.waits(ctx, 0); err != nil {
		return err
	}
	queries, size, err := n.crowd(ctx, cost.clients, 0, func(int) string { return n.request(blocked) })
	defer func() { closeSilent(queries) }()
	if err != nil {
		return err
	}
	cost.queries = append(cost.queries, size)
	streams, size, err := n.crowd(ctx, cost.clients, cost.clients, func(int) string { return n.request(watch) })
	defer func() { closeSilent(streams) }()
	if err != nil {
		return err
	}
	cost.streams = append(cost.streams, size)

	began := time.Now()
	if err := b.change("waited.yaml", waitedFor(mark)); err != nil {
		return err
	}
	var last time.Time
	for _, c := range append(queries[:len(queries):len(queries)], streams...) {
		at, err := c.reads(mark)
		if err != nil {
			return err
		}
		if at.After(last) {
			last = at
		}
	}
	cost.change = append(cost.change, float64(last.Sub(began))/float64(time.Millisecond))

	// Those who have their answer ask again, so that all wait when they vanish.
	if _, header, err = get(n.data + path); err != nil {
		return err
	}
	for _, c := range queries {
		if err := c.send(n.request(path + "?wait=5m&index=" + header.Get("X-Consul-Index"))); err != nil {
			return err
		}
	}
	if err := n.waits(ctx, 2*cost.clients); err != nil {
		return err
	}
	closeSilent(queries)
	closeSilent(streams)
	queries, streams = nil, nil
	began = time.Now()
	if err := n.waits(ctx, 0); err != nil {
		return err
	}
	cost.gone = append(cost.gone, time.Since(began).Seconds())
	return nil
}

func (n *node) request(path string, headers ...string) string {
	lines := append([]string{"GET " + path + " HTTP/1.1", "Host: " + strings.TrimPrefix(n.data, "http://")}, headers...)
	return strings.Join(lines, "\r\n") + "\r\n\r\n"
}

// crowd lets many clients wait, beside others that do so already. It returns how many KB of
// memory each of them costs.
func (n *node) crowd(ctx context.Context, size, others int, request func(i int) string) (clients []silent, cost float64, err error) {
	before, err := n.settledMemory(ctx)
	if err != nil {
		return nil, 0, err
	}
	clients, err = dialSilent(strings.TrimPrefix(n.data, "http://"), size)
	for i, c := range clients {
		if err != nil {
			return clients, 0, err
		}
		err = errors.Join(c.send(request(i)), c.notesTimes())
	}
	if err == nil {
		err = n.waits(ctx, others+size)
	}
	if err != nil {
		return clients, 0, err
	}
	after, err := n.settledMemory(ctx)
	return clients, (after - before) / float64(size) / 1000, err
}

// waits returns once so many clients of the node wait for changes.
func (n *node) waits(ctx context.Context, clients int) error {
	ctx, cancel := context.WithTimeout(ctx, 40*time.Second)
	defer cancel()
	return poll(ctx, func() error {
		text, _, err := get(n.admin + "/metrics")
		if err == nil && !bytes.Contains(text, fmt.Appendf(nil, "\nedgecache_http_waiters %d\n", clients)) {
			err = fmt.Errorf("not %d clients wait", clients)
		}
		return err
	})
}

// change replaces a file of the run at once.
func (b *bench) change(name, text string) error {
	path, err := b.write(name+".new", text)
	if err != nil {
		return err
	}
	return os.Rename(path, strings.TrimSuffix(path, ".new"))
}

// notesTimes lets the kernel note when something comes, so that it does not matter when this
// program reads it.
func (c silent) notesTimes() error {
	return syscall.SetsockoptInt(c.socket, syscall.SOL_SOCKET, syscall.SO_TIMESTAMPNS, 1)
}

// reads receives until there was a text, and returns when the last of it came.
func (c silent) reads(text string) (at time.Time, err error) {
	if err := syscall.SetsockoptTimeval(c.socket, syscall.SOL_SOCKET, syscall.SO_RCVTIMEO, &syscall.Timeval{Sec: 10}); err != nil {
		return at, err
	}
	var got []byte
	part, notes := make([]byte, 4096), make([]byte, 64)
	for !bytes.Contains(got, []byte(text)) {
		size, noted, _, _, err := syscall.Recvmsg(c.socket, part, notes, 0)
		if errors.Is(err, syscall.EINTR) {
			continue
		}
		if err == nil && size == 0 {
			err = errors.New("the node has closed the connection")
		}
		if err != nil {
			return at, fmt.Errorf("%q expected, %q came: %w", text, got, err)
		}
		got = append(got, part[:size]...)
		if at, err = timeIn(notes[:noted]); err != nil {
			return at, err
		}
	}
	return at, nil
}

// timeIn returns the time that the kernel has noted.
func timeIn(notes []byte) (time.Time, error) {
	messages, err := syscall.ParseSocketControlMessage(notes)
	if err != nil || len(messages) != 1 || len(messages[0].Data) < 16 {
		return time.Time{}, fmt.Errorf("the kernel does not say when something came: %v, %w", messages, err)
	}
	data := messages[0].Data
	return time.Unix(int64(binary.NativeEndian.Uint64(data)), int64(binary.NativeEndian.Uint64(data[8:]))), nil
}
