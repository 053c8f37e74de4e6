package e2e_test

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

var clusterRounds = flag.Int("cluster.rounds", 4, "invalidations in a cluster of three; for every second one, a node is killed or paused")

// A confirmation is the answer of POST /v1/invalidate.
type confirmation struct {
	Members                    int
	Confirmed, Fenced, Pending []string
}

// startCluster starts a cluster that asks the ledger.
func startCluster(t *testing.T, l *ledger, n int) []*node {
	t.Helper()
	return startNodes(t, n, l.withoutPorts())
}

// startNodes starts a cluster. rest is the remainder of the nodes' configuration.
func startNodes(t *testing.T, n int, rest string) []*node {
	t.Helper()
	return startMembers(t, newCluster(t, program), n, rest)
}

// newCluster returns a cluster whose members find each other by the addresses of the first two.
func newCluster(t *testing.T, binary string) *testkit.Cluster {
	c := testkit.NewCluster(t, binary)
	c.Seeds = 2
	return c
}

// startMembers starts the nodes of a new cluster, and waits until they are in step.
func startMembers(t *testing.T, c *testkit.Cluster, n int, rest string, args ...string) (all []*node) {
	t.Helper()
	for range n {
		c.Add()
	}
	for _, member := range c.Nodes {
		member.Configure(fmt.Sprintf("http: {listen: %q, drain: 0s, timeout: 30s}\nadmin: {listen: %q}\n", member.Data, member.Admin) + rest)
		all = append(all, launchAdded(t, member, args...))
	}
	for _, n := range all {
		n.serves()
	}
	areInStep(all)
	return all
}

// areInStep waits until each member is synced, and knows all others.
func areInStep(members []*node) {
	for _, n := range members {
		n.t.Helper()
		n.isSynced()
		n.sees(len(members))
	}
}

// sees waits until the node knows this number of living members. A node that is
// synced may not have heard of those who came last.
func (n *node) sees(members int) {
	n.t.Helper()
	testkit.Eventually(n.t, "the node knows all members", func() error {
		if alive := strings.Count(string(n.ask(http.MethodGet, "/v1/members", "").body), `"state":"alive"`); alive != members {
			return fmt.Errorf("it knows %d of %d", alive, members)
		}
		return nil
	})
}

// warm looks each name up until the answer is fresh.
func (n *node) warm(names []string) {
	n.t.Helper()
	for _, name := range names {
		n.awaits(name+" is fresh", "/v1/services/"+name, func(a *answer) bool { return a.status == http.StatusOK && !a.Stale })
	}
}

// isSynced waits until the node reports itself as synced.
func (n *node) isSynced() {
	n.t.Helper()
	testkit.Eventually(n.t, "the node is synced", func() error {
		a, err := try(http.MethodGet, n.admin+"/v1/status", "")
		if err != nil {
			return err
		}
		var s struct{ Synced bool }
		if err := json.Unmarshal(a.body, &s); err != nil || !s.Synced {
			return errors.New("unsynced")
		}
		return nil
	})
}

// invalidateAll invalidates a service, and waits until each member has
// confirmed that or is fenced.
func (n *node) invalidateAll(name string) (confirmation, *answer) {
	n.t.Helper()
	a, err := try(http.MethodPost, n.admin+"/v1/invalidate", text(object{"services": []object{{"name": name}}, "wait": "all", "timeout": "50s"}))
	if err != nil {
		n.t.Fatal(err)
	}
	var c confirmation
	if err := json.Unmarshal(a.body, &c); err != nil {
		n.t.Fatalf("%v: %v", a, err)
	}
	return c, a
}

// mustNotBeOlder fails the test if the node serves an outdated answer as fresh.
// newest is the number of the registry's last answer before the acknowledged
// invalidation.
func (n *node) mustNotBeOlder(name string, newest int) {
	n.t.Helper()
	a, err := try(http.MethodGet, n.data+"/v1/services/"+name, "")
	if err != nil || a.status != http.StatusOK {
		return // the node is down, or has no answer yet
	}
	if number, err := a.number(); err == nil && number <= newest && !a.Stale {
		n.t.Fatalf("%s is fresh with answer %d of the registry, though everything up to %d was invalidated on all: %v", name, number, newest, a)
	}
}

func TestAClusterAcknowledgesWhatHoldsOnEveryNode(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	all := startCluster(t, l, 3)
	names := names(2)
	random := rand.New(rand.NewPCG(1, 2))
	for round := range *clusterRounds {
		for _, n := range all {
			n.warm(names)
		}
		name := names[random.IntN(len(names))]
		victim := all[random.IntN(len(all))]
		at := all[random.IntN(len(all))]
		for at == victim {
			at = all[random.IntN(len(all))]
		}
		undo := func() {}
		switch round % 4 {
		case 1:
			victim.Kill()
			undo = func() {
				for i := range all {
					if all[i] == victim {
						all[i] = victim.again()
					}
				}
			}
		case 3:
			victim.pause()
			undo = func() { victim.Signal(syscall.SIGCONT) }
		}
		newest := l.last()
		c, a := at.invalidateAll(name)
		if a.status != http.StatusOK || c.Members != 3 || len(c.Confirmed) < 2 || len(c.Confirmed)+len(c.Fenced) != 3 {
			t.Fatalf("round %d: %v", round, a)
		}
		undo()
		for range 20 {
			for _, n := range all {
				n.mustNotBeOlder(name, newest)
			}
		}
		for _, n := range all {
			n.isSynced()
		}
	}
}

func TestOfTwoNodesTheSurvivorServesAndSaysSo(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	all := startCluster(t, l, 2)
	survivor := all[0]
	name := names(1)[0]
	survivor.warm([]string{name})
	testkit.Until(t, "the entry has an owner", func() bool {
		return strings.Contains(string(survivor.ask(http.MethodGet, "/v1/entries/search", "").body), `"owner":"edge-`)
	})
	all[1].Kill()
	survivor.awaits("it says that it is unsynced", "/v1/services/"+name, func(a *answer) bool {
		return a.status == http.StatusOK && a.Stale && a.detail("unsynced")
	})
	if a := survivor.get("/readyz"); a.status != http.StatusOK || !strings.Contains(string(a.body), "unsynced") || !strings.Contains(string(a.body), "edge-2") {
		t.Errorf("readyz: %v", a)
	}
	if _, out, _ := command(t, "status", "--address", survivor.admin); !strings.Contains(strings.Join(strings.Fields(out), " "), "Clients get answers that are all marked as stale.") {
		t.Errorf("status does not say what clients get:\n%s", out)
	}
	if code, _, errs := command(t, "forget", "edge-2", "--address", survivor.admin); code != 0 {
		t.Fatalf("forget: %d %s", code, errs)
	}
	survivor.isSynced()
	code, out, _ := command(t, "members", "--address", survivor.admin)
	if code != 0 || !strings.Contains(out, "edge-2") || !strings.Contains(out, "left") {
		t.Errorf("members: %d\n%s", code, out)
	}
	testkit.Eventually(t, "it is fresh again", func() error {
		if a := survivor.get("/v1/services/" + name); a.Stale || a.detail("unsynced") {
			return fmt.Errorf("%v", a)
		}
		return nil
	})
}

func TestANodeThatIsToldToForgetItselfLeaves(t *testing.T) {
	t.Parallel()
	all := startCluster(t, newLedger(t), 3)
	leaver := all[2]
	if code, _, errs := command(t, "forget", "edge-3", "--address", leaver.admin); code != 0 {
		t.Fatalf("forget: %d %s", code, errs)
	}
	leaver.Wait()
	if text := leaver.Output(); !strings.Contains(text, "left the cluster") {
		t.Errorf("it ended otherwise:\n%s", text)
	}
	c, a := all[0].invalidateAll(names(1)[0])
	if c.Members != 2 || len(c.Confirmed) != 2 {
		t.Errorf("%v: %+v, want two members, both confirmed", a, c)
	}
}
