//go:build linux

package promises_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// A consulTwin has one Consul for both sides, because answers have the indexes of its log.
type consulTwin struct {
	*twinRun
	consul    *testkit.Consul
	front     *relay.Relay
	instances []*twinInstance
	informed  []*node // which must know of the last change by now
	fault     string
	breached  map[string]bool // the paths that have differed, and are left alone since
}

var (
	twinServices = []string{"web", "db", "Pay-2"}
	twinMachines = []string{"host-a", "host-b", "host-c"}
	twinKV       = []string{"app/a", "app/db/host", "app/db/port", "app/with space", "app/db/"}
)

// bareMachine never has a service.
const bareMachine = "host-bare"

func bareRegistration(h *consulTwin, _ *twinInstance) twinRequest {
	return twinRequest{method: http.MethodPut, target: "/v1/catalog/register", body: text(object{"Node": bareMachine, "Address": "127.0.1.9",
		"NodeMeta": object{"rack": "r1", "owner": word(h.random)},
		"Check":    object{"CheckID": "disk", "Name": "disk", "Status": pick(h.random, "passing", "critical"), "Output": word(h.random)}})}
}

// A twinInstance is what a program registers.
type twinInstance struct {
	service, machine string
	port             int
	tags             []string
	version, rack    string
	status, output   string // of its check; "": it has none
	registered       bool
}

func (i *twinInstance) id() string { return i.service + "-on-" + i.machine }

func (i *twinInstance) registration() twinRequest {
	i.registered = true
	body := object{"Node": i.machine, "Address": fmt.Sprint("127.0.1.", 1+slices.Index(twinMachines, i.machine)), "NodeMeta": object{"rack": i.rack},
		"Service": object{"ID": i.id(), "Service": i.service, "Port": i.port, "Tags": i.tags, "Meta": object{"version": i.version}}}
	if i.status != "" {
		body["Check"] = object{"CheckID": i.id(), "Name": "works", "ServiceID": i.id(), "Status": i.status, "Output": i.output}
	}
	return twinRequest{method: http.MethodPut, target: "/v1/catalog/register", body: text(body)}
}

func deregistration(what object) twinRequest {
	return twinRequest{method: http.MethodPut, target: "/v1/catalog/deregister", body: text(what)}
}

// A consulChange returns the write that makes one kind of change.
type consulChange func(h *consulTwin, i *twinInstance) twinRequest

// registers is the change that alters an instance, and registers it again.
func registers(alter func(h *consulTwin, i *twinInstance)) consulChange {
	return func(h *consulTwin, i *twinInstance) twinRequest {
		alter(h, i)
		return i.registration()
	}
}

func writesKey(method, query string) consulChange {
	return func(h *consulTwin, _ *twinInstance) twinRequest {
		return twinRequest{method: method, target: keyPath(pick(h.random, twinKV...)) + query, body: word(h.random)}
	}
}

func keyPath(key string) string { return (&url.URL{Path: "/v1/kv/" + key}).EscapedPath() }

var consulChanges = map[string]consulChange{
	"nothing":            registers(func(*consulTwin, *twinInstance) {}),
	"a port":             registers(func(_ *consulTwin, i *twinInstance) { i.port++ }),
	"tags":               registers(func(h *consulTwin, i *twinInstance) { i.tags = []string{pick(h.random, "v1", "v2"), word(h.random)} }),
	"a service's meta":   registers(func(h *consulTwin, i *twinInstance) { i.version = word(h.random) }),
	"a machine's meta":   registers(func(h *consulTwin, i *twinInstance) { i.rack = word(h.random) }),
	"a check's status":   registers(func(h *consulTwin, i *twinInstance) { i.status = pick(h.random, "warning", "critical") }),
	"a check's output":   registers(func(h *consulTwin, i *twinInstance) { i.status, i.output = "passing", word(h.random) }),
	"a bare machine":     bareRegistration,
	"a key":              writesKey(http.MethodPut, ""),
	"a key's flags":      writesKey(http.MethodPut, "?flags=7"),
	"a key that is new":  writesKey(http.MethodPut, "?cas=0"),
	"a key that goes":    writesKey(http.MethodDelete, ""),
	"a folder that goes": writesKey(http.MethodDelete, "?recurse"),
	"a check that goes": func(_ *consulTwin, i *twinInstance) twinRequest {
		i.status = ""
		return deregistration(object{"Node": i.machine, "CheckID": i.id()})
	},
	"an instance that goes": func(_ *consulTwin, i *twinInstance) twinRequest {
		i.registered = false
		return deregistration(object{"Node": i.machine, "ServiceID": i.id()})
	},
	"an instance that comes": func(h *consulTwin, i *twinInstance) twinRequest {
		if at := slices.IndexFunc(h.instances, func(i *twinInstance) bool { return !i.registered }); at >= 0 {
			i = h.instances[at]
		}
		return i.registration()
	},
	"a machine that goes": func(h *consulTwin, gone *twinInstance) twinRequest {
		for _, i := range h.instances {
			i.registered = i.registered && i.machine != gone.machine
		}
		return deregistration(object{"Node": gone.machine})
	},
}

func newConsulTwin(r *twinRun) *consulTwin {
	h := &consulTwin{twinRun: r, breached: map[string]bool{}}
	h.consul = testkit.StartConsul(r.t, "-log-level", "warn", "-hcl", "connect {enabled = false}", "-hcl", "disable_coordinates = true",
		"-hcl", "limits {http_max_conns_per_client = 2000}") // all nodes and clients have one address
	h.front = relay.Start(r.t, r.address(), h.consul.HTTP)
	for _, service := range twinServices {
		for _, machine := range twinMachines {
			h.instances = append(h.instances, &twinInstance{service: service, machine: machine, port: 80, tags: []string{pick(r.random, "v1", "v2")},
				version: "1", rack: "r1", status: pick(r.random, "", "passing", "passing", "warning"), registered: r.random.IntN(4) > 0})
		}
	}
	h.fill()
	return h
}

// startProxies starts nodes that reach Consul in these ways, and lets them read its state.
func (h *consulTwin) startProxies(ways ...*relay.Relay) {
	h.startNodes(func(n *node) object {
		if n.isLeaf() {
			return nil
		}
		return object{"consul": object{"proxy": "on"},
			"registries": []object{{"name": "r", "type": "consul", "address": urlsOf(ways), "kv": []string{"app/"}}}}
	})
	h.survey()
}

func playConsulTwin(r *twinRun) {
	h := newConsulTwin(r)
	h.startProxies(h.front)
	changes := rounds(r, slices.Sorted(maps.Keys(consulChanges)))
	faults := rounds(r, []string{"dead", "silent", "restarted", "throttling"})
	for i, fault := range faults {
		for _, name := range changes[i*len(changes)/len(faults) : (i+1)*len(changes)/len(faults)] {
			h.change(name)
			h.readSome(6)
		}
		h.suffer(fault)
	}
	r.step("Consul is slow")
	h.front.Delay(lag)
	h.write(pick(r.random, h.members()...), consulChanges["tags"](h, pick(r.random, h.instances...)))
	h.survey()
	h.readSome(6)
	h.front.Delay(0)
	r.withoutAMember(func(n *node) { h.write(n, consulChanges["a port"](h, h.instances[0])) }, func() {
		h.survey()
		h.change("tags")
		h.readSome(6)
	})
	r.step("all nodes run")
	h.informed = nil
	h.survey()
	r.step("the run ends")
}

// fill gives an empty Consul what the programs have registered, and all keys.
func (h *consulTwin) fill() {
	for _, i := range h.instances {
		if i.registered {
			h.write(nil, i.registration())
		}
	}
	h.write(nil, bareRegistration(h, nil))
	for _, key := range twinKV {
		h.write(nil, twinRequest{method: http.MethodPut, target: keyPath(key), body: word(h.random)})
	}
}

// write sends a write through a node, or with nil to Consul itself.
func (h *consulTwin) write(n *node, q twinRequest) {
	address, token := h.consul.HTTP, ""
	if h.informed = nil; n != nil {
		address, token, h.informed = n.data, n.token, h.members()
	}
	if a := h.exchange(q, address, token, testkit.Patience); a.status != http.StatusOK {
		h.t.Fatalf("%s at %s: %s", q, address, a)
	}
}

func (h *consulTwin) suffer(fault string) {
	h.step("Consul is %s", fault)
	h.fault = fault
	h.front.Set(map[bool]relay.State{true: relay.Hung, false: relay.Dead}[fault == "silent"])
	if fault == "throttling" {
		throttle := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "rate limit exceeded", http.StatusTooManyRequests)
		}))
		defer throttle.Close()
		h.front.Redirect(throttle.Listener.Addr().String())
		h.front.Set(relay.Open)
	}
	h.readSome(24)
	if fault == "restarted" { // in development mode, it loses its data, and the programs register again
		h.consul.Kill()
		h.consul.Start()
		h.fill()
	}
	h.step("Consul recovers")
	if h.front.Redirect(h.consul.HTTP); fault == "throttling" {
		h.front.Set(relay.Dead) // which ends the connections to the throttle
	}
	h.front.Set(relay.Open)
	h.fault, h.informed = "", nil
	h.survey()
}

// watchedTargets are what clients wait for with blocking queries.
func watchedTargets() []string {
	all := []string{"/v1/catalog/services", "/v1/catalog/nodes", "/v1/health/state/any", "/v1/kv/app/?recurse", "/v1/kv/app/db/?keys", "/v1/catalog/node/" + twinMachines[0]}
	for _, service := range twinServices {
		all = append(all, "/v1/health/service/"+service)
	}
	return append(all, "/v1/catalog/service/"+twinServices[0], keyPath(twinKV[0]), keyPath(twinKV[1]))
}

// A watch is a target that a client follows at a node.
type watch struct {
	node   *node
	target string
}

func (h *consulTwin) watches() (all []watch) {
	for _, n := range h.running() {
		for _, target := range watchedTargets() {
			all = append(all, watch{n, target})
		}
	}
	return all
}

// survey reads all watched targets everywhere. After it, each node knows the current state.
func (h *consulTwin) survey() {
	together(h.watches(), func(w watch) { h.read(w.node, twinRequest{method: http.MethodGet, target: w.target}) })
}

// change makes a change, and compares which blocking queries it ends.
func (h *consulTwin) change(name string) {
	var registered []*twinInstance
	for _, i := range h.instances {
		if i.registered || i == h.instances[0] {
			registered = append(registered, i)
		}
	}
	i := pick(h.random, registered...)
	ofBareMachine := name == "a bare machine" || h.isBare(i.machine)
	q, through := consulChanges[name](h, i), pick(h.random, nil, pick(h.random, h.members()...))
	h.step("a write changes %s, through a node: %t: %s", name, through != nil, q)
	before := map[watch]reply{}
	for _, target := range watchedTargets() {
		for _, n := range append(h.running(), nil) {
			before[watch{n, target}] = h.indexAt(watch{n, target}, "")
		}
	}
	h.write(through, q)
	h.survey()
	after, instancesChanged := map[string]reply{}, false
	for _, target := range watchedTargets() {
		after[target] = h.indexAt(watch{nil, target}, "")
		if strings.HasPrefix(target, "/v1/health/service/") && after[target].body != before[watch{nil, target}].body {
			instancesChanged = true
		}
	}
	together(h.watches(), func(w watch) {
		was, is := before[watch{nil, w.target}], after[w.target]
		p := twinPair{operation: fmt.Sprintf("the index of %s after a change of %s", w.target, name), node: w.node, direct: movement(was, is), underWay: true}
		// Consul moves some indexes with each write to a table. Clients rely on that only where
		// it tells them to read the instances again.
		signals := instancesChanged && (w.target == "/v1/catalog/services" || w.target == "/v1/health/state/any")
		needless := p.direct.equals(indexMoves) && was.body == is.body && !signals
		// A node builds the other answers from all services, and any of them can move the index.
		ofOne := strings.HasPrefix(w.target, "/v1/kv/") || strings.Contains(w.target, "/service/") && strings.Contains(is.body, "Node")
		unseen := ofBareMachine && w.node.isLeaf() && !ofOne
		if needless || unseen || p.direct.equals(indexStays) && !ofOne {
			p.alike = func() []reply { return []reply{indexMoves, indexStays} }
		}
		h.compareAt(w.target, func() twinPair {
			p.got = h.wake(w, before[w])
			return p
		})
	})
}

var indexMoves, indexStays = valueOf("moves"), valueOf("stays")

const indexHeader = "X-Consul-Index"

// indexAt reads a target with its index. A watch without a node is at Consul.
func (h *consulTwin) indexAt(w watch, parameters string) reply {
	q := twinRequest{method: http.MethodGet, target: w.target}
	if parameters != "" {
		q.target += map[bool]string{true: "&", false: "?"}[strings.Contains(q.target, "?")] + parameters
	}
	if w.node == nil {
		return h.exchange(q, h.consul.HTTP, "", testkit.Patience, indexHeader)
	}
	return h.exchange(q, w.node.data, w.node.token, testkit.Patience, indexHeader)
}

// movement says whether the index has moved between two answers.
func movement(before, after reply) reply {
	if after.failed() {
		return after
	}
	from, to := before.header[indexHeader], after.header[indexHeader]
	moved := indexStays
	if from != to {
		moved = indexMoves
	}
	moved.remark = fmt.Sprint("from ", from, " to ", to)
	return moved
}

// wake returns the movement for a client that has an earlier answer. If the index has
// moved, a blocking query must end long before its time.
func (h *consulTwin) wake(w watch, before reply) reply {
	old := before.header[indexHeader]
	a := h.indexAt(w, "wait=1ms&index="+old)
	if a.header[indexHeader] != old {
		a = h.indexAt(w, "wait=10m&index="+old)
	}
	return movement(before, a)
}

// compareAt compares unless the target has differed before.
func (h *consulTwin) compareAt(target string, ask func() twinPair) {
	h.mu.Lock()
	breached := h.breached[target]
	h.mu.Unlock()
	if !breached && !h.compare(ask) {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.breached[target] = true
	}
}

// readSome sends generated reads to all nodes.
func (h *consulTwin) readSome(count int) {
	var reads []func()
	for range count {
		q := h.drawRead()
		for _, n := range h.running() {
			reads = append(reads, func() { h.read(n, q) })
		}
	}
	together(reads, func(read func()) { read() })
}

func (h *consulTwin) read(n *node, q twinRequest) {
	h.compareAt(q.target, func() twinPair {
		p := twinPair{operation: q.String(), node: n, outage: h.fault != ""}
		// Nothing changes during an outage, so Consul behind its relay says what a node may hold.
		p.earlier = func() (gone, held []reply) {
			whole := h.ask(q, h.consul.HTTP, "", false)
			return nil, []reply{whole, h.withoutBareMachines(whole)}
		}
		silent := h.fault == "silent"
		p.direct, p.got = h.ask(q, h.front.Address, "", silent), h.ask(q, n.data, n.token, silent)
		p.underWay = !p.outage && !slices.Contains(h.informed, n)
		p.standsIn = (p.outage || n.isLeaf()) && strings.HasPrefix(q.target, "/v1/status/")
		refuses := p.got.status == http.StatusBadRequest || p.got.status == http.StatusForbidden || p.got.failed() && strings.Contains(q.target, "dc=elsewhere")
		p.needsMember = n.isLeaf() && (refuses && !slices.Contains(watchedTargets(), q.target) || p.got.equals(h.withoutBareMachines(p.direct)))
		return p
	})
}

// isBare reports whether a machine has no services.
func (h *consulTwin) isBare(machine string) bool {
	return strings.HasPrefix(machine, "host-") && !slices.ContainsFunc(h.instances, func(i *twinInstance) bool { return i.registered && i.machine == machine })
}

// withoutBareMachines returns Consul's answer as a node knows it by itself.
func (h *consulTwin) withoutBareMachines(a reply) reply {
	var list []object
	var one struct{ Node struct{ Node string } }
	switch {
	case json.Unmarshal([]byte(a.body), &list) == nil:
		a.body = text(slices.DeleteFunc(list, func(item object) bool { return h.isBare(fmt.Sprint(item["Node"])) }))
	case json.Unmarshal([]byte(a.body), &one) == nil && h.isBare(one.Node.Node):
		a.body = "null"
	}
	return a
}

// ask returns an answer in one spelling. The text of an error is not for programs.
func (h *consulTwin) ask(q twinRequest, address, token string, silent bool) reply {
	a := h.exchange(q, address, token, limitFor(silent))
	if a.status == http.StatusTooManyRequests { // Consul's clients try again, as after any failure
		a.status, a.remark = http.StatusServiceUnavailable, "throttled"
	}
	var content any
	switch {
	case a.status != http.StatusOK:
		a.remark, a.body = a.remark+" "+a.body, ""
	case json.Unmarshal([]byte(a.body), &content) == nil:
		a.body = text(sorted(content))
	}
	return a
}

// sorted sorts a list, and the tags in the list of services. Consul promises no order for them.
func sorted(content any) any {
	switch content := content.(type) {
	case []any:
		slices.SortFunc(content, func(a, b any) int { return strings.Compare(text(a), text(b)) })
	case object:
		for _, part := range content {
			sorted(part)
		}
	}
	return content
}
