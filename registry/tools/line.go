package tools

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// A line is what the source knows of one server. One caller at a time talks to the
// server, because some servers refuse a second session.
type line struct {
	back chan struct{} // has a value if the server has answered after a failure
	turn chan struct{} // has a value while a caller talks to the server; protects the fields below

	url       string   // of the last talk; "": it failed, or there was none
	failed    bool     // the last talk has failed
	way       way      // of that talk
	announces bool     // the server announces changes of its list
	shunned   string   // the URL at which a list last failed, which is therefore tried last
	open      *session // that of the watch; nil: none
}

func (l *line) take(ctx context.Context) error {
	select {
	case l.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("not asked: the server has not answered an earlier request: %w", ctx.Err())
	}
}

func (l *line) give() { <-l.turn }

// noteTalk notes whether a talk has begun. It needs the turn.
func (l *line) noteTalk(begun bool) {
	if begun && l.failed && len(l.back) == 0 {
		l.back <- struct{}{}
	}
	l.failed = !begun
}

// rest waits before a watch begins again. Lookups look for the end of an outage each second, so
// their success ends the wait.
func (l *line) rest(ctx context.Context, wait time.Duration) error {
	select {
	case <-l.back:
	case <-time.After(wait):
	case <-ctx.Done():
	}
	return ctx.Err()
}

// lines has the line of each server that was asked.
type lines struct {
	mu     sync.Mutex // protects the field below
	byName map[string]*line
}

func (ls *lines) of(name string) *line {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.byName[name] == nil {
		ls.byName[name] = &line{back: make(chan struct{}, 1), turn: make(chan struct{}, 1)}
	}
	return ls.byName[name]
}

func (ls *lines) forget(name string) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	delete(ls.byName, name)
}

// rank orders the addresses of a server. The one that answered last time comes
// first, so that the record does not change without need.
func (l *line) rank(at remote) int {
	switch at.URL {
	case l.shunned:
		return 1
	case l.url:
		return -1
	}
	return 0
}
