//go:build linux

package promises_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"github.com/edgecache/edgecache/registry"
)

// budget is the one case that combines nothing: a node with little memory and a crowd
// of services is asked on every route.
var budget = scenario{driver: &driver{name: "budget"}, shape: &shape{}}

const (
	// The records fill three quarters of cacheMemory, and their form in Consul's API is
	// three times as large.
	cacheMemory    = 56 << 20
	crowdServices  = 560
	crowdInstances = 8
	// idBytes makes records large at little cost in time.
	idBytes      = 9000
	mostResident = 2*cacheMemory + 256<<20 // as in docs/reference/configuration.md

	// longName is a service whose texts are so long that slowFilter takes minutes.
	longName = "long"
	// largeFilter has a pattern of too many steps.
	largeFilter = `FIELD matches "(b?){1000}c"`
)

var slowFilter = strings.Repeat(`FIELD matches "(b?){200}c" or `, 20) + `FIELD == x`

func crowdName(i int) string    { return fmt.Sprint("s", i%crowdServices) }
func crowdServer(i int) string  { return "com.example/" + crowdName(i%often) }
func crowdMachine(i int) string { return fmt.Sprint("host-", i%crowdInstances) }
func crowdTag(i int) string     { return fmt.Sprint("t", i%3) }

func crowdRecord(name string) object {
	var instances []object
	add := func(machine, zone string) {
		i := len(instances)
		instances = append(instances, object{"id": fmt.Sprint(name, "-", i, strings.Repeat("x", idBytes)), "address": fmt.Sprint("127.0.1.", i+1), "port": 80,
			"node": machine, "zone": zone, "tags": []string{crowdTag(i)}})
	}
	if long := strings.Repeat("b", 400_000); name == longName {
		add(crowdMachine(0), long)
		add(long, long)
	} else {
		for i := range crowdInstances {
			add(crowdMachine(i), fmt.Sprint("z", i%3))
		}
	}
	return object{"name": name, "instances": instances}
}

// openCrowd starts a registry for each kind, and returns their entries.
func openCrowd(r *run) []object {
	services := serve(r, func(req *http.Request, _ map[string]string) any {
		if name, one := strings.CutPrefix(req.URL.Path, "/services/"); one {
			return crowdRecord(name)
		}
		all := []string{longName}
		for i := range crowdServices {
			all = append(all, crowdName(i))
		}
		return all
	}, nil)
	agents, servers, lists := openA2A(r), openMCP(r), openTools(r)
	var cards []object
	for i := range often {
		r.must(agents.put(crowdName(i), "127.0.0.2"))
		r.must(servers.put(crowdServer(i), "127.0.0.2"))
		cards = append(cards, object{"name": crowdName(i), "url": fmt.Sprintf("http://%s/%s.json", agents.addresses[0], crowdName(i))})
	}
	r.must(lists.put("work", "127.0.0.2"))
	url := func(s *server) string { return way{addresses: s.addresses}.url() }
	all := []object{
		{"name": "r", "type": "httpjson", "address": url(services), "path": "/services/{name}", "list": "/services", "documents": false},
		{"name": "agents", "type": "a2a", "agents": cards},
		{"name": "servers", "type": "mcp", "address": url(servers)},
		{"name": "tools", "type": "tools", "servers": []object{{"name": "work", "url": url(lists) + "/work"}}},
	}
	for i := range all {
		all[i] = with(all[i], object{"rate": 0, "ttl": longTTL.String(), "timeout": patience.String()})
	}
	return all
}

// spend plays the case budget.
func (r *run) spend() {
	n, registries := r.newNode(), openCrowd(r)
	tokens := []object{token("reader", readerToken, "*"), token("tenant", tenantToken, "r/s39*", "r/"+longName)}
	start := func(timeout time.Duration) {
		n.process.Save(object{"store": object{"min_free": "0%"}, "http": object{"timeout": timeout.String(), "tokens": tokens},
			"dns": object{"listen": n.dns}, "cache": object{"memory": fmt.Sprint(cacheMemory>>20, "MiB")}, "registries": registries})
		n.start()
	}
	start(3 * *patience) // so that slow filters outlast the wait for other requests
	n.fill()
	n.refuses(crowdName(0), largeFilter, "more than 1024 steps")
	n.servesBesideSlowFilters()
	r.t.Log(n.withinMemory("slow filters"))
	n.kill()
	start(200 * time.Millisecond)
	n.refuses(longName, slowFilter, "took longer than")
}

// answers waits until a route gives the status, and a body that has the words. On a
// busy machine it may time out before, but it never serves what it must refuse.
func (n *node) answers(ro route, i int, service, filter string, status int, words string) {
	n.run.await(bounded, fmt.Sprintf("%s answers with %d %s", ro, status, words), func() error {
		ctx, cancel := context.WithTimeout(n.ctx, *patience)
		defer cancel()
		got, start, err := n.use(ctx, ro, i, service, filter)
		if err == nil && got == http.StatusOK && status != got {
			n.run.violate(bounded, "%s runs the filter %.40q", ro, filter)
		} else if err == nil && (got != status || !strings.Contains(start, words)) {
			return fmt.Errorf("status %d for the filter %.40q: %.300s", got, filter, start)
		}
		return err
	})
}

// fill uses each route with many parameters. Of the requests with a filter, no two
// are equal, and all select every instance.
func (n *node) fill() {
	for _, ro := range routes {
		for i := range ro.times {
			if ro.field == "" || ro.times == forEach || i == 0 {
				n.answers(ro, i, crowdName(i), "", http.StatusOK, "")
			}
			if ro.field != "" && i < often {
				n.answers(ro, i, crowdName(i), "FIELD != "+strconv.Quote(fmt.Sprint("none-", i)), http.StatusOK, "")
			}
		}
		n.withinMemory(ro.String())
	}
	for i := range crowdServices {
		n.run.await(bounded, "DNS answers", func() error {
			question := new(dns.Msg).SetQuestion(crowdTag(i)+"."+crowdName(i)+".service.consul.", []uint16{dns.TypeA, dns.TypeSRV}[i%2])
			reply, _, err := (&dns.Client{Timeout: 5 * time.Second}).ExchangeContext(n.ctx, question, n.dns)
			if err == nil && reply.Rcode != dns.RcodeSuccess {
				return fmt.Errorf("the reply is %s", reply)
			}
			return err
		})
	}
	n.withinMemory("DNS")
}

// withinMemory holds the node to both limits of its memory, and returns the figures.
// Eviction may lag, so what the status says need only come down.
func (n *node) withinMemory(after string) string {
	r := n.run
	var status registry.NodeStatus
	r.await(bounded, "what the node holds fits into cache.memory after "+after, func() error {
		err := n.manage(http.MethodGet, "/v1/status", nil, &status)
		if err == nil && status.Memory.Bytes > cacheMemory {
			return fmt.Errorf("the status has %+v", status.Memory)
		}
		return err
	})
	process, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.process.Pid()))
	r.must(err)
	_, rest, _ := strings.Cut(string(process), "VmHWM:")
	var peakKiB int
	_, err = fmt.Sscan(rest, &peakKiB)
	r.must(err)
	figures := fmt.Sprintf("after %s, the node holds %d MiB, and the process has taken %d MiB of the %d that the manual allows",
		after, status.Memory.Bytes>>20, peakKiB>>10, mostResident>>20)
	if r.note("%s", figures); peakKiB<<10 > mostResident {
		r.violate(bounded, "%s", figures)
	}
	return figures
}

func filtering() []route {
	return slices.DeleteFunc(slices.Clone(routes), func(ro route) bool { return ro.field == "" })
}

// refuses demands that each route refuses a filter for a reason.
func (n *node) refuses(service, filter, reason string) {
	for _, ro := range filtering() {
		n.answers(ro, 0, service, filter, http.StatusBadRequest, reason)
	}
}

// servesBesideSlowFilters asks each route while a slow filter runs on each.
func (n *node) servesBesideSlowFilters() {
	ctx, leave := context.WithCancel(n.ctx)
	var slow sync.WaitGroup
	defer slow.Wait()
	defer leave()
	for _, ro := range filtering() {
		slow.Go(func() { _, _, _ = n.use(ctx, ro, 0, longName, slowFilter) }) // the client leaves before the answer
	}
	n.run.rest(pace)
	for _, ro := range routes {
		n.answers(ro, 0, crowdName(0), "", http.StatusOK, "")
	}
}
