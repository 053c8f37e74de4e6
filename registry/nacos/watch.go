package nacos

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// steady is how long a connection must have held, so that a watch continues on
// the next one by itself. Otherwise the watch ends, and the caller begins it
// again with backoff.
const steady = 5 * time.Second

const pollJitter = 0.125

// errAgain means that the services can be followed in another way, or on another
// connection.
var errAgain = errors.New("the watch was interrupted")

// Watch follows names, at least one. Over gRPC, the server pushes each change.
// Over HTTP, the names are polled. An error of one name does not end the watch.
func (s *Source) Watch(ctx context.Context, _ registry.Revision, names []string, emit func(registry.Event)) error {
	if len(names) == 0 {
		return s.client.upstream(ctx, errors.New("watch without names: Nacos has no subscription for all services"))
	}
	w := &watcher{s: s, names: map[service]string{}, tracker: watch.New(names, emit), idle: map[service]state{}}
	for _, name := range names {
		if srv, ok := s.options.service(name); ok {
			w.names[srv] = name
		}
	}
	for {
		began := time.Now()
		err := s.choose(ctx, w.follow, w.poll)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case !errors.Is(err, errAgain):
			return err
		case errors.Is(err, outbound.ErrMoved):
			continue
		case time.Since(began) < steady, errors.Is(err, errSilent): // the next server may be silent too, and the caller must not wait for that
			return s.client.upstream(ctx, err)
		}
	}
}

// A watcher follows services for one caller of Watch.
type watcher struct {
	s       *Source
	names   map[service]string
	tracker *watch.Tracker
	idle    map[service]state // services without instances, which may be deleted without a push
	asked   time.Time         // when the idle services were last looked for
}

// follow subscribes the services, and reports what the server pushes until the
// connection ends.
func (w *watcher) follow(ctx context.Context) error {
	cn, err := w.s.client.connection(ctx)
	if err != nil {
		return err
	}
	f, listings := newFollower(), rate.NewLimiter(rate.Every(listEvery), listBurst)
	var subscribed []service
	defer func() {
		for _, srv := range subscribed {
			w.s.unsubscribe(cn, srv, f)
		}
	}()
	err = watch.Poll(ctx, func() error {
		for srv := range w.names {
			subscribed = append(subscribed, srv)
			if err := w.s.subscribe(ctx, cn, srv, f); err != nil {
				return err
			}
		}
		return w.show(ctx, w.s.board.take(f), true)
	})
	if err != nil {
		return w.lost(cn, err)
	}
	for {
		checked := cn.checked.wait()
		if cn.stalled.Load() {
			w.tracker.Fail(&registry.UpstreamError{Registry: w.s.options.Name, Timeout: true, Err: errSilent})
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-cn.lost:
			return w.lost(cn, nil)
		case <-f.news:
			err = w.show(ctx, w.s.board.take(f), false)
			if err == nil && len(w.idle) > 0 { // each push without instances costs a list of all names
				err = listings.Wait(ctx)
			}
		case <-checked:
			if !cn.stalled.Load() {
				err = watch.Poll(ctx, func() error { return w.lookForIdle(ctx) })
			}
		}
		if err != nil {
			return w.lost(cn, err)
		}
	}
}

// lost returns errAgain with the reason if the connection was lost, and err if
// it was not.
func (w *watcher) lost(cn *conn, err error) error {
	if why := cn.why(); why != nil {
		return fmt.Errorf("%w: %w", errAgain, why)
	}
	return err
}

// poll asks for the services at regular times, until the servers speak gRPC.
func (w *watcher) poll(ctx context.Context) error {
	for whole := true; ; whole = false {
		if err := watch.Poll(ctx, func() error { return w.askAll(ctx, whole) }); err != nil {
			return err
		}
		if err := w.s.rest(ctx, nil); err != nil {
			return err
		}
		if w.s.leaveHTTP(ctx); !w.s.overHTTP() {
			return errAgain
		}
	}
}

// askAll asks for each service over HTTP, and reports the answers.
func (w *watcher) askAll(ctx context.Context, whole bool) error {
	states := make(map[service]state, len(w.names))
	for srv := range w.names {
		st, err := w.s.askHTTP(ctx, srv)
		if err != nil {
			return err
		}
		states[srv] = st
	}
	return w.show(ctx, states, whole)
}

// rest waits until the next poll, or until wake is closed. Polls that began
// together drift apart.
func (s *Source) rest(ctx context.Context, wake <-chan struct{}) error {
	timer := time.NewTimer(retry.Jitter(s.options.Poll, pollJitter))
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-s.client.ctx.Done():
		return s.client.upstream(ctx, errClosed)
	case <-timer.C:
	case <-wake:
	}
	return nil
}

// show reports states to the caller. If they are all services of the watch, it
// reports also those that have not changed.
func (w *watcher) show(ctx context.Context, states map[service]state, whole bool) error {
	if whole {
		w.tracker.Reset()
	}
	for srv, st := range states {
		if err := w.showOne(ctx, srv, st); err != nil {
			return err
		}
	}
	w.tracker.End(ctx)
	return nil
}

// showOne reports one state, unless nothing has changed since the last report.
// A deletion never counts as deliberate: Nacos also removes an instance when it
// misses heartbeats or loses the connection, and then the empty service.
func (w *watcher) showOne(ctx context.Context, srv service, st state) error {
	name := w.names[srv]
	rec, err := w.s.record(ctx, st, name, time.Now())
	if up, ok := errors.AsType[*registry.UpstreamError](err); ok && up.NameOnly {
		w.tracker.Unreadable(name, err)
		return nil
	}
	if err != nil {
		return err
	}
	delete(w.idle, srv)
	if rec == nil || len(rec.Instances) == 0 {
		w.idle[srv] = st
	}
	if rec == nil {
		w.tracker.Delete(name, false)
	} else {
		w.tracker.Put(name, rec)
	}
	return nil
}

// lookForIdle gives a sign of life. From time to time it looks whether services
// without instances still exist, because their end is not pushed.
func (w *watcher) lookForIdle(ctx context.Context) error {
	states := map[service]state{}
	if time.Since(w.asked) >= w.s.options.Poll {
		w.asked = time.Now()
		maps.Copy(states, w.idle)
	}
	return w.show(ctx, states, false)
}
