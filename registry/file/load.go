package file

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// After a change, files must stay unchanged for a while before they are read,
// because a file that is written in place may be incomplete. The time is longer
// than the resolution of file times, so that a change after the reading always
// shows. There is also a limit to this waiting.
const (
	rest            = 20 * time.Millisecond
	restInPlace     = 100 * time.Millisecond
	restless        = 400 * time.Millisecond
	restlessInPlace = time.Second
	recent          = 2 * time.Second // a file whose last change is older counts as complete
)

// look returns the state of the files. It reads only those that changed, or all
// of them if force is set. It returns an error only if ctx ends; errors of
// files are in the state.
func (s *Source) look(ctx context.Context, force bool) (*state, error) {
	old, next, err := s.lookInTurn(ctx, time.Now(), force)
	if err == nil && next != old {
		s.logChange(old, next) // this comes last, so that no lookup waits for the log
	}
	return next, err
}

// lookInTurn also returns the previous state. Callers that wait for their turn
// share the first look that began after their call.
func (s *Source) lookInTurn(ctx context.Context, came time.Time, force bool) (old, next *state, err error) {
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return nil, nil, s.fail(ctx.Err())
	}
	if ctx.Err() != nil {
		return nil, nil, s.fail(ctx.Err())
	}
	old = s.state.Load()
	if !force && s.looked.After(came) {
		return old, old, nil
	}
	began := time.Now()
	roots := rootsOf(s.o.Path)
	files, wrong := find(s.o.Path)
	if old != nil && !force && old.current(files, wrong) {
		s.looked, s.roots = began, roots
		return old, old, nil
	}
	if files, wrong, err = s.settle(ctx, files, wrong, old); err != nil {
		return old, nil, s.fail(err)
	}
	next = s.read(files, wrong, old, force)
	if old != nil && old.err == nil && next.err == nil && old.snapshot.equal(next.snapshot) {
		next.snapshot = old.snapshot
	}
	s.state.Store(next)
	s.looked, s.roots = began, roots
	return old, next, nil
}

// current reports whether the files are unchanged since the state was read.
func (st *state) current(files stamp, wrong map[string]error) bool {
	same := func(a, b error) bool { return a.Error() == b.Error() }
	return st.stamp.equal(files) && maps.EqualFunc(st.wrong, wrong, same) && !st.expired()
}

// expired reports whether the snapshot must be made again, even if no file has
// changed.
func (st *state) expired() bool {
	return st.snapshot != nil && !st.snapshot.until.IsZero() && !time.Now().Before(st.snapshot.until)
}

// settle waits until the files stay unchanged.
func (s *Source) settle(ctx context.Context, files stamp, wrong map[string]error, old *state) (stamp, map[string]error, error) {
	if age := time.Since(files.newest()); age > recent || age < -recent {
		return files, wrong, nil
	}
	pause, most := rest, restless
	if old.writtenInPlace(files) {
		pause, most = restInPlace, restlessInPlace
	}
	for waited := time.Duration(0); waited < most; waited += pause {
		if err := retry.Sleep(ctx, pause); err != nil {
			return nil, nil, err
		}
		again, wrongNow := find(s.o.Path)
		rested := again.equal(files)
		if files, wrong = again, wrongNow; rested {
			break
		}
	}
	return files, wrong, nil
}

// writtenInPlace reports whether a file changed without being replaced.
func (st *state) writtenInPlace(files stamp) bool {
	return st != nil && slices.ContainsFunc(files, func(f found) bool {
		before := st.contents[f.path]
		return before != nil && before.info != nil && !same(before.found, f) && os.SameFile(before.info, f.info)
	})
}

// read reads the files that changed, and combines all files in one state. If no
// file can be read, the registry has failed.
func (s *Source) read(files stamp, wrong map[string]error, old *state, force bool) *state {
	next := &state{stamp: files, wrong: wrong, dirs: directories(s.o.Path, files), contents: map[string]*content{}}
	if old == nil {
		old = &state{}
	}
	var contents []*content
	keep := func(c *content) {
		next.contents[c.path] = c
		contents = append(contents, c)
	}
	for _, f := range files {
		before := old.contents[f.path]
		if before != nil && !force && before.info != nil && same(before.found, f) {
			keep(before)
			continue
		}
		keep(readContent(f, s.o.Format, s.o.Service, before))
	}
	// An empty file does not show its format. It is of file_sd if it has been, or if another one is.
	if slices.ContainsFunc(contents, func(c *content) bool { return len(c.groups) > 0 }) {
		for i, c := range contents {
			if c.mayBeEmptied() {
				contents[i] = readContent(c.found, FormatPrometheus, s.o.Service, old.contents[c.path])
				next.contents[c.path] = contents[i]
			}
		}
	}
	known := map[string]bool{}
	for _, path := range slices.Sorted(maps.Keys(old.contents)) {
		c := old.contents[path]
		for _, name := range []string{c.of, c.path} {
			if wrong[name] != nil && next.contents[path] == nil {
				keep(c.failed(found{path: path, of: c.of}, wrong[name])) // the empty stamp makes sure that the next file with this name is read
				known[name] = true
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(wrong)) {
		if !known[name] {
			keep(&content{found: found{path: name, of: name}, err: wrong[name]})
		}
	}
	next.files = baseNames(contents)
	if !slices.ContainsFunc(contents, func(c *content) bool { return c.err == nil }) {
		var errs []error
		for _, c := range contents {
			errs = append(errs, c.err)
		}
		next.err = s.fail(joinFirst(errs))
		return next
	}
	next.snapshot, next.holders = combine(contents, s.o.Documents), holders(contents)
	return next
}

// logChange logs the differences between two states.
func (s *Source) logChange(old, next *state) {
	switch {
	case next.err != nil:
		if old == nil || old.err == nil || old.err.Error() != next.err.Error() {
			s.o.Logger.Warn("file registry cannot be read; what was read before goes stale", "registry", s.o.Name, "error", next.err)
		}
		return
	case old == nil || old.err != nil:
		s.o.Logger.Info("file registry read", "registry", s.o.Name, "files", len(next.stamp), "services", len(next.snapshot.names))
	default:
		changed, gone := 0, 0
		for name, rec := range next.snapshot.records {
			if before := old.snapshot.records[name]; before == nil || before.Revision != rec.Revision {
				changed++
			}
		}
		for _, name := range old.snapshot.names {
			if next.snapshot.records[name] == nil && next.snapshot.unread[name] == nil {
				gone++
			}
		}
		if changed+gone > 0 {
			s.o.Logger.Info("file registry changed", "registry", s.o.Name, "changed", changed, "gone", gone)
		}
	}
	var before []registry.DataError
	if old != nil && old.snapshot != nil {
		before = old.snapshot.dataErrors
	}
	if now := next.snapshot.dataErrors; fmt.Sprint(now) != fmt.Sprint(before) {
		if len(now) == 0 {
			s.o.Logger.Info("file registry: everything can be read again", "registry", s.o.Name)
			return
		}
		s.o.Logger.Warn("file registry: what cannot be read is left out", "registry", s.o.Name, "parts", len(now), "first", now[0].String())
	}
}
