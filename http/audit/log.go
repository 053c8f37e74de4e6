package audit

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

// A Log takes entries from many goroutines, and writes them from one of its own.
// So nobody waits for the disk. A nil Log takes entries and forgets them.
type Log struct {
	o     Options
	file  file // only run uses it
	wake  chan struct{}
	stop  chan struct{}
	ended chan struct{} // nil: Open was not called

	mu      sync.Mutex // protects the fields below
	queue   [][]byte   // encoded entries that are not in the file yet
	bytes   int        // of the queue
	missing uint64     // entries lost since the last line that says so
	why     error      // why the last of them was lost
	stats   Stats
	fault   error // why nothing can be written; nil: it can
}

// Stats are totals since the log was made.
type Stats struct{ Written, Lost uint64 }

const (
	maxQueue   = 16 << 20    // bytes that may wait for the disk; what comes then is lost
	syncEvery  = time.Second // also the pause before the next try after an error
	closeLimit = 5 * time.Second
)

// New returns a log. It writes nothing until [Log.Open] is called, and keeps
// entries until then. It returns nil if the options name no file.
func New(o Options) *Log {
	if o.Path == "" {
		return nil
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &Log{o: o, file: file{o: o}, wake: make(chan struct{}, 1), stop: make(chan struct{})}
}

// Open begins to write.
func (l *Log) Open() {
	if l == nil {
		return
	}
	l.ended = make(chan struct{})
	go l.run()
}

// Close writes what waits, and ends the log. It returns an error if entries are
// lost by that. It waits for a disk that hangs for a few seconds only.
func (l *Log) Close() error {
	if l == nil || l.ended == nil {
		return nil
	}
	close(l.stop)
	select {
	case <-l.ended:
	case <-time.After(closeLimit):
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if lost := uint64(len(l.queue)) + l.missing; lost > 0 {
		return fmt.Errorf("audit log: lines that could not be written: %d: %w", lost, l.faultLocked())
	}
	return nil
}

// Add adds an entry. It does not wait for the disk, and keeps no string of e.
func (l *Log) Add(e Entry) {
	if l == nil {
		return
	}
	entry := l.encode(&e)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.bytes+len(entry) > maxQueue {
		l.missing, l.why = l.missing+1, l.faultLocked()
		l.stats.Lost++
		return
	}
	l.confessLocked()
	l.pushLocked(entry)
}

func (l *Log) encode(e *Entry) []byte {
	if e.Began.IsZero() {
		e.Began = time.Now()
	}
	e.Time, e.Node = e.Began.UTC().Format(timeForm), l.o.Node
	return encode(e)
}

func (l *Log) pushLocked(entry []byte) {
	l.queue, l.bytes = append(l.queue, entry), l.bytes+len(entry)
	select {
	case l.wake <- struct{}{}:
	default: // the goroutine will see this entry, too
	}
}

// confessLocked adds the line that says how many are missing at its place.
func (l *Log) confessLocked() {
	if l.missing == 0 {
		return
	}
	e := Entry{What: "lost", Via: "node", Lost: l.missing, Detail: l.why.Error()}
	l.missing = 0
	l.pushLocked(l.encode(&e))
}

var errSlow = errors.New("more came than the disk took")

func (l *Log) faultLocked() error {
	if l.fault != nil {
		return l.fault
	}
	return errSlow
}

// run writes until the log is closed.
func (l *Log) run() {
	defer close(l.ended)
	tick := time.NewTicker(syncEvery)
	defer tick.Stop()
	for unsynced := false; ; {
		select {
		case <-l.wake:
			if l.failing() {
				continue // until the next tick
			}
		case <-tick.C:
			unsynced = unsynced && !l.sync()
		case <-l.stop:
			l.write()
			l.sync()
			_ = l.file.close() // everything is on disk already, or the fault is known
			return
		}
		unsynced = l.write() || unsynced
	}
}

// write writes until nothing waits or the disk fails. It reports whether it has
// written anything.
func (l *Log) write() (some bool) {
	for {
		l.mu.Lock()
		waiting := l.queue // others only append to it
		l.mu.Unlock()
		if len(waiting) == 0 {
			return some
		}
		n, err := l.file.write(waiting)
		l.note(err)
		if err != nil {
			return some
		}
		some = true
		l.written(n)
	}
}

// sync reports whether everything that was written is on disk.
func (l *Log) sync() bool {
	err := l.file.sync()
	if err != nil || !l.waits() { // if entries wait, the fault is that of the last write
		l.note(err)
	}
	return err == nil
}

func (l *Log) waits() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.queue) > 0
}

// written removes entries from the queue.
func (l *Log) written(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range n {
		l.bytes -= len(l.queue[i])
		l.queue[i] = nil
	}
	l.queue, l.stats.Written = l.queue[n:], l.stats.Written+uint64(n)
	if len(l.queue) == 0 {
		l.queue = nil
		l.confessLocked()
	}
}

func (l *Log) failing() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fault != nil
}

// note remembers whether the disk works, and logs when that changes.
func (l *Log) note(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case err != nil && l.fault == nil:
		l.o.Logger.Error("audit log cannot be written; lines wait in memory", "err", err)
	case err == nil && l.fault != nil:
		l.o.Logger.Info("audit log is written again", "lost", l.missing)
	}
	l.fault = err
}

// Stats returns a copy of the counters.
func (l *Log) Stats() Stats {
	if l == nil {
		return Stats{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.stats
}

// Degraded returns the texts of [Log.Faults].
func (l *Log) Degraded() []string { return fault.Texts(l.Faults()) }

// Faults returns what is wrong with the log.
func (l *Log) Faults() []registry.Fault {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fault == nil && l.missing == 0 {
		return nil
	}
	return []registry.Fault{fault.New(fault.AuditFailing, "", "audit log: %v; lines that wait: %d, lost: %d", l.faultLocked(), len(l.queue), l.missing)}
}
