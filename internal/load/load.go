// Package load sends requests to one server or several at a steady rate, and
// measures the answers.
//
// A test has one list of requests, and each node has one schedule. A request that
// is due takes any free connection. Its latency counts from when it was due, not
// from when it was sent. So if the server stalls, the requests that had to wait
// for that show it too.
//
//   - names.go chooses names, and list.go reads requests from a file, with their hosts
//     from list_host.go. schedule.go says when they are due, and request.go writes them.
//   - caller.go makes the requests of one connection, and answer.go reads the
//     answers. tally.go counts them.
//   - loop_linux.go drives many connections at once, and sockets.go is for TLS and
//     other systems.
//   - probes.go measures how long invalidations take to show on the nodes.
//   - replay.go counts the hits of one pass, and search.go finds the highest rate.
//   - result.go, compare.go, limit.go and the files of the plots say what came out.
package load

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

const (
	// connectLimit is how long connecting may take.
	connectLimit = 5 * time.Second
	// pause is the time between two tries to connect to a server that refuses.
	pause = 10 * time.Millisecond
	// idlePause replaces pause without a rate, where no request waits for the
	// connection. So a dead node takes little of the time that the others need.
	idlePause = 100 * time.Millisecond
)

// A driver makes the requests of some callers.
type driver interface {
	run(ctx context.Context, start time.Time, end time.Duration) error
	close()
}

// callers returns the callers of each thread, with their schedules. Each node
// has connections of its own, so a node that hangs delays no request to another.
func (o *Options) callers(plans []*plan) (threads [][]*caller, counters []*counter) {
	threads = make([][]*caller, o.Threads)
	for range threads {
		counters = append(counters, &counter{now: newPeriod(), nodes: make([]*tally, len(plans))})
	}
	add := func(schedules []*schedule, number, most int) {
		for i := range most {
			node, thread := i%len(schedules), i%o.Threads
			c := &caller{schedule: schedules[node], counter: counters[thread], spare: i >= number}
			if len(schedules) > 1 {
				c.node = c.counter.of(node)
			}
			threads[thread] = append(threads[thread], c)
		}
	}
	schedules, most := make([]*schedule, len(plans)), o.Connections
	for node, p := range plans {
		schedules[node] = o.schedule(p, node, len(plans))
	}
	if schedules[0].paced() {
		most = max(most, o.MaxConnections)
	}
	add(schedules, o.Connections, most)
	if o.Invalidations > 0 {
		n := min(mostInvalidators, 1+int(o.Invalidations/invalidatorRate))
		add([]*schedule{o.invalidations(plans[0])}, n, n)
	}
	return threads, counters
}

// bySchedule returns the callers of each schedule.
func bySchedule(callers []*caller) map[*schedule][]*caller {
	groups := map[*schedule][]*caller{}
	for _, c := range callers {
		groups[c.schedule] = append(groups[c.schedule], c)
	}
	return groups
}

// Run sends requests until the time or the one pass is over, or ctx ends. It
// always returns what has come out so far.
func Run(ctx context.Context, o Options) (*Result, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	plans, err := o.plans()
	if err != nil {
		return nil, err
	}
	threads, counters := o.callers(plans)
	drivers := make([]driver, 0, len(threads))
	defer func() {
		for _, d := range drivers {
			d.close()
		}
	}()
	for _, callers := range threads {
		d, err := openDriver(ctx, callers, &o)
		if err != nil {
			return nil, err
		}
		drivers = append(drivers, d)
	}
	callers := slices.Concat(threads...)
	if err := unreached(callers, len(plans)); err != nil {
		return nil, err
	}
	result, err := o.measure(ctx, callers, drivers, counters)
	if err == nil && o.Once {
		result.Pass = plans[0].replay.result(&o, result)
	}
	return result, err
}

// unreached returns an error if the test makes no sense with the connections that
// could be opened. One of several nodes may be dead, since its figures say so.
func unreached(callers []*caller, nodes int) error {
	invalidates := func(c *caller) bool { return c.schedule.upcoming.kind == Invalidate }
	none := !slices.ContainsFunc(callers, func(c *caller) bool { return !invalidates(c) && !c.spare && c.unreached == nil })
	for _, c := range callers {
		if needed := none || nodes == 1 || invalidates(c); needed && c.unreached != nil {
			if _, untrusted := errors.AsType[*tls.CertificateVerificationError](c.unreached); untrusted {
				return fmt.Errorf("connect to %s: %w; --ca names the authority to trust", c.server().address, c.unreached)
			}
			if _, plain := errors.AsType[tls.RecordHeaderError](c.unreached); plain {
				return fmt.Errorf("connect to %s: it does not speak TLS; begin its address with http://", c.server().address)
			}
			return fmt.Errorf("connect to %s: %w", c.server().address, c.unreached)
		}
	}
	return nil
}

// measure runs the drivers, and collects what they count.
func (o *Options) measure(ctx context.Context, callers []*caller, drivers []driver, counters []*counter) (*Result, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var probes *probes
	if o.Probes > 0 {
		transport := outbound.Transport(outbound.TransportOptions{})
		transport.TLSClientConfig = o.TLS.Clone()
		transport.Proxy = nil // the load takes no proxy either
		probes = openProbes(ctx, o, transport)
		defer probes.close()
	}
	var all, probing sync.WaitGroup
	errs := make([]error, len(drivers))
	start := time.Now()
	for i, d := range drivers {
		all.Go(func() {
			if errs[i] = d.run(ctx, start, o.For); errs[i] != nil {
				cancel() // the others would only measure a part
			}
		})
	}
	var propagation *Propagation
	if probes != nil {
		probing.Go(func() { propagation = probes.run(ctx) })
	}
	done := make(chan struct{})
	go func() {
		all.Wait()
		close(done)
	}()
	r := newRecorder(o, callers, counters, start)
	r.watch(done)
	var behind time.Duration
	for s, its := range bySchedule(callers) {
		s.abandon(its[0], time.Since(start))
		behind = max(behind, s.behind)
		if l, ok := s.source.(*listed); ok {
			errs = append(errs, l.err)
		}
	}
	result := r.finish()
	result.BehindS = behind.Round(time.Millisecond).Seconds()
	for _, c := range callers {
		if c.spare && c.sent > 0 {
			result.Added++
		}
	}
	probing.Wait()
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	result.Propagation = propagation
	return result, nil
}
