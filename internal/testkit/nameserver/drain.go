package nameserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
	"github.com/edgecache/edgecache/registry"
)

// A Read makes one call, and returns [OldInstance] or [NewInstance] for the server that has answered.
type Read func(context.Context) (string, error)

// ReadService looks up a service as for [Move.CheckSource].
func ReadService(source registry.Source, service string) Read {
	return func(ctx context.Context) (string, error) {
		rec, err := source.Lookup(ctx, service, nil)
		if err != nil || len(rec.Instances) == 0 {
			return "", err
		}
		return rec.Instances[0].Main().Address, nil
	}
}

func (read Read) expect(ctx context.Context, want string) error {
	if got, err := read(ctx); got != want {
		return errors.Join(fmt.Errorf("got %q, want %s", got, want), err)
	}
	return nil
}

// Drain moves the name while the old server's answer to a call is held back. It returns an error unless that
// answer arrives, and fails the test unless later calls go to the new server and the old connections end.
// The client must not have connected yet.
func (m *Move) Drain(t testing.TB, read Read) error {
	t.Helper()
	var gate sync.RWMutex
	var held atomic.Bool
	m.Old.Tap(func(client, server io.Writer) (io.Writer, io.Writer) {
		return relay.WriterFunc(func(p []byte) (int, error) {
			if !gate.TryRLock() {
				held.Store(true)
				gate.RLock()
			}
			defer gate.RUnlock()
			return client.Write(p)
		}), server
	})
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	var reading sync.WaitGroup
	defer reading.Wait()
	defer cancel()
	testkit.Eventually(t, "the old server answers", func() error { return read.expect(ctx, OldInstance) })

	gate.Lock()
	release := sync.OnceFunc(gate.Unlock)
	defer release()
	underWay := make(chan error, 1)
	reading.Go(func() { underWay <- read.expect(ctx, OldInstance) })
	testkit.Until(t, "an answer is held back", held.Load)

	m.Now()
	var moved atomic.Bool
	testkit.Until(t, "the new server answers", func() bool {
		reading.Go(func() { // a call that still goes to the old server waits too
			if read.expect(ctx, NewInstance) == nil {
				moved.Store(true)
			}
		})
		time.Sleep(50 * time.Millisecond)
		return moved.Load()
	})
	for range 10 {
		if err := read.expect(ctx, NewInstance); err != nil {
			t.Fatalf("a call after the move: %v", err)
		}
	}

	release()
	if err := <-underWay; err != nil {
		return fmt.Errorf("the call under way: %w", err)
	}
	testkit.Until(t, "the old connections end", func() bool { return m.Old.Connections() == 0 })
	return nil
}
