//go:build linux

package promises_test

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

var (
	measured = flag.String("measure", "", "measure these drivers, with commas between them")
	changes  = flag.Int("changes", 500, "how many changes -measure makes")
	idleFor  = flag.Duration("idle", time.Minute, "for how long -measure counts the processor time of an idle node")
)

// TestMeasure prints how fast a registry's changes arrive, and what its watch costs
// while nothing changes. It judges neither.
func TestMeasure(t *testing.T) {
	if *measured == "" {
		t.Skip("-measure=DRIVER runs this test")
	}
	l := &lab{program: *program, machine: &machine{}}
	if l.program == "" {
		l.program = t.TempDir() + "/edgecache"
		if err := testkit.BuildNode(l.program); err != nil {
			t.Fatal(err)
		}
	}
	for name := range strings.SplitSeq(*measured, ",") {
		t.Run(name+"/arrival", func(t *testing.T) { l.stage(t, name+"/alike/long/").measureArrival() })
		t.Run(name+"/idle", func(t *testing.T) {
			l.stage(t, name+"/one/long/").measureIdle(l.stage(t, "httpjson/one/short/"))
		})
	}
}

// stage starts and fills the registry of a case. Its nodes reach it without a relay.
func (l *lab) stage(t *testing.T, name string) *run {
	s, err := parse(name)
	if err != nil || s.driver.kind.Closed() {
		t.Fatalf("%s: a driver of records with a watch or a feed expected", name)
	}
	r := l.newRun(t.Context(), t, s, new(bool))
	t.Cleanup(r.client.CloseIdleConnections)
	r.server = s.driver.open(r)
	for _, address := range r.server.addresses {
		r.relays[0] = append(r.relays[0], &relay.Relay{Address: address})
	}
	r.fill()
	return r
}

// An arrival is an event of a node's watch.
type arrival struct {
	node string
	got  stamp
	at   time.Duration
}

// subscribe passes on the events of a client's watch, until the test ends or the
// result is called.
func (n *node) subscribe(arrivals chan<- arrival) (end func()) {
	c, err := client.New(n.clientOptions())
	n.run.must(err)
	ctx, cancel := context.WithCancel(n.ctx)
	go func() {
		defer c.Close()
		for e, err := range c.Watch(ctx, client.WatchQuery{Services: names, Query: client.Query{Kind: n.run.driver.kind}}) {
			if err != nil {
				return
			}
			if e.Kind != client.Upsert {
				continue
			}
			if a, err := n.changed(e.Service); err == nil {
				select {
				case arrivals <- arrival{n.name, a.got, now()}:
				case <-ctx.Done():
				}
			}
		}
	}()
	return cancel
}

// timeChange changes a name. It returns when the write began and was acknowledged, and
// when the last node told its client.
func (r *run) timeChange(name string, arrivals <-chan arrival) (write span, last time.Duration) {
	r.version++
	want, told := stamp{key{name: name}, r.version}, map[string]bool{}
	write.from = now()
	r.must(r.server.put(name, want.address()))
	write.to = now()
	for timeout := time.After(*patience); len(told) < len(r.nodes); {
		select {
		case a := <-arrivals:
			if a.got == want && !told[a.node] {
				told[a.node], last = true, max(last, a.at)
			}
		case <-timeout:
			r.t.Fatalf("%s has reached only %v", want, told)
		}
	}
	for _, n := range r.nodes {
		if a, err := readLookup(n, name); err != nil || a.got != want {
			r.t.Fatalf("%s has told of %s, and then answers %s, %v", n.name, want, a.got, err)
		}
	}
	return write, last
}

// settling is the time that nodes get to share out their watches and finish their start.
const settling = 15 * time.Second

func (r *run) measureArrival() {
	arrivals := make(chan arrival, 1000)
	for range r.shape.nodes {
		r.add()
	}
	for _, n := range r.nodes {
		r.await(recovers, "the cluster is in step", n.inStep)
		defer n.subscribe(arrivals)()
	}
	r.rest(settling)
	var whole, writing []time.Duration
	for i := range *changes {
		write, last := r.timeChange(names[i%len(names)], arrivals)
		whole, writing = append(whole, last-write.from), append(writing, write.to-write.from)
		r.rest(50 * time.Millisecond)
	}
	fmt.Printf("%s: %d changes, from the start of the write until the last of %d nodes has told a client: %s; the write alone: %s\n",
		r.driver.name, *changes, len(r.nodes), percentiles(whole), percentiles(writing))
}

func percentiles(all []time.Duration) string {
	slices.Sort(all)
	at := func(percent int) time.Duration { return all[(len(all)*percent+99)/100-1].Round(10 * time.Microsecond) }
	return fmt.Sprintf("p50 %v, p99 %v, most %v", at(50), at(99), at(100))
}

// measureIdle runs a node with the default of poll, beside one whose registry has no
// watch. No client is connected meanwhile.
func (r *run) measureIdle(bare *run) {
	entry := r.server.entry
	r.server.entry = func(w way) object {
		keys := entry(w)
		delete(keys, "poll")
		return keys
	}
	with, without := r.add(), bare.add()
	follows := func() { // with a TTL of an hour, only a watch brings the change
		r.await(recovers, "the node holds the name", func() error { _, err := readLookup(with, lastName); return err })
		arrivals := make(chan arrival, 1000)
		defer with.subscribe(arrivals)()
		r.timeChange(lastName, arrivals)
	}
	follows()
	r.rest(settling)
	a, b := with.processorTime(), without.processorTime()
	r.rest(*idleFor)
	share := func(d time.Duration) float64 { return 100 * d.Seconds() / idleFor.Seconds() }
	busy, quiet := share(with.processorTime()-a), share(without.processorTime()-b)
	follows()
	fmt.Printf("%s: idle for %v, a node takes %.3f %% of a core, and one without that registry %.3f %%: %+.3f %%\n",
		r.driver.name, *idleFor, busy, quiet, busy-quiet)
}

// processorTime reads the clock that clock_getcpuclockid(3) names. The ticks in /proc
// are too coarse for an idle process.
func (n *node) processorTime() time.Duration {
	var t unix.Timespec
	n.run.must(unix.ClockGettime(int32(^n.process.Pid()<<3|2), &t))
	return time.Duration(t.Nano())
}
