package placement

import (
	"slices"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A Task is a response that waits to be offered to one replica.
type Task struct {
	registry.Key
	Ticket uint64        // rises with each task, so that a caller can wait for the earlier ones
	Cold   bool          // it is neither new nor much read
	PutOff time.Duration // when the replica first said Later; 0: it has not

	Since int64 // no later than the last use or confirmation that the disk has, in Unix ms; see [Progress]
	Size  int   // of the record
	Whole bool  // the replica probably lacks it, so it travels with the offer if it is short

	Holder uint64 // a member that has sent it, or gets it by a push; 0: none

	// Fetched says that a miss has just brought the response, and that all may reuse it. Members will look for it at
	// the first replica, so that makes room for it as for a fetch of its own.
	Fetched bool
	// Last says that no member of higher rank than the replica keeps the response. A replica of 0.7 makes room only then.
	Last bool
}

func (t Task) bytes() int { return 160 + len(t.Name) }

// callBytes bounds about how long a call is, because invalidations wait behind it. bodyBytes bounds
// what the replica may have to fetch from the sender for it, because all replies wait for that.
const callBytes, bodyBytes = 256 << 10, 4 << 20

// sent returns about how many bytes the offer of a task has.
func (t Task) sent() int {
	n := 256 + 2*len(t.Name)
	if t.Whole {
		n += min(t.Size, ShortBody)
	}
	return n
}

// A Queue has the tasks for one replica, the cold ones last. The zero value is empty.
type Queue struct {
	warm, cold []Task
	waiting    map[registry.Key]struct{}
	taken      []Task // these are being offered
	bytes      int
}

// Add adds a task, unless one of its key waits.
func (q *Queue) Add(t Task) {
	if q.Waits(t.Key) {
		return
	}
	if q.waiting == nil {
		q.waiting = map[registry.Key]struct{}{}
	}
	q.waiting[t.Key] = struct{}{}
	q.bytes += t.bytes()
	if t.Cold {
		q.cold = append(q.cold, t)
	} else {
		q.warm = append(q.warm, t)
	}
}

// Next ends the tasks that it has returned last, and returns up to so many further ones, for one call.
func (q *Queue) Next(most int) []Task {
	q.taken = nil
	sent, bodies := 0, 0
	for _, list := range []*[]Task{&q.warm, &q.cold} {
		for ; len(*list) > 0 && len(q.taken) < most && sent < callBytes && bodies < bodyBytes; *list = (*list)[1:] {
			t := (*list)[0]
			q.taken, sent, bodies = append(q.taken, t), sent+t.sent(), bodies+t.Size
		}
	}
	for _, t := range q.taken {
		delete(q.waiting, t.Key)
		q.bytes -= t.bytes()
	}
	if len(q.waiting) == 0 { // maps and slices do not shrink
		*q = Queue{taken: q.taken}
	}
	return q.taken
}

// Waits reports whether a task of a key waits.
func (q *Queue) Waits(k registry.Key) bool {
	_, waits := q.waiting[k]
	return waits
}

// Urgent returns the tasks that are being offered, and those that wait and are not cold.
func (q *Queue) Urgent() []Task { return slices.Concat(q.taken, q.warm) }

// Len counts the tasks that have not ended.
func (q *Queue) Len() int { return len(q.waiting) + len(q.taken) }

// Bytes returns about how much memory the waiting tasks take.
func (q *Queue) Bytes() int { return q.bytes }

// IsDrained reports whether no task waits.
func (q *Queue) IsDrained() bool { return len(q.waiting) == 0 }

// All yields the tasks that have not ended.
func (q *Queue) All(yield func(Task) bool) {
	for _, list := range [][]Task{q.taken, q.warm, q.cold} {
		for _, t := range list {
			if !yield(t) {
				return
			}
		}
	}
}

// HasUpTo reports whether a task with this ticket or an earlier one has not ended.
func (q *Queue) HasUpTo(ticket uint64) bool {
	for t := range q.All {
		if t.Ticket <= ticket {
			return true
		}
	}
	return false
}
