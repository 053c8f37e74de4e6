package roster

import (
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry"
)

const (
	// refusedFor is how long a row outlasts its last try. A leaf tries every few seconds.
	refusedFor = time.Minute
	// A leaf dials its parents side by side, so one may refuse it just after another has taken it.
	sideBySide = 2 * time.Second

	mostKnown       = 256
	mostStrangers   = 128
	mostStrangersAt = 32 // one address
)

// A Refusal is a leaf that does not get in.
type Refusal struct {
	registry.RefusedLeaf
	ID string `json:"id,omitempty"` // of its process, if it has said that
}

// Shift moves the times to another clock.
func (r *Refusal) Shift(by time.Duration) { r.Since, r.LastTry = r.Since.Add(by), r.LastTry.Add(by) }

// Same reports whether two rows are about one leaf at one parent. The ID changes when the leaf is restarted.
func (r *Refusal) Same(other Refusal) bool {
	return r.Name == other.Name && r.Address == other.Address && r.Parent == other.Parent
}

// Refusals are those of one parent. The zero value is empty, and it is safe for concurrent use.
type Refusals struct {
	mu   sync.Mutex // protects the field below
	rows []Refusal
}

// Note notes a try, and reports whether the leaf or its reason is new.
func (all *Refusals) Note(r Refusal) (isNews bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.expireLocked()
	r.Since, r.LastTry = time.Now(), time.Now()
	if i := slices.IndexFunc(all.rows, r.Same); i >= 0 {
		was := all.rows[i]
		if was.Known && !r.Known && time.Since(was.LastTry) < refusedFor/4 { // a stranger must not rewrite it
			return false
		}
		r.Since = was.Since
		all.rows[i] = r
		return r.Reason != was.Reason
	}
	if all.hasRoomLocked(&r) {
		all.rows = append(all.rows, r)
	}
	return true
}

func (all *Refusals) hasRoomLocked(r *Refusal) bool {
	alike, neighbours := 0, 0
	for _, other := range all.rows {
		if other.Known != r.Known {
			continue
		}
		if alike++; other.Address == r.Address {
			neighbours++
		}
	}
	if r.Known {
		return alike < mostKnown
	}
	return alike < mostStrangers && neighbours < mostStrangersAt
}

func (all *Refusals) expireLocked() {
	all.rows = slices.DeleteFunc(all.rows, func(r Refusal) bool { return time.Since(r.LastTry) > refusedFor })
}

// Admit removes the row of a leaf that has got in.
func (all *Refusals) Admit(e Entry) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.rows = slices.DeleteFunc(all.rows, func(r Refusal) bool { return r.isOf(&e) && r.Address == hostOf(e.Address) })
}

// Rows returns a copy of the rows.
func (all *Refusals) Rows() []Refusal {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.expireLocked()
	return slices.Clone(all.rows)
}

func (r *Refusal) isOf(e *Entry) bool {
	return r.Name == e.Name || r.Name == "" && r.Address == hostOf(e.Address)
}

func (r *Refusal) isAt(e *Entry) bool { return r.Name == e.Name && r.Address == hostOf(e.Address) }

// First orders the rows, the known leaves first and then the earliest, and returns the first ones.
func First(most int, rows []Refusal) []Refusal {
	slices.SortStableFunc(rows, func(a, b Refusal) int {
		switch {
		case a.Known == b.Known:
			return a.Since.Compare(b.Since)
		case a.Known:
			return -1
		}
		return 1
	})
	return rows[:min(len(rows), most)]
}

// AboutRefused returns the question whether refused leaves have got in elsewhere.
func AboutRefused(rows []Refusal) (q Question) {
	for _, r := range rows {
		if q.IDs, q.Names = append(q.IDs, r.ID), append(q.Names, r.Name); r.Name == "" {
			q.Hosts = append(q.Hosts, r.Address)
		}
	}
	return q
}

// StillOut returns the rows whose leaves have not got in anywhere since their last try.
// The row of one that was in meanwhile begins when it went.
func StillOut(rows []Refusal, facts []Entry) []Refusal {
	for i := range rows {
		r := &rows[i]
		for _, f := range facts {
			wasIn := f.State != Connected && (f.ID == r.ID || r.isAt(&f))
			if wasIn && f.Seen.After(r.Since) {
				r.Since = slices.MinFunc([]time.Time{f.Seen, r.LastTry}, time.Time.Compare)
			}
		}
	}
	return slices.DeleteFunc(rows, func(r Refusal) bool {
		return slices.ContainsFunc(facts, func(f Entry) bool {
			switch {
			case f.ID == r.ID:
				return f.State == Connected || f.Since.After(r.LastTry)
			case r.ID == "" && r.isAt(&f) && f.State == Connected: // it has looked for another parent, or doctor ran there
				return true
			case r.ID == "":
				return r.isOf(&f) && f.Since.After(r.LastTry.Add(-sideBySide))
			}
			return r.isOf(&f) && f.Started.After(r.LastTry) // it was restarted
		})
	})
}
