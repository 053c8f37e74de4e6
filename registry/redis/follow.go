package redis

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/internal/stall"
)

const (
	pulse    = time.Second     // the time between two signs of life
	pingTime = 3 * time.Second // after which the feed says that changes may be late
)

// Follow implements [registry.Feed]. It has each master report the keys that
// change, over a connection of its own. Nobody knows what changed before that,
// so the first batch says that everything may have.
func (s *Source) Follow(ctx context.Context, apply func(registry.Batch) (remember bool, err error)) error {
	for {
		if err := s.follow(ctx, apply); !errors.Is(err, outbound.ErrMoved) {
			return err
		}
	}
}

// follow is [Source.Follow] for one client.
func (s *Source) follow(ctx context.Context, apply func(registry.Batch) (remember bool, err error)) error {
	client, err := s.link.get(ctx)
	if err != nil {
		s.reportFailure(err)
		return explain(err)
	}
	defer client.calls.End()
	ctx, end := context.WithCancelCause(ctx)
	f := &follower{source: s, client: client, in: newInbox(), checked: make(chan struct{}, 1), end: end}
	defer f.close()
	if err := f.open(ctx); err != nil {
		err = causeOf(ctx, err)
		s.reportFailure(err)
		return explain(s.check(client, err))
	}
	if s.options.Connected != nil {
		s.options.Connected()
	}
	f.running.Go(func() { f.every(ctx, pulse, f.beat) })
	f.running.Go(func() { f.every(ctx, lookEvery(client), f.sameMasters) })
	for b := (registry.Batch{Lost: true, First: true, Trouble: f.missing}); ; {
		if _, err := apply(b); err != nil {
			return err
		}
		if b, err = f.next(ctx); err == nil {
			continue
		}
		err = causeOf(ctx, err)
		s.reportFailure(err)
		if len(b.Changes) > 0 { // the server's last reports may be of deletions
			_, _ = apply(registry.Batch{Changes: b.Changes, Trouble: err})
		}
		return explain(err)
	}
}

// causeOf returns why a command has failed. A connection that ends cancels the commands under way.
func causeOf(ctx context.Context, err error) error {
	if errors.Is(err, context.Canceled) && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

func (s *Source) reportFailure(err error) {
	if s.options.PingFailed != nil && !errors.Is(err, context.Canceled) && !errors.Is(err, outbound.ErrMoved) {
		s.options.PingFailed()
	}
}

// A follower is one call of follow.
type follower struct {
	source    *Source
	client    *sharedClient
	masters   []string // their addresses
	missing   error    // why the changes of a further server are not heard; nil: all are
	listeners []*listener
	in        *inbox
	checked   chan struct{} // holds a value after stalled was written
	stalled   atomic.Bool   // a server owes the answer to a ping
	end       func(error)   // ends the call
	running   sync.WaitGroup
}

func (f *follower) open(ctx context.Context) error {
	masters, missing := mastersOf(ctx, f.client, f.source.options.Timeout)
	if len(masters) == 0 {
		return missing
	}
	if missing != nil { // until it is back, and is found by a check
		f.source.options.Logger.Warn("redis: changes of one server are not heard", "registry", f.source.options.Name, "error", missing)
		f.missing = fmt.Errorf("changes of one server are not heard: %w", missing)
	}
	f.masters = slices.Sorted(maps.Keys(masters))
	for _, at := range f.masters {
		l, err := f.source.listen(ctx, masters[at], at, f.in, f.end)
		if err != nil {
			return err
		}
		f.listeners = append(f.listeners, l)
	}
	return f.ping(ctx)
}

// next waits for changes or a sign of life. With an error, it returns the changes that are left.
func (f *follower) next(ctx context.Context) (b registry.Batch, err error) {
	select {
	case <-ctx.Done():
		err = context.Cause(ctx)
	case <-f.checked:
	case <-f.in.wake:
	}
	trouble := f.missing
	if f.stalled.Load() { // before the inbox, so that the batch that ends a stall has all its changes
		trouble = stall.ErrOverdue
	}
	// At the end of a connection, the client says that everything is lost. Only a
	// server that still answers has meant that.
	if b = f.in.take(); b.Lost && err == nil {
		err = f.ping(ctx)
		b.Hard = err == nil && f.source.options.Kind == registry.KindValue
	}
	f.harden(ctx, b.Changes)
	b.Trouble = trouble
	return b, err
}

// harden marks the changes after which the old content must not be served. That holds for each
// change of a value. The old instances of a service are of use in an outage, unless its key is
// gone, which the server does not report.
func (f *follower) harden(ctx context.Context, changes []registry.Change) {
	if f.source.options.Kind == registry.KindValue {
		for i := range changes {
			changes[i].Hard = true
		}
		return
	}
	ctx, cancel := context.WithTimeout(ctx, pingTime)
	defer cancel()
	for part := range slices.Chunk(changes, mostPipelined) {
		commands := make([]rueidis.Completed, len(part))
		for i, c := range part {
			key, _ := registry.KeyOfName(c.Selector.Key.Name)
			commands[i] = f.client.B().Type().Key(key).Build()
		}
		for i, answer := range f.client.DoMulti(ctx, commands...) {
			kind, _ := answer.ToString() // without an answer, nobody knows
			part[i].Hard = kind == kindNone
		}
	}
}

func (f *follower) close() {
	f.end(nil)
	f.running.Wait()
	for _, l := range f.listeners {
		l.close()
	}
}

// every runs a check from time to time, and ends the follower if it fails. It does
// not hold up the changes.
func (f *follower) every(ctx context.Context, interval time.Duration, check func(context.Context) error) {
	for retry.Sleep(ctx, interval) == nil {
		if err := check(ctx); err != nil {
			f.end(err)
			return
		}
	}
}

// lookEvery returns how often to look for other masters. In a cluster that takes a
// command for each server. Otherwise the client knows already.
func lookEvery(c rueidis.Client) time.Duration {
	if c.Mode() == rueidis.ClientModeCluster {
		return lookAround
	}
	return pulse
}

// sameAddresses returns an error once the name of a server has moved.
func (f *follower) sameAddresses(ctx context.Context) error {
	if f.source.link.followNames(ctx) > f.client.moves {
		return outbound.ErrMoved
	}
	return nil
}

// sameMasters leaves a master that does not answer to the pings.
func (f *follower) sameMasters(ctx context.Context) error {
	if err := f.sameAddresses(ctx); err != nil { // a move also replaces the client, and is no failure
		return err
	}
	masters, missing := mastersOf(ctx, f.client, f.source.options.Timeout)
	demoted := missing == nil && len(masters) < len(f.masters)
	for _, at := range f.masters {
		delete(masters, at)
	}
	if promoted := len(masters) > 0; promoted || demoted || !f.source.link.uses(f.client) {
		return errors.New("other servers have become masters")
	}
	return nil
}

// beat gives a sign of life if all servers answer. It waits for one that stands still,
// because a new connection invalidates every key.
func (f *follower) beat(ctx context.Context) error {
	if err := f.sameAddresses(ctx); err != nil {
		return err
	}
	busy := false
	for _, l := range f.listeners {
		err := stall.Ping{
			Timeout: pingTime,
			Ask:     func(ctx context.Context) error { return f.pingOne(ctx, l) },
			Probe:   func(ctx context.Context) error { return f.source.probe(ctx, l.at) },
			Overdue: func() { f.setStalled(true) },
		}.Run(ctx)
		if begins(err, "BUSY") { // with a long script
			busy = true
		} else if err != nil {
			return fmt.Errorf("%s: %w", l.at, err)
		}
	}
	f.setStalled(busy)
	return nil
}

func (f *follower) setStalled(stalled bool) {
	f.stalled.Store(stalled)
	select {
	case f.checked <- struct{}{}:
	default: // a batch is due already
	}
}

// ping returns an error unless each server answers at once.
func (f *follower) ping(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, pingTime)
	defer cancel()
	for _, l := range f.listeners {
		if err := f.pingOne(ctx, l); err != nil {
			return fmt.Errorf("%s: %w", l.at, err)
		}
	}
	return nil
}

// pingOne returns an error unless a server answers, and still learns of changes.
func (f *follower) pingOne(ctx context.Context, l *listener) error {
	b, asked := l.conn.B(), time.Now()
	results := l.conn.DoMulti(ctx, b.Ping().Build(), b.Info().Section("replication").Build())
	err := results[0].Error()
	if err == nil || begins(err, "MISCONF") { // a server that cannot save refuses only writes and PING
		info, _ := results[1].ToString() // the user may lack the right to it
		said := parseServer(info)
		said.asked = asked
		f.source.histories.note(said)
		f.source.checkRole(f.client, said)
		err = said.detached()
	}
	return f.source.check(f.client, err)
}
