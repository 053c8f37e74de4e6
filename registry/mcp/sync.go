package mcp

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/serverjson"
)

const (
	// overlap is how much further back than necessary the source asks for
	// changes. The registry sets the time of a change before others can see it,
	// and its clocks may differ.
	overlap   = 5 * time.Minute
	mostAsked = 100 // how many single servers are asked for in a row
)

// work waits for the task that is due next, and does it. If there is news
// before, it returns at once.
func (s *Source) work(ctx context.Context, news <-chan struct{}) {
	s.followLogin()
	which, at := s.state.due()
	timer := time.NewTimer(time.Until(at))
	defer timer.Stop()
	select {
	case <-news:
		return
	case <-ctx.Done():
		return
	case <-timer.C:
	}
	if which == taskScan {
		_ = s.scan(ctx) // the state has the error
		return
	}
	if s.changes(ctx) == nil {
		s.settleDoubts(ctx)
	}
}

// changes asks for what changed since the last time. Callers that wait for
// their turn share the result of the first question after their call, or after
// the time since which they want the registry's state.
func (s *Source) changes(ctx context.Context) error {
	came := time.Now()
	if since := registry.WantedSince(ctx); !since.IsZero() {
		came = since
	}
	select {
	case s.asking <- struct{}{}:
		defer func() { <-s.asking }()
	case <-ctx.Done():
		return s.fail(ctx.Err())
	}
	if s.asked.After(came) {
		return notAsked(s.askedErr)
	}
	if err := s.state.pausing(taskChanges); err != nil {
		return notAsked(err)
	}
	began := time.Now()
	err := s.askChanges(ctx)
	if err == nil || ctx.Err() == nil { // the end of a caller's time says nothing to others
		s.asked, s.askedErr = began, err
		s.state.done(taskChanges, err, s.o.Interval)
		s.log(taskChanges, err)
	}
	return err
}

// notAsked returns the error of an earlier question, for a caller who asked none.
// One failure of the registry must not count many times.
func notAsked(err error) error {
	up, ok := errors.AsType[*registry.UpstreamError](err)
	if !ok {
		return err
	}
	again := *up
	again.Harmless = true
	return &again
}

func (s *Source) askChanges(ctx context.Context) error {
	s.state.mu.Lock()
	since, limit := s.state.confirmed.date.Add(-overlap).Truncate(time.Second), s.state.limit
	s.state.mu.Unlock()
	query := url.Values{"limit": {strconv.Itoa(limit)}, "updated_since": {since.UTC().Format(time.RFC3339)}}
	var list pages
	var all proof
	for {
		a, err := s.get(ctx, "", "/servers", query)
		if err != nil {
			if refused(err) && all.date.IsZero() {
				s.setPlain()
				return nil
			}
			return s.noList(err)
		}
		all = all.and(a.proof)
		for _, e := range a.elements {
			if e.Updated < since.UnixMilli() { // the registry lists more than was asked for
				s.setPlain()
				return nil
			}
		}
		if err := list.turn(a); err != nil {
			return s.fail(err)
		}
		if err := s.take(note{Kind: kindChanges, Next: a.next}, a, all); err != nil {
			return err
		}
		if a.next == "" {
			return nil
		}
		limit = min(2*limit, mostEntries)
		query.Set("limit", strconv.Itoa(limit))
		query.Set("cursor", a.next)
	}
}

// refused reports whether the registry does not understand a question.
func refused(err error) bool {
	up, ok := errors.AsType[*registry.UpstreamError](err)
	return ok && (up.Status == 400 || up.Status == 422)
}

// setPlain notes that the registry cannot say what changed.
func (s *Source) setPlain() {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	s.state.plain, s.state.tasks[taskScan].at = true, time.Now()
}

// noList turns the answer that there is no list into a failure. It says nothing
// about any name.
func (s *Source) noList(err error) error {
	if !errors.Is(err, registry.ErrNotFound) {
		return err
	}
	return &registry.UpstreamError{Registry: s.o.Name, Status: 404,
		Err: fmt.Errorf("no MCP registry at %s: it has neither %s/servers nor %s/servers", s.client.Address(), apis[0], apis[1])}
}

// take adds an answer to the copy and to the journal. p is the proof of all pages
// so far.
func (s *Source) take(n note, a *answer, p proof) error {
	s.taking.Lock()
	defer s.taking.Unlock()
	if n.Kind != kindServer { // one server says nothing of the copy's age
		n.Sent, n.Date, n.Stale = p.Asked.UnixMilli(), p.date.UnixMilli(), p.Stale
	}
	s.state.mu.Lock()
	begins := n.Kind == kindScan && !s.state.scanning
	s.state.mu.Unlock()
	if begins {
		s.logDisk(s.journal.begin())
	}
	changed, err := s.learn(n, a.elements, p)
	if err != nil {
		return s.fail(err)
	}
	s.logBroken(a.broken)
	s.omissions.take(n, a, begins)
	switch {
	case changed || n.Kind == kindScan:
		s.logDisk(s.journal.write(n, a.body))
	case n.Kind == kindChanges: // the copy is as old as this question
		s.logDisk(s.journal.write(n, nil))
	}
	return nil
}

// learn adds an answer to the copy, and reports whether anything changed.
func (s *Source) learn(n note, elements []serverjson.Element, p proof) (changed bool, err error) {
	st := s.state
	st.mu.Lock()
	if n.Kind == kindScan && !st.scanning {
		st.scanning, st.scanned = true, proof{}
		st.scan++
		st.login = n.Login
		if st.confirmed.Asked.IsZero() {
			st.confirmLocked(p)
		}
	}
	if n.Kind == kindScan {
		st.scanned = st.scanned.and(p)
		p = st.scanned
	}
	scan := st.scan
	st.mu.Unlock()
	if changed, err = s.servers.put(elements, scan); err != nil {
		return changed, err
	}
	var missing []string
	switch {
	case n.Kind == kindServer:
		listed := map[string]bool{}
		for _, e := range elements {
			listed[e.Version] = true
		}
		changed = s.servers.keep(n.Name, func(v *version) bool { return listed[v.name] }) || changed
		s.servers.settle(n.Name)
		return changed, nil
	case n.Kind == kindScan && n.Next == "" && !p.Stale: // a stale list proves no absence
		missing = s.servers.unseen(scan)
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	if n.Kind == kindScan {
		st.next = n.Next
	}
	if n.Next == "" {
		if n.Kind == kindScan {
			st.scanning, st.complete, st.missing = false, true, missing
		}
		st.confirmLocked(p)
		st.contacts++
	}
	return changed, nil
}

// askServer asks for all versions of one server. If the registry has no such
// server, the copy then has none either.
func (s *Source) askServer(ctx context.Context, name string) error {
	select {
	case s.single <- struct{}{}:
		defer func() { <-s.single }()
	case <-ctx.Done():
		return s.fail(ctx.Err())
	}
	query := url.Values{}
	if !s.isBare() {
		query.Set("include_deleted", "true")
	}
	a, err := s.get(ctx, name, "/servers/"+url.PathEscape(name)+"/versions", query)
	if errors.Is(err, registry.ErrNotFound) {
		a, err = &answer{}, nil
	}
	if err != nil {
		return err
	}
	if len(a.elements) == 0 && len(a.broken) > 0 {
		return &registry.UpstreamError{Registry: s.o.Name, NameOnly: true, Err: fmt.Errorf("%s: %w", name, a.broken[0])}
	}
	for _, e := range a.elements {
		if e.Name != name {
			return &registry.UpstreamError{Registry: s.o.Name, NameOnly: true, Err: fmt.Errorf("the registry answers with the server %q", e.Name)}
		}
	}
	return s.take(note{Kind: kindServer, Name: name}, a, proof{})
}

func (s *Source) isBare() bool {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	return s.state.bare
}

// settleDoubts asks for the servers whose entries contradict each other. A
// registry does not say that a version no longer is the latest, and the entry
// would go on claiming that.
func (s *Source) settleDoubts(ctx context.Context) {
	names := s.servers.doubted(mostAsked)
	for _, name := range names {
		if s.askServer(ctx, name) != nil {
			break // the next question for changes is soon enough
		}
	}
	if len(names) > 0 {
		s.state.announce()
	}
}
