//go:build linux

package scorecard_test

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// A cluster is the members of a mirror and their origin, while a scene runs.
type cluster struct {
	clusterSize
	*readers
	t         testing.TB
	program   program
	origin    *pageOrigin
	server    *httptest.Server
	originURL string
	network   *testkit.Cluster // nil before the start
	members   []*member
	ballast   []page // some of the newest
	figures   map[*figure]int

	// A scene may set these before the start.
	sections object   // of the configuration
	rules    []object // of the mirror
	zones    []string // of the members, in their order
	leaving  bool     // leave_on_terminate
	metered  bool     // the members reach each other through relays
}

type member struct {
	*testkit.Node
	t            testing.TB
	zone, mirror string
	link         *relay.Relay // nil unless the cluster is metered
}

func newCluster(t testing.TB, p program, size clusterSize) *cluster {
	o := &pageOrigin{}
	server := testkit.NewServer(t, o)
	return &cluster{clusterSize: size, readers: newReaders(t, o), t: t, program: p, origin: o, server: server, originURL: server.URL, figures: map[*figure]int{}}
}

func (c *cluster) start() {
	c.network = testkit.NewCluster(c.t, c.program.path)
	c.network.Standalone, c.network.Gossip = c.count == 1, object{"expect": c.count, "leave_on_terminate": c.leaving}
	for range c.count {
		c.add()
	}
	c.launchAll(c.members...)
}

func (c *cluster) launchAll(members ...*member) {
	withProcessor(func() {
		for _, m := range members {
			c.launch(m)
		}
		for _, m := range members {
			m.awaitSynced()
		}
	})
}

// add returns a new member that has not been started.
func (c *cluster) add() *member {
	m := &member{Node: c.network.Add(), t: c.t, mirror: testkit.Address(c.t)}
	m.Name = fmt.Sprint("edge-", len(c.members)) // the readers hash it, so the figures depend on it
	if c.zones != nil {
		m.zone = c.zones[len(c.members)]
	}
	if c.metered {
		m.link = relay.Front(c.t, testkit.Address(c.t), m.Node)
	}
	c.members = append(c.members, m)
	return m
}

// dropFirst goes on without the first member.
func (c *cluster) dropFirst() { c.members, c.network.Nodes = c.members[1:], c.network.Nodes[1:] }

func (c *cluster) launch(m *member) {
	mirror := object{"name": "mirror", "type": "http", "address": c.originURL, "listen": m.mirror}
	if c.rules != nil {
		mirror["rules"] = c.rules
	}
	config := object{"log": object{"level": "warn"}, "registries": []object{mirror}}
	if m.zone != "" {
		config["node"] = object{"zone": m.zone}
	}
	maps.Copy(config, c.sections)
	m.Save(config)
	m.Start()
}

func (c *cluster) join() *member {
	m := c.add()
	c.launch(m)
	m.awaitSynced()
	return m
}

// replace kills a member unless it has ended, and starts it with an empty disk.
func (c *cluster) replace(m *member) {
	m.Kill()
	must(c.t, os.RemoveAll(filepath.Join(m.Dir, "data")))
	c.launch(m)
	m.awaitSynced()
}

// count returns a metric that the member must have.
func (m *member) count(series string) int {
	value, err := m.Metric(series)
	must(m.t, err)
	return int(value)
}

// processorTime returns what the member's process has used. One that has ended tells it until Kill.
func (m *member) processorTime() time.Duration {
	const tick = 10 * time.Millisecond
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", m.Pid()))
	must(m.t, err)
	_, afterName, _ := strings.Cut(string(text), ") ")
	var user, system time.Duration
	_, err = fmt.Sscan(strings.Join(strings.Fields(afterName)[11:13], " "), &user, &system)
	must(m.t, err)
	return (user + system) * tick
}

// passes reports whether /readyz answers 200 with this condition.
func (m *member) passes(condition string) bool {
	res, err := newClient(testkit.Patience).Get("http://" + m.Data + "/readyz?" + condition + "=true")
	if err != nil {
		return false
	}
	defer res.Body.Close()
	return res.StatusCode == http.StatusOK
}

func (m *member) awaitProbe(condition string) {
	m.Await(m.Name+" is "+condition, func() error {
		if m.passes(condition) {
			return nil
		}
		<-time.After(100 * time.Millisecond) // each probe costs both sides some time
		return fmt.Errorf("/readyz?%s=true does not answer 200", condition)
	})
}

func (m *member) awaitSynced() { m.awaitProbe("synced") }

// copiedBytes returns what a member has received as a replica, and whether its program replicates.
func (m *member) copiedBytes() (bytes int, replicates bool) {
	value, err := m.Metric("edgecache_cluster_home_copy_bytes_total")
	return int(value), err == nil
}

// A program without replication has no probe for them, and gets these pauses instead.
const (
	pauseAfterReads       = 3 * time.Second
	pauseAfterReplacement = 12 * time.Second
)

func awaitCopies(pause time.Duration, members ...*member) {
	if _, replicates := members[0].copiedBytes(); !replicates {
		<-time.After(pause)
		return
	}
	for _, m := range members {
		m.awaitProbe("copied")
	}
}

func (c *cluster) settle() { awaitCopies(pauseAfterReads, c.members...) }

// carried returns the bytes between the members of a metered cluster so far.
func (c *cluster) carried() (bytes int) {
	for _, m := range c.members {
		bytes += int(m.link.Carried())
	}
	return bytes
}

func (c *cluster) copied() (bytes int) {
	for _, m := range c.members {
		n, _ := m.copiedBytes()
		bytes += n
	}
	return bytes
}
