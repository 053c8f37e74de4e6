package feed

import (
	"context"
	"fmt"
	"sync"
)

// mostUnchecked bounds the names of an [Unchecked], and so the memory that a long outage of the store costs.
const mostUnchecked = 100_000

// Unchecked notes results that a reader may have published without asking the store afterwards whether
// they were overtaken. Once the store answers again, those that were become [Debts].
type Unchecked struct {
	w *Writer

	mu     sync.Mutex // protects oldest
	oldest map[string]Stamp
}

// NewUnchecked returns an empty note for the results of w.
func NewUnchecked(w *Writer) *Unchecked { return &Unchecked{w: w, oldest: map[string]Stamp{}} }

// Add notes results. It keeps neither their messages nor their values.
func (u *Unchecked) Add(results []Result) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, r := range results {
		_, writes, _ := u.w.read(r.Of) // only a readable message has a result
		for _, write := range writes {
			if noted, ok := u.oldest[write.Name]; ok {
				u.oldest[write.Name] = min(noted, write.Stamp)
			} else if len(u.oldest) < mostUnchecked {
				u.oldest[write.Name] = write.Stamp
			}
		}
	}
}

// Check asks the store, and adds the names with a later write to debts. No result may be on its way meanwhile.
func (u *Unchecked) Check(ctx context.Context, debts Debts) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	var writes []Write
	for name, stamp := range u.oldest {
		writes = append(writes, Write{Name: name, Stamp: stamp})
	}
	overtaken, err := u.w.store.Overtaken(ctx, writes)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrStore, err)
	}
	for i, write := range writes {
		if overtaken[i] {
			debts[write.Name] = true
		}
	}
	clear(u.oldest)
	return nil
}
