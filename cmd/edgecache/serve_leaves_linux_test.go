package main

import (
	"flag"
	"fmt"
	"log/slog"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/fleet/lease"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/testkit"
)

var idleLeaves = flag.Int("idle-leaves", 0, "measure what this many idle leaves cost their parent")

// TestWhatIdleLeavesCostTheirParent measures a parent's process. The leaves are in this
// one: each has a real connection and a lease, and asks for no name.
func TestWhatIdleLeavesCostTheirParent(t *testing.T) {
	count := *idleLeaves
	if count == 0 {
		t.Skip("a measurement: give -idle-leaves=2000")
	}
	config, ports := withPorts(t, portsFile+"gossip: {peer_listen: \"127.0.0.1:PEER\"}\n"+oneFile)
	p := startProcess(t, "--config", config)
	const window = 20 * time.Second
	memoryAlone, shareAlone := idleCost(t, p.Pid(), window/4)
	for i := range count {
		openIdleLeaf(t, fmt.Sprint("leaf-", i), "127.0.0.1:"+ports["PEER"])
	}
	allSynced := func() error {
		_, body := p.request("GET", p.base+"/v1/status")
		if !strings.Contains(body, fmt.Sprintf(`"leaves":{"connected":%d,"synced":%[1]d,`, count)) {
			return fmt.Errorf("the status is %s", body)
		}
		return nil
	}
	testkit.Eventually(t, "all leaves", allSynced)
	memory, share := idleCost(t, p.Pid(), window)
	if err := allSynced(); err != nil {
		t.Error(err)
	}
	began := time.Now()
	_, page := p.request("GET", p.base+"/v1/fleet")
	t.Logf("%d leaves: %d KB resident each, %.1f %% of a core (%.1f %% without them); a view of %d bytes in %v",
		count, (memory-memoryAlone)/count/1000, 100*share, 100*shareAlone, len(page), time.Since(began).Round(time.Millisecond))
}

func openIdleLeaf(t *testing.T, name, parent string) {
	c, err := cache.New(cache.Defaults())
	if err == nil {
		err = c.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	follower := lease.NewLeaf(lease.LeafOptions{Name: name})
	follower.Open(c)
	l, err := link.NewLeaf(link.LeafSetup{
		Self: link.Self{Name: name}, Options: link.ParentOptions{Address: []string{parent}}, Handler: link.Split{Lease: follower},
		Synced: follower.Synced, Report: func() link.Report { return link.Report{Synced: follower.Synced()} }, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	l.Open()
	t.Cleanup(func() {
		l.Close()
		follower.Close()
		c.Close()
	})
}

var residentLine = regexp.MustCompile(`VmRSS:\s+(\d+) kB`)

// idleCost returns the share of a core that a process uses in a window, and its
// resident bytes after that.
func idleCost(t *testing.T, pid int, window time.Duration) (resident int, share float64) {
	read := func(name string) string {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	used := func() time.Duration {
		_, stat, _ := strings.Cut(read("stat"), ") ")
		user, _ := strconv.Atoi(strings.Fields(stat)[11])
		system, _ := strconv.Atoi(strings.Fields(stat)[12])
		return time.Duration(user+system) * 10 * time.Millisecond
	}
	before := used()
	<-time.After(window)
	kib, _ := strconv.Atoi(residentLine.FindStringSubmatch(read("status"))[1])
	return kib << 10, float64(used()-before) / float64(window)
}
