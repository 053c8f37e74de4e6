package plugincmd

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

func pluginBenchCommand(std streams) *cobra.Command {
	files := pluginFiles{compiled: userCode(std)}
	duration := 200 * time.Millisecond
	c := &cobra.Command{
		Use:   "bench [MODULE.wasm]",
		Short: "Measure the calls of a plugin's fixtures: time and memory",
		Long:  "Measure the calls of a plugin's fixtures: time and memory. " + defaultModule + builtFirst + orBuiltin,
		Example: "  edgecache plugin bench mine --time 1s\n" +
			"  edgecache plugin bench builtin:zone-affinity",
		Args: term.Args(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			path, err := upToDate(cmd.Context(), std.err, hereOr(args))
			if err != nil {
				return err
			}
			defer files.compiled.close()
			m, fixtures, err := files.read(path)
			if err != nil {
				return err
			}
			defer m.Keep()()
			return benchPlugin(std.out, m, fixtures, duration)
		},
	}
	files.flags(c, true)
	files.remoteFlags(c)
	c.Flags().DurationVar(&duration, "time", duration, "how long each case runs")
	return c
}

// benchPlugin measures all calls that answer, and fails if a case does not pass.
func benchPlugin(w io.Writer, m *guest.Module, tests []plugins.Test, duration time.Duration) error {
	t := newBenchTable(m)
	var failures strings.Builder
	failed := 0
	for _, test := range tests {
		errs := test.Run(m, slog.New(slog.DiscardHandler))
		var err error
		switch f := test.(type) {
		case *filter.Fixture:
			err = benchFilter(t, m, f, duration)
		case *adapter.Fixture:
			err = benchAdapter(t, m, f, duration)
		case handlerFixture:
			err = benchHandler(t, m, f, duration)
		}
		if err != nil {
			errs = append(errs, err)
		}
		if len(errs) > 0 {
			failed++
			printErrors(&failures, "FAILED", test.Place(), errs...)
		}
	}
	if err := t.Print(w); err != nil {
		return err
	}
	fmt.Fprint(w, failures.String())
	if failed > 0 {
		return fmt.Errorf("%d of %d fixtures failed", failed, len(tests))
	}
	_, err := fmt.Fprintf(w, "next: edgecache plugin inspect %s\n", m.Path)
	return err
}

// A benchTable has a row for each case. It shows fuel only if the manifest limits that.
type benchTable struct {
	*term.Table
	columns int
}

func newBenchTable(m *guest.Module) benchTable {
	header := []string{"FIXTURE", "CASE", "INSTANCES", "NS/CALL", "MEMORY", "GROWN"}
	if m.Budget(0) > 0 {
		header = append(header, "FUEL", "BUDGET")
	}
	return benchTable{term.NewTable(header...), len(header)}
}

func (t benchTable) row(cells ...string) { t.Row(cells[:t.columns]...) }

// failing adds a case whose call gives no answer that could be measured.
func (t benchTable) failing(path, name string) {
	t.row(filepath.Base(path), name, "-", "error", "-", "-", "-", "-")
}

func benchFilter(t benchTable, m *guest.Module, f *filter.Fixture, duration time.Duration) error {
	trial, err := filter.NewTrial(m, f.Config, false, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil // Run has judged that
	}
	defer trial.Close()
	n := len(f.Record().Instances)
	for i := range f.Cases {
		c := &f.Cases[i]
		var last filter.Outcome
		call := func() (err error) {
			last, err = trial.Call(f.Record(), c)
			return err
		}
		if call() != nil {
			t.failing(f.Path, c.Name)
			continue
		}
		first := last.Memory
		each, err := repeat(call, duration)
		if err != nil {
			return fmt.Errorf("%s: %w", c.Name, err)
		}
		t.row(filepath.Base(f.Path), c.Name, fmt.Sprint(n), each, term.Bytes(uint64(last.Memory)), grown(first, last.Memory), fmt.Sprint(last.Fuel), fmt.Sprint(m.Budget(n)))
	}
	return nil
}

// A handlerFixture is the test of a handler.
type handlerFixture interface {
	plugins.Test
	Bench(m *guest.Module, measure func(name string, once func() error))
}

// benchHandler measures runs of the guest, as without a kept result.
func benchHandler(t benchTable, m *guest.Module, f handlerFixture, duration time.Duration) (failed error) {
	f.Bench(m, func(name string, once func() error) {
		if once() != nil {
			t.failing(f.Place(), name)
		} else if each, err := repeat(once, duration); err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", name, err))
		} else {
			t.row(filepath.Base(f.Place()), name, "-", each, "-", "-", "-", "-")
		}
	})
	return failed
}

// benchAdapter measures calls without the time of a registry, because a fixture
// provides the answers.
func benchAdapter(t benchTable, m *guest.Module, f *adapter.Fixture, duration time.Duration) error {
	trial, err := adapter.NewTrial(m, f, false, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil // Run has judged that
	}
	defer trial.Close()
	for i := range f.Cases {
		c := &f.Cases[i]
		var last adapter.Outcome
		once := func(call func(*adapter.Case) (adapter.Outcome, error)) (err error) {
			last, err = call(c)
			if errors.Is(err, registry.ErrNotFound) || errors.Is(err, registry.ErrNotModified) {
				return nil
			}
			return err
		}
		if once(trial.Call) != nil {
			t.failing(f.Path, c.Name)
			continue
		}
		first, n := last.Memory, "-"
		if last.Record != nil {
			n = fmt.Sprint(len(last.Record.Instances))
		}
		calls, took := 0, time.Duration(0)
		each, err := repeat(func() error {
			err := once(trial.Repeat)
			calls, took = calls+1, took+last.Took
			return err
		}, duration)
		if err != nil {
			return fmt.Errorf("%s: %w", c.Name, err)
		}
		if len(f.Sockets) > 0 { // the earlier cases were repeated too, and must not count
			each = fmt.Sprint(took.Nanoseconds() / int64(calls))
		}
		t.row(filepath.Base(f.Path), c.Name, n, each, term.Bytes(uint64(last.Memory)), grown(first, last.Memory), fmt.Sprint(last.Fuel), fmt.Sprint(m.Budget(0)))
	}
	return nil
}

// grown returns how much a memory has grown. It may have been replaced by a smaller one.
func grown(first, last uint32) string { return term.Bytes(uint64(max(last, first) - first)) }

// repeat calls f for a time. It returns the average time of a call, in
// nanoseconds.
func repeat(f func() error, d time.Duration) (string, error) {
	// Reading the clock costs as much as a quick call, and a slow call takes a second.
	// So the batches between two readings begin small.
	const largestBatch = 64
	calls, took := 0, time.Duration(0)
	for began := time.Now(); calls == 0 || took < d; took = time.Since(began) {
		for range min(calls+1, largestBatch) {
			if err := f(); err != nil {
				return "", fmt.Errorf("after %s: %w", term.Plural(calls, "call"), err)
			}
			calls++
		}
	}
	return fmt.Sprintf("%.0f", float64(took.Nanoseconds())/float64(calls)), nil
}
