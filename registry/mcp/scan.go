package mcp

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"
)

// scan reads the next page of a scan. The first call after the end of a scan
// begins another one.
func (s *Source) scan(ctx context.Context) error {
	pause, err := s.scanPage(ctx)
	if err == nil || ctx.Err() == nil { // the end of a caller's time says nothing to others
		s.state.done(taskScan, err, pause)
		s.log(taskScan, err)
	}
	return err
}

// scanPage returns how long to wait before the next page.
func (s *Source) scanPage(ctx context.Context) (time.Duration, error) {
	st := s.state
	st.mu.Lock()
	cursor, limit, bare, missing := st.next, st.limit, st.bare, st.missing
	st.mu.Unlock()
	if len(missing) > 0 {
		return s.endScan(ctx, missing)
	}
	query := url.Values{"limit": {strconv.Itoa(limit)}}
	if !bare {
		query.Set("include_deleted", "true")
	}
	if cursor == "" {
		s.pages = pages{}
	} else {
		query.Set("cursor", cursor)
	}
	login := s.login()
	a, err := s.get(ctx, "", "/servers", query)
	switch {
	case refused(err) && !bare:
		s.setBare(true)
		pause, err := s.scanPage(ctx)
		if err != nil { // there was another reason
			s.setBare(false)
		}
		return pause, err
	case refused(err) && cursor != "": // the registry no longer knows the cursor
		s.restartScan()
		return s.o.Interval, err
	case err != nil:
		return s.o.Interval, s.noList(err)
	}
	if err = s.pages.turn(a); err == nil && a.next == "" && s.pages.unread != nil {
		err = fmt.Errorf("no entry of the registry can be read: %w", s.pages.unread)
	}
	if err != nil {
		s.restartScan()
		return s.o.Interval, s.fail(err)
	}
	if err := s.take(note{Kind: kindScan, Next: a.next, Login: login}, a, a.proof); err != nil {
		return s.o.Interval, err
	}
	if a.next != "" {
		return 0, nil
	}
	st.mu.Lock()
	missing = st.missing
	st.mu.Unlock()
	return s.endScan(ctx, missing)
}

func (s *Source) setBare(bare bool) {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	s.state.bare = bare
}

// restartScan gives up a scan. What it has found stays.
func (s *Source) restartScan() {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	s.state.scanning, s.state.next = false, ""
}

// endScan deals with the names that a whole scan has not seen, and returns how
// long to wait before the next scan. A registry marks what it deletes, so such
// names are rare, and it is asked for each. If many are missing, it may have
// lost them by accident. These, and those that it cannot be asked for, stay until
// another scan has not seen them either.
func (s *Source) endScan(ctx context.Context, missing []string) (time.Duration, error) {
	lacked, ask := map[string]bool{}, len(missing) <= mostAsked
	for _, name := range missing {
		if s.lacked[name] {
			if err := s.drop(name); err != nil {
				return s.o.Interval, err
			}
			continue
		}
		if ask {
			err := s.askServer(ctx, name)
			if isForbidden(err) { // the scan has shown that the login works
				err = s.drop(name)
			}
			if err == nil {
				continue
			}
			if ctx.Err() != nil {
				return s.o.Interval, err
			}
			ask = false // the scan must end, and the next one is soon
		}
		lacked[name] = true
		s.rewrite(name)
	}
	s.lacked = lacked
	s.state.mu.Lock()
	s.state.missing = nil
	soon := s.state.plain || s.state.scanned.Stale || len(lacked) > 0
	s.state.mu.Unlock()
	s.taking.Lock()
	s.logDisk(s.journal.finish())
	s.taking.Unlock()
	s.logScan(len(lacked))
	if soon {
		return s.o.Interval, nil
	}
	return s.o.Rescan, nil
}

// rewrite adds the entries of a name to the journal, which has only those that
// the scan has seen.
func (s *Source) rewrite(name string) {
	raws, _ := s.servers.entries(name)
	s.taking.Lock()
	defer s.taking.Unlock()
	for _, raw := range raws {
		body := slices.Concat([]byte(`{"servers":[`), raw, []byte("]}"))
		s.logDisk(s.journal.write(note{Kind: kindChanges, Next: "more"}, body))
	}
}
