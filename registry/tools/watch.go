package tools

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

const (
	retryMin  = time.Second
	retryMax  = 5 * time.Minute
	silentFor = 10 * time.Minute // how long a server that announces nothing is left alone

	// After a list, announcements are gathered for at least gatherMin. The time
	// grows up to gatherMax while they bring nothing new, because some servers
	// announce a change whenever they are listed.
	gatherMin = 500 * time.Millisecond
	gatherMax = 5 * time.Second

	lookEvery = 5 * time.Second // whether the host name of a stream's server has moved
)

// Watch implements [registry.Watcher]. It brings the new list when a server
// announces a change, or has moved. Servers may lose such announcements, so Watch
// never claims to have seen every change: it emits no EventSynced, and an entry
// stays fresh only as long as its TTL.
//
// Watch returns only when ctx ends, because one server that cannot be followed
// says nothing about the others.
func (s *Source) Watch(ctx context.Context, _ registry.Revision, names []string, emit func(registry.Event)) error {
	if len(names) != 1 {
		return errors.New("one name expected")
	}
	for {
		here, stop := s.untilMoved(ctx, names[0])
		s.keepFollowing(here, names[0], emit)
		if stop(); ctx.Err() != nil {
			return ctx.Err()
		}
		_, _ = s.poll(ctx, names[0], emit) // if the new address fails, the cache asks again when the TTL of the old list ends
	}
}

// keepFollowing follows a server again and again, until ctx ends.
func (s *Source) keepFollowing(ctx context.Context, name string, emit func(registry.Event)) {
	for fails := 0; ; {
		began := time.Now()
		err := s.follow(ctx, name, emit)
		if time.Since(began) > retryMax {
			fails = 0
		}
		fails++
		wait := retry.Backoff{Min: retryMin, Max: retryMax}.After(fails)
		if errors.Is(err, errSilent) || errors.Is(err, registry.ErrNotFound) {
			wait = silentFor
		}
		if s.lines.of(name).rest(ctx, retry.Jitter(wait, 0.2)) != nil {
			return
		}
	}
}

// errSilent is the error of a server that does not announce changes.
var errSilent = errors.New("the server announces no changes")

// follow listens to one server until the connection ends. It waits for a turn if
// too many others are followed.
func (s *Source) follow(ctx context.Context, name string, emit func(registry.Event)) error {
	if err := s.followDescribed(ctx, name, emit); err != nil {
		return err
	}
	select {
	case s.streams <- struct{}{}:
		defer func() { <-s.streams }()
	case <-ctx.Done():
		return ctx.Err()
	}
	to, err := s.find(ctx, name)
	if err != nil || to.described != nil { // they may have been described during the wait
		return err
	}
	l := s.lines.of(name)
	open, err := s.listenTo(ctx, to, l)
	if err != nil {
		return err
	}
	defer func() {
		_ = l.take(context.WithoutCancel(ctx)) // whoever has the turn has a time limit
		defer l.give()
		open.close()
		if l.open == open {
			l.open = nil
		}
	}()
	return s.relay(ctx, name, open, emit)
}

// relay emits the list after each announcement. The list may have changed before the
// stream began, so it is asked for first.
func (s *Source) relay(ctx context.Context, name string, open *session, emit func(registry.Event)) error {
	var last []byte
	move := s.reach.lastMove(ctx, open.talk)
	for same := 0; ; same++ {
		document, err := s.poll(ctx, name, emit)
		if err != nil {
			return err
		}
		if !bytes.Equal(document, last) {
			last, same = document, 0
		}
		next := time.Now().Add(retry.Backoff{Min: gatherMin, Max: gatherMax}.After(same))
		if err := s.awaitChange(ctx, open, move); err != nil {
			return err
		}
		if err := retry.Sleep(ctx, time.Until(next)); err != nil {
			return err
		}
		if len(open.changed) > 0 { // the next list answers these announcements too
			<-open.changed
		}
	}
}

// awaitChange waits for an announcement. move is the last one of the server's name when the stream began.
func (s *Source) awaitChange(ctx context.Context, open *session, move uint64) error {
	for s.reach.lastMove(ctx, open.talk) <= move {
		select {
		case <-open.changed:
			return nil
		case <-open.ended:
			return errStreamEnded
		case <-time.After(lookEvery):
		}
	}
	return outbound.ErrMoved
}

// poll asks a server for its tools, emits their record, and returns its document.
func (s *Source) poll(ctx context.Context, name string, emit func(registry.Event)) (document []byte, err error) {
	err = watch.Poll(ctx, func() error {
		to, err := s.find(ctx, name) // the server may have moved, or may be gone
		if err != nil {
			return err
		}
		rec, err := s.ask(ctx, to)
		if err == nil {
			document = rec.Document
			to.report(ctx, rec, emit)
		}
		return err
	})
	return document, err
}

// report emits the record of a server.
func (to *target) report(ctx context.Context, rec *registry.Record, emit func(registry.Event)) {
	registry.Attest(ctx, to.evidence)
	emit(registry.Event{Kind: registry.EventUpsert, Name: to.Name, Record: rec, Asked: to.evidence.Asked})
}

// listenTo opens the stream on which a server announces changes. The caller must
// close the session, which also ends with ctx.
func (s *Source) listenTo(ctx context.Context, to *target, l *line) (*session, error) {
	if err := l.take(ctx); err != nil {
		return nil, err
	}
	defer l.give()
	if l.url != "" && !l.announces {
		return nil, errSilent
	}
	ctx, cancel := context.WithCancel(ctx)
	defer time.AfterFunc(s.options.Timeout, cancel).Stop() // only the beginning has a time limit, and not the stream
	t, err := s.begin(ctx, to, l)
	if err != nil {
		cancel()
		return nil, err
	}
	stream, err := t.announcements(ctx)
	if err != nil {
		t.close(ctx)
		cancel()
		return nil, err
	}
	open := newSession(ctx, cancel, t, stream)
	if t.way != wayDiscover { // that way has no sessions, and each list says anew what the server is
		l.open = open
	}
	return open, nil
}

// announcements returns the stream on which the server announces changes.
func (t *talk) announcements(ctx context.Context) (*events, error) {
	var res *http.Response
	var err error
	switch {
	case !t.hello.announces:
		return nil, errSilent
	case t.way == waySSE:
		return t.stream, nil
	case t.way == wayDiscover:
		res, err = t.send(ctx, "subscriptions/listen", t.nextID(), map[string]any{"notifications": map[string]bool{"toolsListChanged": true}})
	default:
		res, err = t.events(ctx)
	}
	switch {
	case err == nil:
		t.body = res.Body
		return newEvents(res.Body, t.may), nil
	case unsupported(err): // the server has no such stream
		return nil, errSilent
	}
	return nil, err
}
