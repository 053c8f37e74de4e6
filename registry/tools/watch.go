package tools

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/edgecache/edgecache/internal/retry"
	"github.com/edgecache/edgecache/registry"
)

const (
	retryMin   = time.Second
	retryMax   = 5 * time.Minute
	silentFor  = 10 * time.Minute // how long a server that announces nothing is left alone
	changedOne = "notifications/tools/list_changed"
)

// Watch implements [registry.Watcher]. It brings the new list when a server
// announces a change. Servers may lose such announcements, so Watch never
// claims to have seen every change: it emits no EventSynced, and an entry stays
// fresh only as long as its TTL.
//
// Watch returns only when ctx ends, because one server that cannot be followed
// says nothing about the others.
func (s *Source) Watch(ctx context.Context, _ registry.Revision, names []string, emit func(registry.Event)) error {
	if len(names) != 1 {
		return errors.New("one name expected")
	}
	for fails := 0; ; {
		began := time.Now()
		err := s.follow(ctx, names[0], emit)
		if time.Since(began) > retryMax {
			fails = 0
		}
		fails++
		wait := retry.Backoff{Min: retryMin, Max: retryMax}.After(fails)
		if errors.Is(err, errSilent) {
			wait = silentFor
		}
		if err := retry.Sleep(ctx, retry.Jitter(wait, 0.2)); err != nil {
			return err
		}
	}
}

// errSilent is the error of a server that does not announce changes.
var errSilent = errors.New("the server announces no changes")

// follow listens to one server until the connection ends. It waits for a turn if
// too many others are followed.
func (s *Source) follow(ctx context.Context, name string, emit func(registry.Event)) error {
	if how := s.memory.of(name); how.way != 0 && !how.announces {
		return errSilent
	}
	select {
	case s.streams <- struct{}{}:
		defer func() { <-s.streams }()
	case <-ctx.Done():
		return ctx.Err()
	}
	to, err := s.find(ctx, name)
	if errors.Is(err, registry.ErrNotFound) {
		return errSilent
	} else if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	patience := time.AfterFunc(s.options.Timeout, cancel) // only the beginning has a time limit, and not the stream
	t, changes, err := s.listenTo(ctx, to)
	if err != nil {
		return err
	}
	defer t.close(context.WithoutCancel(ctx)) // a server that is not told keeps the session
	if !patience.Stop() {
		return context.DeadlineExceeded
	}
	for { // the list may have changed before the stream began, so it is asked for first
		rec, err := s.ask(ctx, to)
		if err != nil {
			return err
		}
		emit(registry.Event{Kind: registry.EventUpsert, Name: name, Record: rec})
		if err := t.awaitAnnouncement(ctx, changes); err != nil {
			return err
		}
	}
}

// listenTo opens the stream on which a server announces changes. The caller must
// close the talk, which ends the stream.
func (s *Source) listenTo(ctx context.Context, to *target) (*talk, *events, error) {
	t, h, w, err := s.begin(ctx, to, newAllowance(s.options.MaxBytes))
	if err != nil {
		return nil, nil, err
	}
	s.memory.note(to.Name, manner{w, h.announces})
	if !h.announces {
		t.close(ctx)
		return nil, nil, errSilent
	}
	if w == waySSE {
		return t, t.stream, nil
	}
	var res *http.Response
	if w == wayDiscover {
		res, err = t.send(ctx, "subscriptions/listen", "2", map[string]any{"notifications": map[string]bool{"toolsListChanged": true}})
	} else {
		res, err = t.events(ctx)
	}
	if err != nil {
		t.close(ctx)
		if tryOther(err) { // the server has no such stream
			err = errSilent
		}
		return nil, nil, err
	}
	t.body = res.Body
	return t, newEvents(res.Body, t.may), nil
}

// awaitAnnouncement returns when the server says that its list changed. The
// server may send any number of events, but none that is larger than a whole
// list may be.
func (t *talk) awaitAnnouncement(ctx context.Context, changes *events) error {
	for {
		t.may.left = int64(t.may.limit)
		ev, err := changes.next()
		if err != nil {
			return err
		}
		m, err := parseMessage(ev.data)
		switch {
		case err != nil: // it is no message for this client
		case m.Method == changedOne:
			return nil
		case m.Method == "ping": // a server ends a session whose client does not answer
			if err := t.pong(ctx, m.ID); err != nil {
				return err
			}
		}
	}
}
