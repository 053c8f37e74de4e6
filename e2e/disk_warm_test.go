package e2e_test

import (
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"
)

// restartSlack is by how much a restart may make an entry older than it is.
const restartSlack = 2 * time.Second

// fromDisk looks the name up while no registry can be asked, and checks that
// the node serves what it has stored. The answer must be stale and say that it
// comes from disk. Its age counts from the start of the fetch, which only the node
// knows, but no fetch began before the ledger did.
func (q question) fromDisk(n *node) *answer {
	n.t.Helper()
	a, _, err := q.put(n)
	switch {
	case err != nil:
		n.t.Fatalf("%s: %v", q.name, err)
	case a.status != http.StatusOK || !a.Stale || !a.detail("disk"):
		n.t.Fatalf("%s: %v, want it from disk", q.name, a)
	default:
		if most := time.Since(q.l.began) + restartSlack; a.AgeMS > most.Milliseconds() {
			n.t.Errorf("%s: age %d ms, and it was fetched less than %s ago", q.name, a.AgeMS, most)
		}
	}
	if n.t.Failed() {
		n.t.FailNow() // the other names would fail for the same reason
	}
	return a
}

func TestWarmAfterTheProcessEnded(t *testing.T) {
	t.Parallel()
	for how, end := range map[string]func(n *node){
		"by SIGKILL": (*node).Kill,
		"by SIGTERM": (*node).stop,
		"by SIGKILL while it stands still": func(n *node) {
			n.pause()
			n.Kill()
		},
	} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			l := newLedger(t)
			n := start(t, l.ledgers())
			all := names(50)
			n.fills(all)
			l.down()
			end(n)

			n = n.again()
			ready := n.awaits("ready without any registry", "/readyz", func(a *answer) bool { return a.status == 200 })
			for _, name := range all {
				question{l, name, -1, -1}.fromDisk(n)
			}
			for _, name := range all { // the entries are in memory now
				question{l, name, l.last(), -1}.fromDisk(n)
			}
			if a := n.get("/v1/services/l-never"); a.status != 502 && a.status != 504 {
				t.Errorf("a name that nobody asked for before: %v", a)
			}
			if ready.Ready != true || !n.Running() {
				t.Errorf("readyz: %v", ready)
			}

			before := l.last()
			l.up()
			for _, name := range all {
				a := n.awaits("fresh again", "/v1/services/"+name, func(a *answer) bool { return a.status == 200 && !a.Stale })
				if number, err := a.number(); err != nil || number <= before || a.detail("disk") {
					t.Errorf("%s: fresh without having been asked for: %v", name, a)
				}
			}
		})
	}
}

func TestWarmBeforeARegistryThatHangs(t *testing.T) {
	t.Parallel()
	u := newUpstream(t)
	u.set("web", "web-1")
	// Nothing times out while the test runs, so a node that waited for the registry
	// would not answer.
	n := start(t, loopback+`registries: [{name: catalog, type: httpjson, address: "`+u.URL+`", path: "/s/{name}", timeout: 10m}]
`, "--set", "http.timeout=10m")
	n.awaits("web is served", "/v1/services/web", func(a *answer) bool { return a.ids() == "web-1" })
	n.awaitWritten(1)
	n.Kill()
	release := u.holdAfter(0)
	n = n.again()
	a := n.get("/v1/services/web")
	if a.status != 200 || !a.Stale || !a.detail("disk") || a.ids() != "web-1" {
		t.Errorf("while the registry is being asked: %v", a)
	}
	release()
	n.awaits("fresh again", "/v1/services/web", func(a *answer) bool { return a.ids() == "web-1" && !a.Stale })
}

func TestWarmBeforeARealConsul(t *testing.T) {
	t.Parallel()
	const services = 20
	c := startConsul(t)
	for i := range services {
		c.register(fmt.Sprintf("web-%d", i), fmt.Sprintf("id-%d", i), 80+i)
	}
	n := start(t, loopback+quick+`registries: [{name: consul, type: consul, address: ["`+c.URL()+`"], timeout: 1s, retries: 0}]
`)
	began := time.Now()
	for i := range services {
		n.awaits("it is served", fmt.Sprintf("/v1/services/web-%d", i), func(a *answer) bool { return a.ids() == fmt.Sprintf("id-%d", i) && !a.Stale })
	}
	n.awaitWritten(services)
	n.Kill()
	c.Kill()
	gone := time.Now()
	n = n.again()
	for i := range services {
		a := n.get(fmt.Sprintf("/v1/services/web-%d", i))
		if a.status != 200 || !a.Stale || !a.detail("disk") || a.ids() != fmt.Sprintf("id-%d", i) {
			t.Fatalf("web-%d without Consul: %v", i, a)
		}
	}
	least := time.Since(gone).Milliseconds() - agePrecision
	a := n.get("/v1/services/web-0")
	if most := (time.Since(began) + restartSlack).Milliseconds(); a.AgeMS < least || a.AgeMS > most {
		t.Errorf("age %d ms, want %d to %d", a.AgeMS, least, most)
	}
	c.Start()
	for i := range services {
		c.register(fmt.Sprintf("web-%d", i), fmt.Sprintf("new-%d", i), 80+i)
	}
	for i := range services {
		n.awaits("fresh again", fmt.Sprintf("/v1/services/web-%d", i), func(a *answer) bool {
			return a.ids() == fmt.Sprintf("new-%d", i) && !a.Stale && !a.detail("disk")
		})
	}
}

func TestAPauseAfterARestartCountsAsAge(t *testing.T) {
	t.Parallel()
	const pause = time.Second
	l := newLedger(t)
	n := start(t, l.ledgers())
	n.fills([]string{"l0-0", "l0-1"})
	l.down()
	n.Kill()
	n = n.again()
	before := question{l, "l0-0", -1, -1}.fromDisk(n)
	n.pause()
	<-time.After(pause)
	n.Signal(syscall.SIGCONT)
	after := question{l, "l0-0", -1, -1}.fromDisk(n)
	if after.AgeMS < before.AgeMS+pause.Milliseconds() {
		t.Errorf("age %d ms before and %d ms after a pause of %s", before.AgeMS, after.AgeMS, pause)
	}
	question{l, "l0-1", -1, -1}.fromDisk(n) // this entry is read from disk only now
}

func TestOneDataDirectoryIsForOneProcess(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	n := start(t, l.ledgers())
	n.fills(names(2))
	for _, state := range []string{"running", "standing still"} {
		if state == "standing still" {
			n.pause()
		}
		second := launch(t, n.Program, n.config)
		code := second.Wait()
		if said := second.Output(); code != 1 || !strings.Contains(said, "data") || strings.Count(strings.TrimSpace(said), "\n") > 2 {
			t.Errorf("beside a %s process a second one ended with %d and said\n%s", state, code, said)
		}
	}
	n.Signal(syscall.SIGCONT)
	if a := n.get("/v1/services/l0-0"); a.status != 200 || a.Stale {
		t.Errorf("the first process: %v", a)
	}
	n.invalidates(object{"services": []object{{"name": "l0-0"}}})
	n.awaitStored("the first process has its store", func(d *diskState) bool { return d.State == "ok" && d.Error == "" })
	n.Kill()
	n.again()
}
