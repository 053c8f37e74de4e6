package lease

import (
	"encoding/binary"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
)

// A parent's ledger is a text beside its journal, after the scope of its records. It may be
// behind, because the journal has the records since.

const saveLedgerEvery = time.Minute

// readLedger gives a log the ledger on disk. Without it, leaves only lose more.
func readLedger(j Journal, log *core.Log, scope uint64) (found bool) {
	text, _ := j.Identity(ledgerName)
	if len(text) < 8 || binary.BigEndian.Uint64([]byte(text[:8])) != scope {
		return false
	}
	pages, _ := core.ParseLedger([]byte(text[8:]))
	log.Learn(pages...)
	return true
}

// saveLedger writes the ledger if it has changed. Only one goroutine calls it.
func (p *Parent) saveLedger(j Journal) {
	p.mu.Lock()
	log := p.core.Log()
	scope, changes := log.Scope(), log.LedgerChanges()
	if changes == p.ledgerSaved || scope == 0 {
		p.mu.Unlock()
		return
	}
	pages := log.Ledger()
	p.mu.Unlock()
	if j.SetIdentity(ledgerName, string(core.AppendLedger(binary.BigEndian.AppendUint64(nil, scope), pages))) == nil {
		p.ledgerSaved = changes
	}
}
