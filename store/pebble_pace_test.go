package store

import (
	"log/slog"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestOnlyWritesOfTablesYield(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		guard := &guardFS{FS: fs, checked: fs}
		yields := func(name string) bool {
			f, err := guard.Create(name, vfs.WriteCategoryUnspecified)
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			const rounds = 100 // the scheduler may preempt a write, or resume it first
			yielded := 0
			for range rounds {
				<-time.After(time.Second)
				var ran atomic.Bool
				go ran.Store(true)
				if _, err := f.Write([]byte{0}); err == nil && ran.Load() {
					yielded++
				}
			}
			return yielded > rounds/2
		}
		for name, want := range map[string]bool{"000001.sst": true, "000002.log": false, "MANIFEST-000003": false} {
			if got := yields(name); got != want {
				t.Errorf("%s yields: %t", name, got)
			}
		}
		if guard.tables.fallBehind(); yields("000004.sst") {
			t.Error("a table yields while flushes are behind")
		}
	})
}

// A gatedTables waits twice for the test before it creates a table.
type gatedTables struct {
	vfs.FS
	gate chan struct{}
}

func (g gatedTables) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if isTable(name) {
		<-g.gate
		<-g.gate
	}
	return g.FS.Create(name, c)
}

func TestFlushesAreBehindFromASecondFullMemtableUntilOneKeepsUp(t *testing.T) {
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	guard, fs := &guardFS{}, gatedTables{vfs.NewMem(), make(chan struct{})}
	log, o := engineLogger{log: slog.New(slog.DiscardHandler)}, engineOptions(fs, merger, 1<<30)
	o.Logger, o.EventListener, o.DisableAutomaticCompactions = log, listener(log, hooks{}, guard), true
	db, err := pebble.Open("db", o)
	check(err)
	defer db.Close()
	fill := func() <-chan struct{} {
		check(db.Set([]byte("ia"), nil, nil))
		flushed, err := db.AsyncFlush()
		check(err)
		return flushed
	}
	expect := func(when string, want bool) {
		if got := guard.tables.behind.Load(); got != want {
			t.Errorf("%s, behind is %t", when, got)
		}
	}
	fill()
	fs.gate <- struct{}{}
	expect("in the first flush", false)
	flushed := fill()
	expect("with a second memtable", true)
	fs.gate <- struct{}{}
	fs.gate <- struct{}{}
	expect("in the second flush", true)
	close(fs.gate)
	<-flushed
	expect("at the end", false)
}
