//go:build linux

package scorecard_test

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A phase is one event in the life of nodes that hold many entries.
type phase struct {
	name        string
	play        func(*stock)
	onlyMembers bool
}

var phases = []phase{
	{name: "fill", play: (*stock).fillUp},
	{name: "restart", play: (*stock).restart},
	{name: "join", play: (*stock).grow, onlyMembers: true},
	{name: "death", play: (*stock).die},
	{name: "purge", play: (*stock).purge},
}

// An effort is what a phase has cost.
type effort struct {
	processor, wall time.Duration
	memory          int // the peak of the largest node, in bytes
}

// A stock is the nodes of one shape with their items, on the way through the phases.
type stock struct {
	*cluster
	load   *load
	items  int
	purged int // folders, from the first on
	spent  effort
}

func startStock(t testing.TB, p program, nodes, items int) *stock {
	l := startLoad(t)
	s := &stock{cluster: &cluster{clusterSize: clusterSize{count: nodes}, t: t, program: p, originURL: l.url}, load: l, items: items}
	s.start()
	s.awaitProbes()
	return s
}

func (s *stock) measure(p phase) effort {
	s.spent = effort{}
	for _, m := range s.members {
		s.spent.processor -= m.processorTime()
		must(s.t, os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", m.Pid()), []byte("5"), 0)) // resets the peak of its memory
	}
	began := time.Now()
	p.play(s)
	s.awaitProbes()
	s.spent.wall = time.Since(began)
	for _, m := range s.members {
		s.notePeak(m)
		s.spent.processor += m.processorTime()
	}
	return s.spent
}

var peakMemory = regexp.MustCompile(`VmHWM:\s*(\d+) kB`)

// notePeak also takes a process that is ending, for which Linux tells no memory.
func (s *stock) notePeak(m *member) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", m.Pid()))
	must(s.t, err)
	if found := peakMemory.FindSubmatch(status); found != nil {
		peak, _ := strconv.Atoi(string(found[1])) // it has only digits
		s.spent.memory = max(s.spent.memory, peak*kib)
	}
}

// await has more patience than other tests, because a million entries can take many minutes.
func (s *stock) await(what string, done func() bool) {
	for deadline := time.Now().Add(time.Hour); !done(); <-time.After(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.t.Fatalf("%s: not within an hour", what)
		}
	}
}

func (s *stock) awaitProbes() {
	for _, m := range s.members {
		s.await(m.Name+" has its copies", func() bool {
			if !m.Running() {
				s.t.Fatalf("%s has ended", m.Name)
			}
			return m.passes("copied")
		})
	}
}

// end signals a node, and counts what its process has spent.
func (s *stock) end(m *member, signal os.Signal) {
	s.notePeak(m)
	m.Signal(signal)
	s.await(m.Name+" has ended", func() bool {
		s.notePeak(m)
		return !m.Running()
	})
	s.spent.processor += m.processorTime()
	m.Kill()
}

// awaitMembers waits until each member sees just the running ones. Before that, its probe knows nothing of a change.
func (s *stock) awaitMembers() {
	if s.count == 1 {
		return
	}
	for _, m := range s.members {
		s.await(m.Name+" knows who is alive", func() bool {
			if !m.Running() {
				s.t.Fatalf("%s has ended", m.Name)
			}
			alive, err := m.Metric(`edgecache_gossip_members{state="alive"}`)
			return err == nil && int(alive) == len(s.members)
		})
	}
}

func (s *stock) fillUp() { s.load.fill(s.t, s.items, s.members) }

func (s *stock) restart() {
	s.end(s.members[0], syscall.SIGTERM)
	s.launch(s.members[0])
	s.awaitMembers()
}

func (s *stock) grow() {
	s.launch(s.add())
	s.awaitMembers()
}

func (s *stock) die() {
	s.end(s.members[0], syscall.SIGKILL)
	if s.count == 1 {
		s.launch(s.members[0])
		return
	}
	s.dropFirst()
	s.awaitMembers()
}

func (s *stock) purge() {
	body := asJSON(object{"prefixes": []string{folderOf(s.purged)}, "mode": "hard", "wait": "all", "timeout": "30s"})
	s.await("all nodes confirm the purge", func() bool {
		res, err := newClient(testkit.Patience).Post("http://"+s.members[0].Admin+"/v1/invalidate", jsonType, strings.NewReader(body))
		must(s.t, err)
		defer res.Body.Close()
		if res.StatusCode != http.StatusOK && res.StatusCode != http.StatusAccepted {
			s.t.Fatalf("the purge gets %s", res.Status)
		}
		return res.StatusCode == http.StatusOK
	})
	s.purged++
}

func (s *stock) checkAfter(p phase) {
	if served, calls := s.load.sample(s.t, s.items, s.purged, folders-1, s.members); served < samples || calls > 0 {
		s.t.Errorf("after the %s, %d of %d known URLs are served, with %d calls at the origin", p.name, served, samples, calls)
	}
	if s.purged == 0 {
		return
	}
	if served, _ := s.load.sample(s.t, s.items, 0, s.purged-1, s.members); served > 0 {
		s.t.Errorf("after the %s, %d of %d purged URLs are served", p.name, served, samples)
	}
}
