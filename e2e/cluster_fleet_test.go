package e2e_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A versions is a registry in which each service has a version, which is 0 at
// first.
type versions struct {
	address string
	down    atomic.Bool // whether it breaks off all requests

	mu  sync.Mutex // protects now
	now map[string]int
}

func newVersions(t *testing.T, host string) *versions {
	t.Helper()
	l, err := net.Listen("tcp", host+":0")
	if err != nil {
		t.Fatal(err)
	}
	v := &versions{address: l.Addr().String(), now: map[string]int{}}
	server := &http.Server{Handler: v}
	go func() { _ = server.Serve(l) }() // ends with Close
	t.Cleanup(func() { _ = server.Close() })
	return v
}

// next gives a service its next version and returns it.
func (v *versions) next(service string) int {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.now[service]++
	return v.now[service]
}

func (v *versions) of(service string) int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.now[service]
}

// ServeHTTP answers with the version at the time of the request. It delays some
// answers, which may therefore be outdated when they arrive.
func (v *versions) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if v.down.Load() {
		panic(http.ErrAbortHandler)
	}
	service := r.URL.Path[1:]
	version := v.of(service)
	if rand.IntN(8) == 0 {
		<-time.After(rand.N(30 * time.Millisecond))
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(object{"name": service, "instances": []object{ // the client may have gone
		{"id": "one", "address": "10.2.0.1", "port": 80, "metadata": object{"version": strconv.Itoa(version)}}}})
}

// A fleet is a cluster whose nodes keep their addresses when their processes
// are restarted.
type fleet struct {
	t        *testing.T
	drain    time.Duration
	network  network
	sites    []site
	versions *versions
	nodes    []*node   // the latest process of each node
	ran      [][]*node // all processes of each node, in their order
	client   *http.Client
}

// An outfit says with what the nodes of a fleet run.
type outfit struct {
	nodes  int
	binary string
	drain  time.Duration
	dirs   map[int]string // data directories of some nodes; the others use the default
	// registries returns the registries and feeds of a node. nil: versions
	registries func(f *fleet, node int) string
}

// newFleet starts a cluster and waits until all nodes are synced.
func newFleet(t *testing.T, o outfit) *fleet {
	t.Helper()
	f := &fleet{t: t, drain: o.drain, network: newNetwork(t, o.nodes), client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}}}
	t.Cleanup(f.client.CloseIdleConnections)
	f.sites = f.network.sites()
	c := testkit.NewCluster(t, o.binary)
	c.Gossip = object{"insecure": true}
	for _, s := range f.sites {
		n := c.AddAt(s.data, s.admin, s.peer, "")
		n.Program, n.Advertised = s.wrap(t, o.binary), s.advertise
	}
	t.Cleanup(f.tellTroubles) // before the directories with the logs are removed
	if o.registries == nil {
		f.versions = newVersions(t, f.network.outside())
		o.registries = func(*fleet, int) string {
			return fmt.Sprintf(`registries: [{name: versions, type: httpjson, address: "http://%s", path: "/{name}", rate: 0, retries: 0, timeout: 30s}]`, f.versions.address)
		}
	}
	for i, n := range c.Nodes {
		host, _, _ := net.SplitHostPort(n.Admin)
		n.Configure(fmt.Sprintf(`node: {name: %s, data_dir: %q}
http: {listen: %q, drain: %s, timeout: 30s}
admin: {listen: %q, hosts: [%q], insecure: true}
cache: {ttl: 10m, refresh_ahead: 0%%, recheck: {min: 100ms, max: 500ms}}
%s
`, n.Name, cmp.Or(o.dirs[i], "data"), n.Data, o.drain, n.Admin, host, o.registries(f, i)))
		f.nodes, f.ran = append(f.nodes, nil), append(f.ran, nil)
		f.launched(i, launchAdded(t, n))
	}
	for _, n := range f.nodes {
		n.serves()
	}
	testkit.Eventually(t, "all nodes are synced", f.synced)
	return f
}

// tellTroubles logs the warnings and errors of all nodes if the test has
// failed.
func (f *fleet) tellTroubles() {
	if !f.t.Failed() {
		return
	}
	for i, processes := range f.ran {
		for life, n := range processes {
			for line := range strings.Lines(n.Output()) {
				if !strings.Contains(line, "level=INFO") {
					f.t.Logf("edge-%d, life %d: %s", i+1, life+1, line)
				}
			}
		}
	}
}

// synced returns an error if a node is not synced, or does not answer.
func (f *fleet) synced() error {
	for i, s := range f.sites {
		a, err := f.send(deadline, http.MethodGet, s.admin+"/v1/status", nil)
		if err != nil {
			return err
		}
		var status struct{ Synced bool }
		if err := json.Unmarshal(a.body, &status); err != nil || !status.Synced {
			return fmt.Errorf("edge-%d is not: %v", i+1, a)
		}
	}
	return nil
}

// kill ends a node with SIGKILL. The exit code then does not tell of a data
// race, so kill looks for one in the log.
func (f *fleet) kill(i int) {
	f.t.Helper()
	f.nodes[i].Kill()
	if text := f.nodes[i].Output(); strings.Contains(text, "DATA RACE") {
		f.t.Errorf("edge-%d: %s", i+1, text)
	}
}

// restart starts a node that has ended, with the data that it left on disk.
func (f *fleet) restart(i int) {
	f.t.Helper()
	old := f.nodes[i]
	f.launched(i, launch(f.t, old.Program, old.config, old.args...))
	f.nodes[i].serves()
}

func (f *fleet) launched(i int, n *node) {
	f.nodes[i], f.ran[i] = n, append(f.ran[i], n)
	f.network.started(i, n.Pid())
}

// pause stops a node's process without ending it, until goOn is called.
func (f *fleet) pause(i int) { f.nodes[i].pause() }
func (f *fleet) goOn(i int)  { f.nodes[i].Signal(syscall.SIGCONT) }

// send sends a request to a node. If body is not nil, it is sent as JSON. The
// URL is without its scheme.
func (f *fleet) send(limit time.Duration, method, url string, body object) (*answer, error) {
	ctx, cancel := context.WithTimeout(f.t.Context(), limit)
	defer cancel()
	var content io.Reader
	if body != nil {
		content = strings.NewReader(text(body))
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://"+url, content)
	if err != nil {
		return nil, err
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	res, err := f.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	a := &answer{status: res.StatusCode, header: res.Header}
	if a.body, err = io.ReadAll(res.Body); err != nil {
		return nil, err
	}
	if bytes.HasPrefix(a.body, []byte("{")) {
		err = json.Unmarshal(a.body, a)
	}
	return a, err
}

const patience = time.Second // timeout of a request to a node that may be gone

// lookup returns the version with which a node answers. fresh is false if the
// answer is stale, or the node says that it is unsynced.
func (f *fleet) lookup(i int, service string, limit time.Duration) (version int, fresh bool, err error) {
	a, err := f.send(limit, http.MethodGet, f.sites[i].data+"/v1/services/"+service, nil)
	if err != nil {
		return 0, false, err
	}
	if a.status != http.StatusOK || len(a.Instances) != 1 {
		return 0, false, errors.New(a.String())
	}
	version, err = strconv.Atoi(a.Instances[0].Metadata["version"])
	return version, !a.Stale && !a.detail("unsynced"), err
}

// invalidate invalidates a service at a node. The error says why the
// invalidation was not acknowledged.
func (f *fleet) invalidate(i int, service, mode, wait string, limit time.Duration) (c confirmation, err error) {
	a, err := f.send(limit+patience, http.MethodPost, f.sites[i].admin+"/v1/invalidate",
		object{"services": []object{{"name": service}}, "mode": mode, "wait": wait, "timeout": limit.String()})
	if err != nil {
		return c, err
	}
	if err := json.Unmarshal(a.body, &c); err != nil || a.status != http.StatusOK {
		return c, errors.New(a.String())
	}
	return c, nil
}

// settled returns nil if each node sees all others alive and synced, and no
// node lacks any records. Otherwise the error says what is missing.
func (f *fleet) settled() error {
	for i, s := range f.sites {
		a, err := f.send(deadline, http.MethodGet, s.admin+"/v1/members", nil)
		if err != nil {
			return err
		}
		var seen struct {
			Members []struct {
				Name, State string
				Synced      bool
				Lag         int
			}
		}
		if err := json.Unmarshal(a.body, &seen); err != nil {
			return err
		}
		var alive []string
		for _, m := range seen.Members {
			if m.State == "left" {
				continue // an earlier identity of a node
			}
			if m.State != "alive" || !m.Synced || m.Lag > 0 {
				return fmt.Errorf("edge-%d sees %s %s, synced %v, %d behind", i+1, m.Name, m.State, m.Synced, m.Lag)
			}
			alive = append(alive, m.Name)
		}
		if slices.Sort(alive); len(slices.Compact(alive)) != len(f.sites) {
			return fmt.Errorf("edge-%d sees %q", i+1, alive)
		}
	}
	return nil
}

// sameInTheEnd checks a cluster after all faults are over. All nodes must
// confirm an invalidation of each of these services, and then answer with its
// newest version.
func (f *fleet) sameInTheEnd(services []string) {
	f.t.Helper()
	testkit.Eventually(f.t, "all nodes have the same", f.settled)
	for _, service := range services {
		var version int
		testkit.Eventually(f.t, service+" is invalidated, with all nodes well", func() error {
			version = f.versions.next(service)
			c, err := f.invalidate(0, service, "verify", "all", deadline)
			if err != nil { // perhaps because a disk is slow; the answer then asks the client to repeat the request
				return err
			}
			if len(c.Confirmed) != len(f.sites) || len(c.Fenced)+len(c.Pending) > 0 {
				f.t.Errorf("%s, with all nodes well: %+v", service, c)
			}
			return nil
		})
		for i := range f.sites {
			testkit.Eventually(f.t, service+" is fresh again", func() error {
				switch got, fresh, err := f.lookup(i, service, deadline); {
				case err != nil:
					return err
				case !fresh:
					return fmt.Errorf("edge-%d: not fresh", i+1)
				case got != version:
					f.t.Fatalf("edge-%d: %s is %d, and %d was acknowledged", i+1, service, got, version)
				}
				return nil
			})
		}
	}
}
