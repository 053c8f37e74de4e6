package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"
)

// idleRounds is enough, because memory hardly varies.
const idleRounds = 3

// idleMemory returns the KB that a node takes for each connection that has made one
// request, and stays open. Each round has new servers, which have freed nothing yet.
func (w workload) idleMemory(ctx context.Context, b *bench) (result, error) {
	w.folder = originPath
	var ours, theirs []float64
	rounds := min(b.rounds, idleRounds)
	for round := range rounds {
		our, err := b.idleRound(ctx, w.startNode)
		if err != nil {
			return result{}, err
		}
		their, err := b.idleRound(ctx, w.startNginx(nginxPlain))
		if err != nil {
			return result{}, err
		}
		b.progress("  %d/%d edgecache %s KB  nginx %s KB", round+1, rounds, number(our), number(their))
		ours, theirs = append(ours, our), append(theirs, their)
	}
	r := result{beside: fmt.Sprintf("%s against %s KB", number(median(ours)), number(median(theirs)))}
	r.summarise(ours)
	return r, nil
}

func (b *bench) idleRound(ctx context.Context, start starter) (kilobytes float64, err error) {
	own, err := b.apart()
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, own.close()) }()
	e, err := start(ctx, own)
	if err != nil {
		return 0, err
	}
	before := e.server.anonymousBytes()
	var clients []silent
	defer func() { closeSilent(clients) }()
	for len(clients) < crowd && ctx.Err() == nil {
		some, err := e.front.askOnce(connections, 0)
		if clients = append(clients, some...); err != nil {
			return 0, fmt.Errorf("%s: %w", e.name, err)
		}
	}
	pause(ctx, time.Second)
	grown := e.server.anonymousBytes() - before
	if slices.ContainsFunc(clients, silent.ended) {
		return 0, fmt.Errorf("%s has closed idle connections", e.name)
	}
	return grown / float64(len(clients)) / 1000, ctx.Err()
}

// askOnce opens connections, and reads the answer for a name on each.
// The caller closes them, also after an error.
func (f front) askOnce(count, name int) ([]silent, error) {
	clients, err := dialSilent(f.address(), count)
	for _, c := range clients {
		if err == nil {
			err = c.send(string(f.appendRequest(nil, name)))
		}
	}
	buffer, patience := make([]byte, answerBuffer), syscall.NsecToTimeval(int64(startLimit))
	for _, c := range clients {
		if err == nil {
			err = syscall.SetsockoptTimeval(c.socket, syscall.SOL_SOCKET, syscall.SO_RCVTIMEO, &patience)
		}
		var a answerReader
		for whole := false; !whole && err == nil; {
			whole, err = a.read(c, buffer)
		}
	}
	return clients, err
}

// ended reports whether the server has closed the connection, or sent more than was asked for.
func (c silent) ended() bool {
	_, _, err := syscall.Recvfrom(c.socket, make([]byte, 1), syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
	return !errors.Is(err, syscall.EAGAIN)
}

// anonymousBytes returns the resident memory of the process group, without mapped files.
func (p *process) anonymousBytes() (sum float64) {
	for pid := range readClocks([]*entrant{{server: p}})[0] {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // a process that has ended takes nothing
		_, rest, _ := strings.Cut(string(status), "RssAnon:")
		var kibibytes float64
		_, _ = fmt.Sscan(rest, &kibibytes)
		sum += 1024 * kibibytes
	}
	return sum
}
