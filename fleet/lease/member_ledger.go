package lease

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/gossip/callkind"
	"github.com/edgecache/edgecache/registry"
)

// A member that is new, or was away, never gets the records that the others have truncated. It
// asks for their ledgers, or else its leaves would lose everything in place of these records.

const (
	askEvery    = time.Second
	callTimeout = 10 * time.Second
)

func (m *Member) answerLedger() []byte {
	m.mu.Lock()
	pages := m.core.Log().Ledger()
	m.mu.Unlock()
	return core.AppendLedger([]byte{callkind.Ledger}, pages)
}

// keepLedger completes the ledger and keeps it on disk, until the member is closed.
func (m *Member) keepLedger() {
	defer m.saveLedger(m.journal)
	ask, save := time.NewTicker(askEvery), time.NewTicker(saveLedgerEvery)
	defer ask.Stop()
	defer save.Stop()
	asked := map[uint64]bool{}
	for {
		select {
		case <-m.ctx.Done():
			return
		case <-save.C:
			m.saveLedger(m.journal)
			continue
		case <-m.adopted:
			clear(asked)
		case <-ask.C:
		}
		for _, p := range m.cluster.Peers() {
			if p.Connected && !asked[p.ID] {
				asked[p.ID] = m.completeLedger(p.ID)
			}
		}
	}
}

// completeLedger asks another member, if need be. It returns false if that should be tried again.
func (m *Member) completeLedger(peer uint64) bool {
	m.mu.Lock()
	lacks := m.core.Log().Unexplained()
	m.mu.Unlock()
	if !lacks {
		return true
	}
	ctx, cancel := context.WithTimeout(m.ctx, callTimeout)
	defer cancel()
	answer, err := m.cluster.Call(ctx, peer, []byte{callkind.Ledger})
	if text, ok := bytes.CutPrefix(answer, []byte{callkind.Ledger}); ok {
		pages, _ := core.ParseLedger(text)
		pages = pages.Mapped(func(s registry.Selector) (registry.Selector, bool) { return m.tellable(peer, s), true })
		m.mu.Lock()
		m.core.Log().Learn(pages...)
		m.mu.Unlock()
		m.saveLedger(m.journal)
	}
	return err == nil
}

// tellable returns a selector of another member's ledger, or its whole registry if it may be a
// change that this member's leaves must not know of, see [Member.withoutForeign].
func (m *Member) tellable(peer uint64, s registry.Selector) registry.Selector {
	change := &registry.Invalidation{Origin: peer, Mode: registry.ModeHard, Selectors: []registry.Selector{s}, Versions: make([]registry.Revision, 1)}
	if s.Key.Registry == "" || slices.Contains(m.cache.Tellable(change), s) {
		return s
	}
	return registry.Selector{Key: registry.Key{Registry: s.Key.Registry}}
}
