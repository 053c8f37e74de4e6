package segment

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"
)

// retryAfter is how long an extent waits whose hole could not be made. An attempt may sync the segment.
const retryAfter = 5 * time.Second

// Reclaim erases the dropped items, and frees their space. Those that cannot become holes now are left to a later call.
func (l *Log) Reclaim() (err error) {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.mu.Lock()
	due, closed := slices.Collect(maps.Values(l.due)), l.closed
	l.mu.Unlock()
	if closed {
		return nil
	}
	for _, s := range due {
		err = cmp.Or(l.reclaim(s), err)
	}
	l.shrinkTable()
	return err
}

// reclaim deletes a segment that has no items, and otherwise makes holes of its garbage.
func (l *Log) reclaim(s *segment) (err error) {
	now := time.Now()
	l.mu.Lock()
	empty := s.items == 0
	var due, waiting []extent
	for _, x := range s.garbage {
		if empty || !now.Before(x.retryAt) {
			due = append(due, x)
		} else {
			waiting = append(waiting, x)
		}
	}
	seen := len(s.garbage) // Drop may append meanwhile
	l.mu.Unlock()
	if len(due) == 0 && !empty {
		return nil
	}

	l.busy.Store(s)
	defer l.busy.Store(nil)
	for _, x := range due {
		if !x.item.IsZero() {
			_ = l.writeEntry(x.item, make([]byte, entrySize)) // an entry without its bytes is harmless
		}
	}
	freed, left := due, []extent(nil)
	if !empty {
		freed, left = punchAll(l.path(s.number), due)
	} else if err = os.Remove(l.path(s.number)); errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	for _, x := range left {
		x.retryAt = now.Add(retryAfter)
		waiting = append(waiting, x)
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	for _, x := range freed {
		l.freeLocked(s, x)
	}
	s.garbage = append(waiting, s.garbage[seen:]...)
	if empty {
		l.forgetLocked(s)
	} else if len(s.garbage) == 0 && s.items > 0 {
		delete(l.due, s.number)
	}
	return err
}

// freeLocked gives back the space and the entry of an extent that is erased.
func (l *Log) freeLocked(s *segment, x extent) {
	s.wasted -= x.to - x.from
	l.garbage -= x.to - x.from
	if !x.item.IsZero() {
		l.taken[x.item.entry] = 0
		l.lowest = min(l.lowest, int(x.item.entry))
	}
}

// forgetLocked follows the deletion of a segment.
func (l *Log) forgetLocked(s *segment) {
	for _, x := range s.garbage {
		l.freeLocked(s, x)
	}
	if l.active == s {
		l.endSegmentLocked()
	}
	if l.leaving == s {
		l.leaving = nil
	}
	delete(l.due, s.number)
	delete(l.segments, s.number)
}

// punchAll makes holes of extents, and returns those that have become holes, and the others.
func punchAll(path string, garbage []extent) (freed, left []extent) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return garbage, nil
	}
	if err != nil {
		return nil, garbage
	}
	defer file.Close()
	slices.SortFunc(garbage, func(a, b extent) int { return cmp.Compare(a.from, b.from) })
	holes, _ := punch(file, runsOf(garbage)) // whatever the reason, the others wait
	freed, left = splitBy(holes, garbage)
	if len(runsOf(left)) < len(left) { // a socket that holds the end of a run must not hold all of it
		holes, _ = punch(file, left)
		var more []extent
		more, left = splitBy(holes, left)
		freed = append(freed, more...)
	}
	return freed, left
}

// runsOf joins the sorted extents that touch each other, because one hole costs less than many.
func runsOf(garbage []extent) (runs []extent) {
	for _, x := range garbage {
		if last := len(runs) - 1; last >= 0 && runs[last].to == x.from {
			runs[last].to = x.to
			runs[last].sent = runs[last].sent || x.sent
		} else {
			runs = append(runs, x)
		}
	}
	return runs
}

// splitBy returns the extents that lie in holes, and the others.
func splitBy(holes, garbage []extent) (inside, outside []extent) {
	for _, x := range garbage {
		if slices.ContainsFunc(holes, func(hole extent) bool { return hole.from <= x.from && x.to <= hole.to }) {
			inside = append(inside, x)
		} else {
			outside = append(outside, x)
		}
	}
	return inside, outside
}

// Leaving returns a function that tells the items of one segment, if that lies on a file system which gets none. Otherwise
// it returns nil. The caller must move those items away, and drop them. Until it has, each call names the same segment.
func (l *Log) Leaving() (isLeaving func(Item) bool) {
	l.writing.Lock()
	defer l.writing.Unlock()
	if l.Segments() == 0 || !errors.Is(l.probe(), errors.ErrUnsupported) {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.leaving == nil {
		for _, s := range l.segments {
			if l.leaving == nil || s.wasted > l.leaving.wasted {
				l.leaving = s
			}
		}
	}
	number := l.leaving.number
	return func(item Item) bool { return !item.IsZero() && item.segment == number }
}
