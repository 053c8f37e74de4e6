package store

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/registry"
)

// Options configure a Store. The tagged fields are the section `store` of the
// configuration. The program that makes the store sets the others.
type Options struct {
	MaxBytes registry.Size  `yaml:"max_bytes"` // of the directory in use, with the files of ShareWith; above it entries are evicted, but never invalidations
	MinFree  registry.Share `yaml:"min_free"`  // share of the file system: see [Options.Reserve]

	Dir     string       `yaml:"-"` // the data directory; it is made if it is missing
	FS      vfs.FS       `yaml:"-"` // nil: the disk
	Logger  *slog.Logger `yaml:"-"` // nil: discard
	Records int          `yaml:"-"` // how many invalidations to keep for peers; 0: 1 048 576

	// Stall is how long a commit may take. Then the disk counts as slow, and
	// callers no longer wait until their invalidations are durable. 0 means 2
	// s.
	Stall time.Duration `yaml:"-"`
	// Reopen is the pause between the death of a directory and the first try to
	// begin another one. It doubles at each try. 0 means 5 s, and a negative
	// value means never.
	Reopen time.Duration `yaml:"-"`
	// Patient makes Open wait for a disk that hangs. Otherwise the store begins
	// without the directory, and so with another id.
	Patient bool `yaml:"-"`

	// Judged says that [Store.JudgeBy] will be called. Otherwise entries are deleted
	// at their Expires until it is.
	Judged bool `yaml:"-"`

	patience *patience
}

// Defaults returns the default configuration.
func Defaults() Options { return Options{MaxBytes: 4 << 30, MinFree: defaultMinFree} }

const (
	defaultMinFree    registry.Share = 0.05
	maxDefaultReserve                = 1 << 30
)

// Reserve returns how many bytes of a file system of this size the store leaves free. With less,
// it writes no entries, and evicts some if that restores the reserve. The default share amounts
// to 1 GiB at most.
func (o Options) Reserve(total uint64) uint64 {
	reserve := uint64(float64(o.MinFree) * float64(total))
	if o.MinFree == defaultMinFree {
		return min(reserve, maxDefaultReserve)
	}
	return reserve
}

// Validate returns all mistakes in the tagged fields at once.
func (o Options) Validate() error {
	var errs []error
	if o.MaxBytes < 16<<20 {
		errs = append(errs, fmt.Errorf("max_bytes: %s: at least 16MiB expected", o.MaxBytes))
	}
	if o.MinFree < 0 || o.MinFree > 0.5 {
		errs = append(errs, fmt.Errorf("min_free: %s: 0%% to 50%% expected", o.MinFree))
	}
	return errors.Join(errs...)
}

const (
	defaultRecords = 1 << 20
	defaultStall   = 2 * time.Second
	defaultReopen  = 5 * time.Second
)

func (o Options) withDefaults() Options {
	if o.FS == nil {
		o.FS = systemFS(runtime.GOMAXPROCS(0))
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Records == 0 {
		o.Records = defaultRecords
	}
	if o.Stall == 0 {
		o.Stall = defaultStall
	}
	if o.Reopen == 0 {
		o.Reopen = defaultReopen
	}
	o.patience = &patience{log: o.Logger}
	return o
}
