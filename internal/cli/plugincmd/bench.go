package plugincmd

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/internal/cli/term"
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
		Short: "Measure the calls of a plugin's fixtures: time, fuel, memory",
		Long:  "Measure the calls of a plugin's fixtures: time, fuel, memory. " + defaultModule + orBuiltin,
		Example: "  edgecache plugin bench mine --time 1s\n" +
			"  edgecache plugin bench builtin:zone-affinity",
		Args: term.Args(cobra.MaximumNArgs(1)),
		RunE: func(_ *cobra.Command, args []string) error {
			m, fixtures, err := files.read(hereOr(args))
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

// benchPlugin measures the calls of all cases that do not fail.
func benchPlugin(w io.Writer, m *guest.Module, tests []plugins.Test, duration time.Duration) error {
	t := term.NewTable("FIXTURE", "CASE", "INSTANCES", "NS/CALL", "FUEL", "BUDGET", "GROWN")
	for _, test := range tests {
		var err error
		switch f := test.(type) {
		case *filter.Fixture:
			err = benchFilter(t, m, f, duration)
		case *adapter.Fixture:
			err = benchAdapter(t, m, f, duration)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", test.Place(), err)
		}
	}
	if err := t.Print(w); err != nil {
		return err
	}
	_, err := fmt.Fprintf(w, "next: edgecache plugin inspect %s\n", m.Path)
	return err
}

func benchFilter(t *term.Table, m *guest.Module, f *filter.Fixture, duration time.Duration) error {
	trial, err := filter.NewTrial(m, f.Config, false, slog.New(slog.DiscardHandler))
	if err != nil {
		return unless(f.Init != "", err)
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
			continue
		}
		first := last.Memory
		each, err := repeat(call, duration)
		if err != nil {
			return fmt.Errorf("%s: %w", c.Name, err)
		}
		t.Row(filepath.Base(f.Path), c.Name, fmt.Sprint(n), each, fmt.Sprint(last.Fuel), fmt.Sprint(m.Budget(n)), term.Bytes(uint64(last.Memory-first)))
	}
	return nil
}

// benchAdapter measures calls without the time of a registry, because a fixture
// provides the answers.
func benchAdapter(t *term.Table, m *guest.Module, f *adapter.Fixture, duration time.Duration) error {
	trial, err := adapter.NewTrial(m, f, false, slog.New(slog.DiscardHandler))
	if err != nil {
		return unless(f.Init != "", err)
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
		t.Row(filepath.Base(f.Path), c.Name, n, each, fmt.Sprint(last.Fuel), fmt.Sprint(m.Budget(0)), term.Bytes(uint64(max(last.Memory, first)-first)))
	}
	return nil
}

// unless returns err, or nil if an error was expected.
func unless(wanted bool, err error) error {
	if wanted {
		return nil
	}
	return err
}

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
