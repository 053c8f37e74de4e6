package file

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/fsnotify/fsnotify"

	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

const (
	alive  = 10 * time.Second       // the longest time between two signs of life
	relook = time.Second            // between two looks at files with errors
	grace  = 500 * time.Millisecond // how long files may have errors before the watch reports them, because somebody may still be writing
	gather = 5 * time.Millisecond   // file events come in groups, and one look is enough for each
)

// Watch implements registry.Watcher. It ignores the revision, because each
// watch begins with the current state. It ends when the files can no longer be
// read. If they cannot be read at its start, it reports the reason and waits
// until they can, so that the engine hears at once when they are valid again.
func (s *Source) Watch(ctx context.Context, _ registry.Revision, names []string, emit func(registry.Event)) error {
	t := watch.New(names, emit)
	return s.follow(ctx, t.Fail, func(snap *snapshot) {
		for _, name := range snap.names {
			if err := snap.unread[name]; err != nil {
				t.Unreadable(name, s.unreadable(err))
			} else if rec := snap.records[name]; rec != nil && t.Needs(name, rec.Revision) {
				t.Put(name, clone(rec))
			}
		}
		t.Sweep(true)
		// A name that is missing from the first state may be in a file that was never
		// read. Later, a sign of life would say that the error is over.
		if !t.Synced() && snap.unknown == nil || t.Synced() && snap.other == nil {
			t.End(ctx)
		}
		if snap.other != nil {
			t.Fail(snap.other)
		}
	})
}

// WatchList implements registry.ListWatcher. It waits and ends like Watch.
func (s *Source) WatchList(ctx context.Context, emit func(names []string)) error {
	put := watch.Lists(emit)
	return s.follow(ctx, func(error) {}, func(snap *snapshot) {
		if snap.unknown == nil {
			put(snap.names)
		}
	})
}

// follow calls step with the first snapshot, and then after each successful
// look, even if nothing changed. Before the first success it calls wrong after
// each failed look.
func (s *Source) follow(ctx context.Context, wrong func(error), step func(*snapshot)) error {
	n := s.newNotifier()
	defer func() { n.close() }()
	told := false
	var wrongSince time.Time
	read, reread := time.Now(), s.reread.Load()
	for {
		force := time.Since(read) >= s.o.Poll || reread != s.reread.Load()
		if force {
			read, reread = time.Now(), s.reread.Load()
		}
		var st *state
		err := watch.Poll(ctx, func() (err error) {
			if st, err = n.look(ctx, force); err == nil && st.err == nil {
				step(st.snapshot)
			}
			return err
		})
		if err != nil {
			return err
		}
		wait := min(s.alive, s.o.Poll)
		if n.blind {
			wait = min(relook, s.o.Poll)
		} else if s.blind.Swap(false) {
			s.o.Logger.Info("file changes are watched again", "registry", s.o.Name)
		}
		switch {
		case st.err == nil:
			told, wrongSince = true, time.Time{}
			if until := st.snapshot.until; !until.IsZero() {
				wait = min(wait, max(time.Until(until), 0)+gather)
			}
		case !told: // nothing has been reported yet, so wait for valid files
			wrong(st.err)
			wait = min(relook, s.o.Poll)
		case wrongSince.IsZero():
			wrongSince, wait = time.Now(), grace
		case time.Since(wrongSince) >= grace:
			return st.err
		default:
			wait = grace - time.Since(wrongSince)
		}
		if err := n.wait(ctx, wait, *reread); err != nil {
			return s.fail(err)
		}
		if n.blind { // a crowd of clients may have taken all descriptors for a moment
			n.close()
			n = s.newNotifier()
		}
	}
}

// A notifier wakes a watch when something changes in the directories of the
// files. It watches directories and not files, because a watch on a file does
// not notice that the file was replaced.
type notifier struct {
	s       *Source
	watcher *fsnotify.Watcher // nil: only polling
	dirs    map[string]bool
	files   map[string]bool // names of the files that have been read, without directories; nil: none yet
	blind   bool            // a directory cannot be watched, so the files are checked every second
}

func (s *Source) newNotifier() *notifier {
	n := &notifier{s: s, dirs: map[string]bool{}}
	var err error
	if n.watcher, err = fsnotify.NewWatcher(); err != nil {
		n.goBlind(err)
	}
	return n
}

// goBlind logs once that the files are polled, and why. The usual reason is a
// limit of the kernel that all programs of a user share.
func (n *notifier) goBlind(err error) {
	n.blind = true
	if !n.s.blind.Swap(true) {
		n.s.o.Logger.Warn("file changes cannot be watched; the files are looked at every second. On Linux raise fs.inotify.max_user_watches and max_user_instances",
			"registry", n.s.o.Name, "error", err)
	}
}

func (n *notifier) close() {
	if n.watcher != nil {
		_ = n.watcher.Close() // an error does not matter, because nothing was written
	}
}

// look watches the directories and then calls Source.look, so that no change
// between the two is missed.
func (n *notifier) look(ctx context.Context, force bool) (*state, error) {
	n.watch(directories(n.s.o.Path, nil))
	for {
		st, err := n.s.look(ctx, force)
		if err != nil {
			return st, err
		}
		n.files = st.files
		if !n.watch(st.dirs) {
			return st, nil
		}
		force = false // one of the directories was not watched yet when its files were read, so look again
	}
}

// watch watches the directories, and reports whether one of them was not
// watched before.
func (n *notifier) watch(dirs []string) bool {
	if n.watcher == nil {
		return false
	}
	added := false
	for _, dir := range dirs {
		// Add a directory again even if it is watched already. That is cheap,
		// and the directory may have been replaced by another one with the same
		// name.
		err := n.watcher.Add(dir)
		switch {
		case err == nil && !n.dirs[dir]:
			n.dirs[dir], added = true, true
		case err != nil && !errors.Is(err, fs.ErrNotExist): // a missing directory cannot be watched, and that is no reason to poll
			n.goBlind(err)
		}
	}
	return added
}

// matters reports whether an event may concern the files of the registry. Other
// files in the same directory, such as a log, may change all the time.
func (n *notifier) matters(e fsnotify.Event) bool {
	written := e.Op != 0 && e.Op&^(fsnotify.Write|fsnotify.Chmod) == 0
	return !written || n.files == nil || n.files[filepath.Base(e.Name)]
}

// wait returns nil after a change, after d, or when reread is closed.
func (n *notifier) wait(ctx context.Context, d time.Duration, reread <-chan struct{}) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	var events chan fsnotify.Event
	var errs chan error
	if n.watcher != nil {
		events, errs = n.watcher.Events, n.watcher.Errors
	}
	for changed := false; ; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-timer.C:
			return nil
		case <-reread:
			return nil
		case e := <-events:
			if !n.matters(e) {
				continue
			}
		case <-errs: // after too many events at once some are lost, so look at the files
		}
		if !changed {
			changed = true
			timer.Reset(gather)
		}
	}
}
