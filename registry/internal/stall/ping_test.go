package stall_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry/internal/stall"
)

func TestAPingOutlastsAStallButNotADeadConnection(t *testing.T) {
	const s, never = time.Second, time.Hour
	for name, row := range map[string]struct {
		oldAnswers, newAnswers, took time.Duration
		probes                       int
		overdue                      bool
		err                          error
	}{
		"a prompt answer":   {oldAnswers: s, took: s},
		"a stall":           {oldAnswers: 8 * s, newAnswers: 8*s - s/2, took: 8 * s, probes: 1, overdue: true},
		"a dead connection": {oldAnswers: never, newAnswers: 2*s + 1, took: 3*s + 1, probes: 1, overdue: true, err: context.DeadlineExceeded},
		"a dead server":     {oldAnswers: never, newAnswers: never, took: 9 * s, probes: 1, overdue: true, err: context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, probes, overdue := time.Now(), 0, false
			err := stall.Ping{
				Timeout: 3 * s,
				Ask:     func(ctx context.Context) error { return retry.Sleep(ctx, row.oldAnswers) },
				Probe: func(ctx context.Context) error {
					probes++
					return retry.Sleep(ctx, row.newAnswers-time.Since(began))
				},
				Overdue: func() { overdue = true },
			}.Run(t.Context())
			if took := time.Since(began); !errors.Is(err, row.err) || took != row.took {
				t.Errorf("%s: %v after %v, want %v after %v", name, err, took, row.err, row.took)
			}
			if probes != row.probes || overdue != row.overdue {
				t.Errorf("%s: %d probes, overdue: %t", name, probes, overdue)
			}
		})
	}
}
