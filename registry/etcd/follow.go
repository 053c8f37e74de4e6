package etcd

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

const (
	// lateness is how much later than Options.Alive a confirmation may come before
	// the watch ends. It outlasts the election of a leader.
	lateness = 4 * time.Second
	// readTime leaves time for a second read, which may go to another member.
	readTime = lateness / 2
	// stallTime is how much longer the stream is kept if no member answers. A new one would
	// need the whole list again.
	stallTime = 6 * time.Second
	// mostReadings bounds the readings that wait for the stream.
	mostReadings = 8
)

var (
	errSilent = errors.New("etcd does not answer")
	errBehind = errors.New("the member of etcd that has the watch hangs, or lags behind the others")
)

// A reading is the revision that a majority of etcd had after a certain time.
type reading struct {
	asked    time.Time
	revision int64
	err      error
}

// A follower keeps a replica in step with a stream. The stream alone proves
// nothing, because its member may be cut off or lag behind. The replica is
// confirmed when the stream has reached the revision of a linearizable read.
type follower struct {
	s         *Source
	r         *replica
	moves     uint64 // of the members' names, before the replica was listed
	changed   func([]*mvccpb.Event)
	confirmed func(asked time.Time)
	doubted   func(error)

	reached  int64     // the stream has delivered all changes up to this revision
	waiting  []reading // those beyond reached, oldest first
	deadline time.Time // of the next confirmation
	doubt    error     // why none has come
	stalled  bool      // the deadline has been put off by stallTime
}

// run works until the stream ends, or nothing has confirmed it for too long.
func (f *follower) run(ctx context.Context) error {
	ctx, end := context.WithCancelCause(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer end(nil)
	answers, readings := make(chan *etcdserverpb.WatchResponse), make(chan reading)
	// Etcd reports no progress to a watch that begins at a revision that it has
	// not reached. So the watch begins with the last change that the list has.
	running.Go(func() { end(f.s.client.stream(ctx, f.s.layout.prefix, f.r.revision, answers)) })
	running.Go(func() { end(f.poll(ctx, readings)) })
	f.reached = f.r.revision
	f.extend()
	overdue := time.NewTimer(0)
	defer overdue.Stop()
	for {
		overdue.Reset(time.Until(f.deadline))
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-overdue.C:
			allSilent := len(f.waiting) == 0 && timedOut(f.doubt)
			if allSilent && !f.stalled {
				f.stalled, f.deadline = true, time.Now().Add(stallTime)
				f.doubted(f.doubt)
				continue
			}
			f.s.client.forget(f.s.client.current()) // gRPC would go on using a silent member
			return f.doubt
		case answer := <-answers:
			f.apply(answer)
		case read := <-readings:
			f.note(read)
		}
		f.confirm()
	}
}

func timedOut(err error) bool {
	up, ok := errors.AsType[*registry.UpstreamError](err)
	return ok && up.Timeout
}

func (f *follower) extend() {
	f.stalled, f.deadline = false, time.Now().Add(f.s.options.Alive+lateness)
	f.doubt = &registry.UpstreamError{Registry: f.s.options.Name, Timeout: true, Err: errSilent}
}

// poll reads the revision every Options.Alive. It returns errAgain if etcd has
// begun another history than that of the replica, and [outbound.ErrMoved] if the stream may be with a former member.
func (f *follower) poll(ctx context.Context, readings chan<- reading) error {
	for asked, limit := time.Now(), readTime; ; {
		if err := retry.Sleep(ctx, f.s.options.Alive-time.Since(asked)); err != nil {
			return err
		}
		if f.s.client.followNames(ctx) > f.moves {
			return outbound.ErrMoved
		}
		asked = time.Now()
		sent := f.s.order.now()
		call, cancel := context.WithTimeout(ctx, limit)
		answer, err := f.s.client.get(call, &etcdserverpb.RangeRequest{Key: []byte(f.s.layout.prefix + "\x00"), CountOnly: true})
		cancel()
		limit = min(max(readTime, 2*time.Since(asked)), stallTime) // all members may be slow
		read := reading{asked, answer.GetHeader().GetRevision(), err}
		if err == nil && f.s.order.place(sent, read.revision) != f.r.epoch {
			return errAgain
		}
		select {
		case readings <- read:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// apply takes changes, or a report of progress.
func (f *follower) apply(answer *etcdserverpb.WatchResponse) {
	if len(answer.Events) == 0 {
		f.s.hasProgress.Store(true)
		f.reached = max(f.reached, answer.Header.GetRevision())
		return
	}
	events := slices.DeleteFunc(answer.Events, func(e *mvccpb.Event) bool { return e.Kv.ModRevision <= f.r.revision })
	if len(events) == 0 {
		return
	}
	f.reached = max(f.reached, events[len(events)-1].Kv.ModRevision)
	began := time.Now()
	f.changed(events)
	f.deadline = f.deadline.Add(time.Since(began)) // a slow receiver is not etcd's fault
}

func (f *follower) note(read reading) {
	if read.err != nil {
		f.doubt = read.err
		return
	}
	f.waiting = append(f.waiting[max(0, len(f.waiting)+1-mostReadings):], read)
	if !f.s.hasProgress.Load() && !f.stalled { // only a confirmation or a new list ends a reported doubt
		f.extend() // a gRPC proxy passes on changes, but no reports of progress
	}
	f.doubt = f.s.failure(errBehind)
}

// confirm reports the newest reading that the stream has reached.
func (f *follower) confirm() {
	var asked time.Time
	for len(f.waiting) > 0 && f.waiting[0].revision <= f.reached {
		asked, f.waiting = f.waiting[0].asked, f.waiting[1:]
	}
	if !asked.IsZero() {
		f.confirmed(asked)
		f.extend()
	}
}
