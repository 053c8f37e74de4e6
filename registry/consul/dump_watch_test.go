package consul_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul/consultest"
)

const dumpPath = "/v1/internal/ui/nodes"

// onDump gives requests for the dump to one fault, and all others to another.
func onDump(dump, others consultest.Fault) consultest.Fault {
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.URL.Path == dumpPath {
			dump(w, r, next)
		} else {
			others(w, r, next)
		}
	}
}

func withoutDump(others consultest.Fault) consultest.Fault {
	return onDump(consultest.Status(http.StatusForbidden, "Endpoint is blocked by agent configuration"), others)
}

// reads counts the requests about each service.
type reads struct {
	mu       sync.Mutex // protects the fields below
	of       map[string]int
	blocking int
}

func (c *reads) fault(w http.ResponseWriter, r *http.Request, next http.Handler) {
	if name, ok := strings.CutPrefix(r.URL.Path, "/v1/health/service/"); ok {
		c.mu.Lock()
		if c.of[name]++; r.URL.Query().Has("index") {
			c.blocking++
		}
		c.mu.Unlock()
	}
	next.ServeHTTP(w, r)
}

// take returns the counts, and begins again.
func (c *reads) take() (of map[string]int, blocking int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	of, blocking, c.of, c.blocking = c.of, c.blocking, map[string]int{}, 0
	return of, blocking
}

func serviceNames(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("s%d", i))
	}
	return names
}

// changes waits until a watch that is synced has reported n changes, and returns them.
func (r *recorder) changes(n int) (changes []registry.Event) {
	r.t.Helper()
	r.await(fmt.Sprint(n, " changes"), func(all []registry.Event) bool {
		synced := slices.IndexFunc(all, func(e registry.Event) bool { return e.Kind == registry.EventSynced })
		changes = slices.DeleteFunc(all[synced+1:], func(e registry.Event) bool { return e.Kind == registry.EventAlive })
		return synced >= 0 && len(changes) >= n
	})
	return changes
}

func TestAChangeAmongManyServicesCostsOneRead(t *testing.T) {
	t.Parallel()
	s, names := startServer(t), serviceNames(200)
	var all []consultest.Instance
	for _, name := range names {
		all = append(all, consultest.Instance{Name: name, Node: "node-" + name, Port: 80})
	}
	all[0].Check = &consultest.Check{Status: consultest.Passing}
	s.Put(all...)
	var counted reads
	counted.take()
	s.SetFault(counted.fault)
	src := open(t, to(s))
	r := watch(t, src, registry.Revision{}, append(names, "New")...)
	defer r.close()
	r.changes(0)
	counted.take()
	for i, row := range []struct {
		name   string
		change func()
	}{
		{"s0", func() { s.SetHealth("s0", consultest.Critical) }},
		{"s1", func() { s.Put(consultest.Instance{Name: "s1", Node: "node-s1", Port: 81}) }},
		{"s2", func() { s.Put(consultest.Instance{Name: "s2", Node: "node-s2", Port: 80, Tags: []string{"v2"}}) }},
		{"s3", func() { s.Put(consultest.Instance{Name: "s3", Node: "node-s4", Port: 80}) }},
		{"s5", func() { s.SetNode("node-s5", consultest.Critical) }},
		{"New", func() { s.Put(consultest.Instance{Name: "nEW", Port: 80}) }},
	} {
		row.change()
		if e := r.changes(i + 1)[i]; e.Kind != registry.EventUpsert || e.Name != row.name {
			t.Fatalf("a change of %s is reported as %+v", row.name, e)
		}
		if of, blocking := counted.take(); len(of) != 1 || of[row.name] != 1 || blocking > 0 {
			t.Errorf("a change of %s costs %d blocking queries, and reads of %d services", row.name, blocking, len(of))
		}
	}
	if err := src.Crowded(); err != nil {
		t.Error(err)
	}
}

// crowd starts a watch of more services than may have a blocking query.
func crowd(t *testing.T, wait time.Duration, fault func(*consultest.Server) consultest.Fault) (*consultest.Server, *recorder) {
	s, names := startServer(t), serviceNames(4)
	for _, name := range names {
		s.Put(consultest.Instance{Name: name, Port: 80, Tags: []string{"t"}})
	}
	s.SetFault(fault(s))
	o := to(s)
	o.Blocking, o.Wait, o.Tags = 2, wait, []string{"t"}
	r := watch(t, open(t, o), registry.Revision{}, names...)
	t.Cleanup(r.close)
	r.changes(0)
	return s, r
}

func TestChangesArriveWhateverBecomesOfTheDump(t *testing.T) {
	t.Parallel()
	pass := consultest.Delay(0)
	for name, fault := range map[string]func(*consultest.Server) consultest.Fault{
		"refused":                func(*consultest.Server) consultest.Fault { return withoutDump(pass) },
		"garbage":                func(*consultest.Server) consultest.Fault { return onDump(consultest.Garbage("<html>"), pass) },
		"in another form":        func(*consultest.Server) consultest.Fault { return onDump(consultest.Garbage(`[{"Name":"a"}]`), pass) },
		"ahead of other answers": func(s *consultest.Server) consultest.Fault { return onDump(pass, s.Lagging()) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, r := crowd(t, 0, fault)
			s.Put(consultest.Instance{Name: "s3", Port: 81, Tags: []string{"t"}})
			if e := r.changes(1)[0]; e.Kind != registry.EventUpsert || e.Record.Instances[0].Main().Port != 81 {
				t.Errorf("got %+v", e)
			}
		})
	}
}

func TestTheDumpShowsTheEndOfAServiceThatHasNoInstanceWithTheTags(t *testing.T) {
	t.Parallel()
	s, r := crowd(t, 0, func(*consultest.Server) consultest.Fault { return nil })
	s.Put(consultest.Instance{Name: "s3", Port: 80})
	if e := r.changes(1)[0]; e.Kind != registry.EventUpsert || len(e.Record.Instances) > 0 {
		t.Errorf("got %+v", e)
	}
	s.RemoveService("s3")
	if e := r.changes(2)[1]; e.Kind != registry.EventDelete || !e.Deliberate {
		t.Errorf("got %+v", e)
	}
}

func TestWatchesThatShareTheDumpGiveSignsOfLifeAndEndWithConsul(t *testing.T) {
	t.Parallel()
	s, r := crowd(t, 400*time.Millisecond, func(*consultest.Server) consultest.Fault { return nil })
	r.await("a sign of life of each", func(all []registry.Event) bool {
		return !slices.ContainsFunc(serviceNames(4), func(name string) bool {
			return !slices.ContainsFunc(all, func(e registry.Event) bool { return e.Kind == registry.EventAlive && e.Name == name })
		})
	})
	s.Stop()
	fails(t, r.failure(), "")
}

func TestWatchesThatShareTheDumpGoOnAfterARestore(t *testing.T) {
	t.Parallel()
	s, r := crowd(t, 0, func(*consultest.Server) consultest.Fault { return nil })
	testkit.Until(t, "the query for the dump", func() bool { return s.Waiting() > 0 })
	s.Reset()
	listed := len(r.changes(5))
	s.Put(consultest.Instance{Name: "s3", Port: 81, Tags: []string{"t"}})
	if e := r.changes(listed + 1)[listed]; e.Name != "s3" {
		t.Errorf("got %+v", e)
	}
}

func TestTheDumpTakesATenthOfConsulsTime(t *testing.T) {
	t.Parallel()
	const cost = 50 * time.Millisecond
	var dumps atomic.Int64
	began := time.Now()
	crowd(t, 0, func(*consultest.Server) consultest.Fault {
		return onDump(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			dumps.Add(1)
			r.URL.RawQuery = ""
			consultest.Delay(cost)(w, r, next)
		}, consultest.Delay(0))
	})
	testkit.Until(t, "three dumps", func() bool { return dumps.Load() >= 3 })
	if got, most := dumps.Load(), 1+int64(time.Since(began)/(10*cost)); got > most {
		t.Errorf("%d dumps, at most %d expected", got, most)
	}
}

func TestFollowersLeaveTheDumpOnceEachHasAPlace(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	o := to(s)
	o.Blocking = 2
	src := open(t, o)
	others := watch(t, src, registry.Revision{}, serviceNames(4)...)
	others.changes(0)
	var counted reads
	counted.take()
	s.SetFault(counted.fault)
	r := watch(t, src, registry.Revision{}, "used")
	defer r.close()
	r.changes(0)
	others.close()
	s.Put(consultest.Instance{Name: "unused", Port: 80})
	testkit.Until(t, "a query of its own", func() bool { _, blocking := counted.take(); return blocking > 0 })
}

func TestLookupsOfManyServicesCostOneRequestEach(t *testing.T) {
	t.Parallel()
	s, names := startServer(t), serviceNames(100)
	src := open(t, to(s))
	for _, name := range names {
		s.Put(consultest.Instance{Name: name, Port: 80})
		if _, err := src.Lookup(t.Context(), name, nil); err != nil {
			t.Fatal(err)
		}
	}
	if s.Calls() != int64(len(names)) {
		t.Errorf("%d requests", s.Calls())
	}
}
