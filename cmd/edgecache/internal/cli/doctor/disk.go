package doctor

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"time"
)

// A Disk is the data directory of a node.
type Disk struct {
	Dir        string  // as the configuration has it
	At         string  // the directory itself, or the nearest one above it that exists
	Lock       string  // the file that a running node locks
	MinFree    float64 // the share of the file system below which the node writes no entries
	MaxReserve uint64  // bounds that in bytes; 0: nothing does
	Running    bool    // the node may run, so the lock may be its own
}

// A fileSystem is where a directory is.
type fileSystem struct {
	kind        string // "": nothing speaks against it
	unsuited    string // why
	free, total uint64 // bytes; total is 0 if that is not known
}

const (
	syncs    = 5
	slowSync = 100 * time.Millisecond // a node waits for one sync at each invalidation
)

// Look finds out whether a node can keep its data in the directory.
func (d Disk) Look(n *Notes) {
	if holder, locked := lockedBy(d.Lock); locked && !d.Running {
		n.Wrong("wait if that is this node, whose log then says that its disk is slow; otherwise give each node a node.data_dir of its own", "%s is in use by %s, and no node of this name answers at admin.listen", d.Dir, holder)
	}
	if f := fileSystemOf(d.At); f.unsuited != "" {
		n.Doubt("set node.data_dir to a directory on a local disk", "%s is on %s: %s", d.Dir, f.kind, f.unsuited)
	} else if least := min(uint64(d.MinFree*float64(f.total)), cmp.Or(d.MaxReserve, f.total)); f.free < least {
		n.Wrong("free space there, or lower store.min_free", "%s: %.1f %% of the file system is free, and the node writes no entries below %.1f %%", d.Dir, 100*float64(f.free)/float64(f.total), 100*float64(least)/float64(f.total))
	} else if f.total > 0 {
		n.Saw("%.1f GiB free", float64(f.free)/(1<<30))
	}
	took, err := timeSyncs(d.At)
	switch {
	case err != nil:
		n.Wrong(fmt.Sprintf("let the user that runs the node write it: chown USER %s; for a read-only or full file system, choose another", d.At), "%s cannot be written: %v", d.Dir, err)
	case took > slowSync:
		n.Doubt("use a faster disk, or find out what else keeps it busy", "%s: a write takes %s until it is on disk, and each invalidation waits for one", d.Dir, took.Round(time.Millisecond))
	default:
		n.Saw("a write with fsync takes %s", took.Round(10*time.Microsecond))
	}
}

// Locks reports whether the process has locked a file.
func (h Holder) Locks(file string) bool {
	by, locked := lockedBy(file)
	return locked && by.PID == h.PID
}

// timeSyncs returns the median time until a small write is on disk.
func timeSyncs(dir string) (time.Duration, error) {
	f, err := os.CreateTemp(dir, ".doctor-*")
	if err != nil {
		return 0, err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	var took []time.Duration
	block := make([]byte, 4<<10)
	for range syncs {
		began := time.Now()
		if _, err := f.Write(block); err != nil {
			return 0, err
		}
		if err := f.Sync(); err != nil {
			return 0, err
		}
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	return took[syncs/2], nil
}
