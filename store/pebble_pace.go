package store

import (
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/internal/base/lowprio"
)

// A tablePacer makes flushes and compactions yield to lookups. They compute for tens of milliseconds
// and never block, but they write a block every few KiB, and hold no lock meanwhile. Writes of the WAL
// and the MANIFEST never yield.
//
// A commit waits for a flush only when all memtables are full. So nothing yields from when one more
// memtable fills up during a flush, until a flush has kept up again.
type tablePacer struct {
	loops lowprio.Loops

	flushing  atomic.Bool
	overtaken atomic.Bool // a memtable has filled up since the last flush began
	behind    atomic.Bool
}

// follow adds to a listener, which must have FlushEnd and WriteStallBegin.
func (p *tablePacer) follow(l *pebble.EventListener) {
	flushEnd, stallBegin := l.FlushEnd, l.WriteStallBegin
	l.FlushBegin = func(pebble.FlushInfo) {
		p.overtaken.Store(false)
		p.flushing.Store(true)
	}
	l.WALCreated = func(pebble.WALCreateInfo) { // each memtable has its own WAL
		if p.flushing.Load() {
			p.fallBehind()
		}
	}
	l.WriteStallBegin = func(i pebble.WriteStallBeginInfo) {
		p.fallBehind()
		stallBegin(i)
	}
	l.FlushEnd = func(i pebble.FlushInfo) {
		p.flushing.Store(false)
		p.behind.Store(p.overtaken.Load())
		flushEnd(i)
	}
}

func (p *tablePacer) fallBehind() {
	p.overtaken.Store(true)
	p.behind.Store(true)
}

func (p *tablePacer) pace(table vfs.File) vfs.File {
	return &pacedTable{File: table, pacer: p.loops.Pace(), behind: &p.behind}
}

type pacedTable struct {
	vfs.File
	pacer  *lowprio.Pacer
	behind *atomic.Bool
}

func (t *pacedTable) Write(p []byte) (int, error) {
	if !t.behind.Load() {
		t.pacer.Step()
	}
	return t.File.Write(p)
}

func (t *pacedTable) Close() error {
	t.pacer.End()
	return t.File.Close()
}
