package bodies

import (
	"context"
	"sync"
)

// Tiny is the length up to which a body counts as a buffer of its connection, and needs no part of the budget.
const Tiny = pieceSize

// A budget counts the bodies that are in memory because they arrive or are being sent. The cache cannot bound
// those, because evicting an entry frees nothing while a slow client has its document.
type budget struct {
	mu    sync.Mutex // protects the fields below; no other is taken under it
	used  int64
	pins  map[*byte]int // counts the senders of each document
	freed chan struct{} // closed when used shrinks; nil: nobody waits
}

// take reports whether n further bytes stay within a limit, and then counts them.
func (m *budget) take(n, limit int64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.takeLocked(n, limit)
}

func (m *budget) takeLocked(n, limit int64) bool {
	fits := m.used+n <= limit
	if fits {
		m.used += n
	}
	return fits
}

func (m *budget) give(n int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.giveLocked(n)
}

func (m *budget) giveLocked(n int64) {
	if m.used -= n; n > 0 && m.freed != nil {
		close(m.freed)
		m.freed = nil
	}
}

// await is take, but waits for the room until ctx ends.
func (m *budget) await(ctx context.Context, n, limit int64) bool {
	for ctx.Err() == nil {
		m.mu.Lock()
		if m.freed == nil {
			m.freed = make(chan struct{})
		}
		taken, freed := m.takeLocked(n, limit), m.freed
		m.mu.Unlock()
		if taken {
			return true
		}
		select {
		case <-freed:
		case <-ctx.Done():
		}
	}
	return false
}

// pin is take for a document, which counts once for all its senders.
func (m *budget) pin(document []byte, limit int64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.pins[&document[0]] == 0 && !m.takeLocked(int64(len(document)), limit) {
		return false
	}
	if m.pins == nil {
		m.pins = map[*byte]int{}
	}
	m.pins[&document[0]]++
	return true
}

func (m *budget) unpin(document []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.pins[&document[0]]--; m.pins[&document[0]] == 0 {
		delete(m.pins, &document[0])
		m.giveLocked(int64(len(document)))
	}
}

// isAwaited reports whether somebody has wanted room since it was last given back.
func (m *budget) isAwaited() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.freed != nil
}
