//go:build linux

package fleet_test

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/load"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

var (
	enabled = flag.Bool("fleet", false, "run the test, which needs root and takes a minute")
	leaves  = flag.Int("leaves", 50, "how many leaves")
	delay   = flag.Duration("delay", 100*time.Millisecond, "of each packet between a branch and the members, in each direction")
	lasts   = flag.Duration("load", 20*time.Second, "how long the load lasts, once without leaves and once with them")
	rate    = flag.Float64("rate", 1000, "lookups a second, of all nodes together")
	program = flag.String("program", "", "test this edgecache, and build none")
)

const (
	inside = "EDGECACHE_TEST_FLEET_INSIDE" // is set in the test's own namespace

	ttl   = 5 * time.Second // so that each name is renewed several times
	names = 50
	// chance is by how much the registry's calls differ between two equal runs at most,
	// because each TTL is shortened by a random share.
	chance = 0.05
)

func TestAFleetOfRealProcesses(t *testing.T) {
	if !*enabled {
		t.Skip("`make fleet` runs this test")
	}
	if *leaves < 6 || *leaves > registry.MostFleetRows {
		t.Fatalf("%d leaves: 6 to %d expected", *leaves, registry.MostFleetRows)
	}
	if os.Getenv(inside) == "" {
		startInside(t, "nft", "sysctl")
		return
	}
	core := newCore(t)
	var alone int64
	if !t.Run("without leaves", func(t *testing.T) {
		f := newPlainFleet(t, core)
		f.load(f.members, *lasts, nil)
		alone = f.calls.Load()
	}) {
		return
	}
	f := newPlainFleet(t, core)
	f.grow(core, *leaves)
	r := f.load(slices.Concat(f.leaves, f.members), *lasts, nil)
	calls := f.calls.Load()
	f.print(r)
	fmt.Printf("calls of the registry for %d lookups: %d with leaves, %d without\n", r.All.Count, calls, alone)
	if float64(calls) > float64(alone)*(1+chance) {
		t.Errorf("leaves cost the registry %d more calls", calls-alone)
	}
	f.killLeaves()
}

// newPlainFleet has a registry without a list and without a watch.
func newPlainFleet(t *testing.T, core *place) *fleet {
	f := newFleet(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"name":%q,"instances":[{"address":"127.0.0.1","port":8080}]}`, r.URL.Path[1:])
	}))
	f.startMembers(core, func(*node) object {
		return object{"cache": object{"ttl": ttl.String()}, "registries": []object{{"name": "r", "type": "httpjson", "address": f.registry, "path": "/{name}"}}}
	})
	testkit.Eventually(t, "the members are in step", f.inStep)
	return f
}

// startInside runs this test again in a new network namespace.
func startInside(t *testing.T, tools ...string) {
	for _, tool := range append(tools, "ip", "nsenter", "unshare") {
		if _, err := exec.LookPath(tool); err != nil || os.Geteuid() != 0 {
			t.Fatalf("this test needs root, and programs of the packages iproute2, nftables, procps and util-linux: user %d, %v", os.Geteuid(), err)
		}
	}
	path, err := filepath.Abs(*program)
	if *program == "" {
		path = filepath.Join(t.TempDir(), "edgecache")
		err = testkit.BuildNode(path)
	}
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(os.Args[0], append(os.Args[1:], "-program", path)...)
	cmd.Env = []string{inside + "=1", "PATH=" + os.Getenv("PATH"), "HOME=" + os.Getenv("HOME"), "TMPDIR=" + os.TempDir(), "EDGECACHE_TEST_SERVERS=all"}
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
}

// load sends lookups to the nodes, and invalidations and probes to the first member.
// The lookups are the same whichever nodes get them, because each connection has its
// own names and schedule, and the connections are a multiple of the number of nodes.
func (f *fleet) load(nodes []*node, lasts time.Duration, eachSecond func(load.Period)) *load.Result {
	o := load.Options{
		Admin: "http://" + f.members[0].Admin, Token: clientToken, Seed: 1, Rate: *rate, Invalidations: 1, Probes: 10,
		Connections: 3 * (3 + *leaves), For: lasts, Progress: eachSecond,
	}
	for i := range names {
		o.Names = append(o.Names, fmt.Sprint("service-", i))
	}
	for _, n := range nodes {
		o.Nodes = append(o.Nodes, "http://"+n.Data)
	}
	r, err := load.Run(f.t.Context(), o)
	if err != nil {
		f.t.Fatal(err)
	}
	if p := r.Propagation; r.All.Failed > 0 || r.Unanswered > 0 || len(p.Failures) > 0 || p.All.Missed > 0 {
		f.t.Errorf("lookups: %v failed, %d unanswered; probes: %v failed, %d missed", r.All.Failures, r.Unanswered, p.Failures, p.All.Missed)
	}
	for detail, n := range r.All.StaleBy {
		if strings.Contains(detail, "unsynced") {
			f.t.Errorf("%d answers were %s", n, detail)
		}
	}
	return r
}

// print shows how long the probes took to each leaf, beyond the delay of its link.
func (f *fleet) print(r *load.Result) {
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "LEAF\tCONNECTED\tDELAY\tP50 BEYOND IT\tP99 BEYOND IT\tMISSED")
	var p50s, p99s []float64
	for i, n := range f.leaves {
		shown, link := r.Propagation.Nodes[i], n.place.delay.Seconds()*1e3
		p50s, p99s = append(p50s, shown.Latency.P50-link), append(p99s, shown.Latency.P99-link)
		fmt.Fprintf(table, "%s\t%s\t%v\t%.1f ms\t%.1f ms\t%d\n", n.Name, n.group, n.place.delay, p50s[i], p99s[i], shown.Missed)
	}
	if err := table.Flush(); err != nil {
		f.t.Error(err)
	}
	fmt.Printf("%d invalidations reached the slowest of %d leaves within its link's delay and %.1f ms at p50, %.1f ms at p99\n",
		r.Propagation.Probes, len(f.leaves), slices.Max(p50s), slices.Max(p99s))
	fmt.Printf("stale answers: %d %v\n", r.All.Stale, r.All.StaleBy)
}

// killLeaves kills all leaves while the members are under load.
func (f *fleet) killLeaves() {
	r := f.load(f.members, *lasts/2, func(load.Period) {
		for _, n := range f.leaves {
			n.Kill()
		}
		if err := f.inStep(); err != nil {
			f.t.Errorf("after the leaves were killed: %v", err)
		}
	})
	var c client.Confirmation
	if err := f.members[1].manage("/v1/invalidate", `{"all":true,"wait":"all"}`, &c); err != nil || c.Members != 3 || len(c.Confirmed) != 3 {
		f.t.Errorf("an invalidation after the leaves were killed: %+v, %v", c, err)
	}
	testkit.Eventually(f.t, "the members forget the leaves", func() error {
		view, err := f.view()
		if err == nil && view.Totals.Leaves > 0 {
			err = fmt.Errorf("%+v", view.Totals)
		}
		return err
	})
	fmt.Printf("while all leaves were killed, the members failed %d of %d lookups and called %d stale; wait=all then took %.1f ms\n",
		r.All.Failed, r.All.Count, r.All.Stale, c.ElapsedMS)
}
