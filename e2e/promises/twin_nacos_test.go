//go:build linux

package promises_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nacosclient"
	"github.com/edgecache/edgecache/internal/testkit/nacosserver"
	"github.com/edgecache/edgecache/internal/testkit/relay"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

var restartsNacos = flag.Bool("twin.restart", false, "also kill and start the real Nacos, which takes another minute")

// A nacosTwin has real clients on all sides of one real Nacos. That takes long to start, so
// the case with a cluster has a single node too. Only that case has all languages and Dubbo.
type nacosTwin struct {
	*twinRun
	server   *nacosserver.Server
	fronts   []*relay.Relay    // of HTTP and gRPC; all clients and nodes connect to these
	provider *nacostest.Client // registers the services that all clients read
	sides    []*node
	programs []*nacosProgram
	dubbo    *dubboTwin // nil: the case has none
	outage   bool
	returned bool // Nacos has been away
}

// A nacosProgram runs once on each side. The side nil is the direct connection.
type nacosProgram struct {
	*nacosTwin
	language string
	sdk      nacosclient.SDK
	instance string // tells its clients from those of another start
}

func said(text string) reply { return reply{status: http.StatusOK, body: text} }

func playNacosTwin(r *twinRun) {
	h := startNacosTwin(r)
	all := func(do func(p *nacosProgram)) { together(h.programs, do) }

	r.step("Nacos works")
	h.provide("orders", 80)
	h.publish("one")
	all(func(p *nacosProgram) {
		p.open()
		p.does("register", "early")
		p.does("subscribe", "orders")
		p.does("listen", p.language)
		p.reads("lookup", "nobody", "[]")
		p.reads("lookup", "orders", "[80]")
		p.reads("config", p.language, "one")
		p.isRegistered("early", "[81]")
	})
	h.provide("orders", 80, 82)
	h.publish("two")
	all(func(p *nacosProgram) {
		p.reads("heard", "orders", "[80 82]")
		p.reads("heard", p.language, "two")
		p.reads("config", p.language, "two")
		p.does("register", "brief")
		p.isRegistered("brief", "[81]")
		p.does("deregister", "brief")
		p.isRegistered("brief", "[]")
	})
	h.listsOverHTTP("[80 82]")
	h.useSecondNamespace()
	h.dubbo.begin()
	h.endureSlowness()

	h.endure("dead", "[80 82]", "two", 83)
	if *restartsNacos {
		h.endure("restarted", "[83]", "dead", 84)
	}
	r.step("the run ends")
}

// useSecondNamespace gives orders another instance in a namespace that no registry covers.
func (h *nacosTwin) useSecondNamespace() {
	const service = "orders&namespaceId=dev"
	h.writeInstance(http.MethodPost, service)
	h.agree("a lookup in a second namespace", "[81]", true, func(side *node) reply {
		if side != nil && side.isLeaf() {
			return reply{remark: "a leaf passes nothing on"}
		}
		return h.lookUp(side, "/v1/ns/instance/list", service)
	})
	h.listsOverHTTP("[80 82]")
}

// endureSlowness lets Nacos take almost as long as its clients wait.
func (h *nacosTwin) endureSlowness() {
	h.step("Nacos is slow")
	for _, front := range h.fronts {
		front.Delay(2300 * time.Millisecond)
		defer front.Delay(0)
	}
	h.provide("new-slow", 85)
	h.agree("a lookup of a new service", "[85]", false, func(side *node) reply { return h.lookUp(side, "/v1/ns/instance/list", "new-slow") })
	h.agree("a registration on a new connection", "", true, func(side *node) reply {
		address, token := h.address(side)
		if side == nil { // the test's client would need four slow round trips
			address = fmt.Sprint("127.0.0.1:", h.server.Port)
		}
		c, err := nacostest.Dial(h.ctx, address, token, nil)
		if err == nil {
			defer c.Close()
			_, err = c.Ask("InstanceRequest", object{"type": "registerInstance", "namespace": "public", "groupName": "DEFAULT_GROUP",
				"serviceName": "patient", "instance": object{"ip": "127.0.0.1", "port": 86}})
		}
		if err != nil {
			return reply{remark: err.Error()}
		}
		return said("")
	})
}

// endure takes all clients through a fault. ports and config are what they had before it.
// After it, services have the given port, and the configuration is the fault's name.
func (h *nacosTwin) endure(fault, ports, config string, port int) {
	h.step("Nacos is %s", fault)
	leaving := "leaving-" + fault
	h.deregisterOneOfTwo(leaving)
	h.setFronts(relay.Dead) // Nacos forgets the instances of these connections
	if fault == "restarted" {
		h.server.Kill()
		h.must(h.server.Launch())
	}
	h.outage = true
	h.listsOverHTTP(ports)
	h.staysDeregistered(leaving)
	h.dubbo.endure(fault)
	late, unknown := "late-"+fault, "new-"+fault
	together(h.programs, func(p *nacosProgram) {
		p.reads("heard", "orders", ports)
		p.reads("config", p.language, config)
		p.does("register", late)
		p.does("subscribe", unknown)
		again := *p
		again.instance = fault
		again.open()
		again.reads("lookup", "orders", ports)
		again.reads("lookup", "Dubbo-Nacos-Test", "[]")
	})

	h.step("Nacos is back")
	if fault == "restarted" {
		h.awaitServer()
	}
	h.setFronts(relay.Open)
	h.outage, h.returned, ports = false, true, fmt.Sprint([]int{port})
	h.provide("orders", port)
	h.provide(unknown, port)
	h.publish(fault)
	h.next() // the rest is waiting: the Python client repeats its requests every 30 s
	together(h.programs, func(p *nacosProgram) {
		p.isRegistered("early", "[81]")
		p.isRegistered(late, "[81]")
		p.isRegistered("brief", "[]")
		p.reads("heard", "orders", ports)
		p.reads("heard", unknown, ports)
		p.reads("heard", p.language, fault)
	})
	h.listsOverHTTP(ports)
	h.dubbo.recover(fault)
}

// deregisterOneOfTwo leaves a service that all nodes hold with the port 80. It returns as soon
// as a node has acknowledged that.
func (h *nacosTwin) deregisterOneOfTwo(service string) {
	h.provide(service, 80)
	h.writeInstance(http.MethodPost, service)
	for range 2 { // a node watches only what clients come back for
		h.agree("a lookup before a deregistration", "[80 81]", false, func(side *node) reply { return h.lookUp(side, "/v1/ns/instance/list", service) })
	}
	h.writeInstance(http.MethodDelete, service)
	if single := h.sides[0]; len(h.writers()) > 1 { // the write has not gone through it, so only Nacos's push tells it
		h.await(recovers, "the single node hears of the deregistration", func() error {
			if got := h.lookUp(single, "/v1/ns/instance/list", service); got.String() != said("[80]").String() {
				return fmt.Errorf("it says %s", got)
			}
			return nil
		})
	}
}

// writeInstance registers or deregisters the port 81 through a node.
func (h *nacosTwin) writeInstance(method, service string) {
	through := h.writers()[len(h.writers())-1]
	withoutBeats := url.QueryEscape(text(object{"preserved.heart.beat.timeout": "3600000", "preserved.ip.delete.timeout": "3600000"}))
	h.await(recovers, through.name+" takes a "+method, func() error {
		q := twinRequest{method: method, target: "/nacos/v1/ns/instance?ip=127.0.0.1&port=81&serviceName=" + service + "&metadata=" + withoutBeats}
		if got := h.exchange(q, through.nacos, through.token, testkit.Patience); got.status != http.StatusOK {
			return fmt.Errorf("it says %s", got)
		}
		return nil
	})
}

// staysDeregistered has to wait, because on a busy machine a node acknowledges before all have forgotten.
func (h *nacosTwin) staysDeregistered(service string) {
	const route = "/v1/ns/instance/list"
	direct := h.lookUp(nil, route, service)
	together(h.sides, func(side *node) {
		h.compare(func() twinPair {
			return twinPair{operation: "a lookup after a deregistration", node: side, direct: direct, got: h.lookUp(side, route, service), outage: true, underWay: true,
				earlier: func() (gone, held []reply) { return []reply{said("[80 81]")}, []reply{said("[80]")} }}
		})
	})
}

// writers returns the nodes whose clients can register.
func (h *nacosTwin) writers() []*node {
	return slices.DeleteFunc(slices.Clone(h.sides), (*node).isLeaf)
}

func startNacosTwin(r *twinRun) *nacosTwin {
	server, err := nacosserver.New(testkit.Installed(r.t, "nacos"))
	r.must(err)
	r.t.Cleanup(server.Close)
	server.NoLogin = true // the npm package sends its password with each request, and hashing it would take both processors
	r.must(server.Launch())
	h := &nacosTwin{twinRun: r, server: server}
	front := int(netip.MustParseAddrPort(r.nacosAddress()).Port())
	for _, offset := range []int{0, 1000} {
		h.fronts = append(h.fronts, relay.Start(r.t, fmt.Sprint("127.0.0.1:", front+offset), fmt.Sprint("127.0.0.1:", server.Port+offset)))
	}
	h.setFronts(relay.Dead) // until Nacos is ready
	languages := nacosclient.Languages
	if !r.shape.cluster {
		languages = []string{"node", "java"} // one for each protocol; the others take minutes to install
	}
	for _, language := range languages {
		h.programs = append(h.programs, &nacosProgram{nacosTwin: h, language: language, sdk: nacosclient.StartSDK(r.t, language)})
	}

	shape := r.shape
	r.shape = twinShapes[0]
	r.startNodes(h.sections)
	single := r.nodes[0]
	single.name, h.sides = "single", []*node{single}
	if shape.cluster {
		r.shape, r.nodes = shape, nil
		r.startNodes(h.sections)
		h.sides = append([]*node{single, pick(r.random, r.members()...)}, r.leaves()...)
		r.nodes = append(r.nodes, single)
		h.dubbo = startDubboTwin(h)
	}

	h.awaitServer()
	h.setFronts(relay.Open)
	if !shape.cluster {
		r.next()
	}
	return h
}

func (h *nacosTwin) sections(n *node) object {
	if n.isLeaf() {
		return object{"nacos": object{"listen": n.nacos}}
	}
	return object{"nacos": object{"listen": n.nacos, "proxy": "on", "keep_configs": true}, "registries": []object{{
		"name": "r", "type": "nacos", "address": h.fronts[0].Address,
		"empty": object{"confirm": 3, "grace": "1h"}, // with the default, waiting would hide an instance that is kept
	}}}
}

func (h *nacosTwin) setFronts(state relay.State) {
	for _, front := range h.fronts {
		front.Set(state)
	}
}

func (h *nacosTwin) awaitServer() {
	h.must(h.server.Await())
	h.connect()
}

// connect gives the provider a new connection.
func (h *nacosTwin) connect() {
	provider, err := nacostest.Dial(h.ctx, fmt.Sprint("127.0.0.1:", h.server.Port), "", nil)
	h.must(err)
	h.t.Cleanup(provider.Close)
	h.provider = provider
	go func() { // Nacos ends an idle connection unless that answers it quickly
		for err := error(nil); err == nil && retry.Sleep(h.ctx, time.Second) == nil; {
			_, err = provider.Ask("HealthCheckRequest", object{})
		}
	}()
}

func (h *nacosTwin) provide(service string, ports ...int) {
	var instances []object
	for _, port := range ports {
		instances = append(instances, object{"ip": "127.0.0.1", "port": port, "clusterName": "DEFAULT"})
	}
	h.await(recovers, "Nacos takes "+service, func() error {
		_, err := h.provider.Ask("BatchInstanceRequest", object{
			"type": "batchRegisterInstance", "namespace": "public", "groupName": "DEFAULT_GROUP", "serviceName": service, "instances": instances})
		if err != nil { // on a busy machine, Nacos may have taken the connection for dead
			h.connect()
		}
		return err
	})
	h.await(recovers, "Nacos has "+service, func() error { // clients keep their first answer for seconds
		if got := h.lookUp(nil, "/v1/ns/instance/list", service); got.body != fmt.Sprint(ports) {
			return fmt.Errorf("it has %s", got)
		}
		return nil
	})
}

// publish gives each language a configuration of its own. They spell the default namespace
// differently, and Nacos 3.1 then pushes the wrong spelling to some listeners.
func (h *nacosTwin) publish(text string) {
	for _, p := range h.programs {
		h.await(recovers, "Nacos takes a configuration", func() error {
			_, err := h.server.Send(http.MethodPost, "/v3/admin/cs/config", url.Values{"dataId": {p.language}, "groupName": {"DEFAULT_GROUP"}, "content": {text}})
			return err
		})
	}
}

// address returns where the clients of a side connect, and their token.
func (h *nacosTwin) address(side *node) (address, token string) {
	if side == nil {
		return h.fronts[0].Address, ""
	}
	return side.nacos, side.token
}

// lookUp returns the ports of a service, by a route of the HTTP API.
func (h *nacosTwin) lookUp(side *node, route, service string) reply {
	address, token := h.address(side)
	if side == nil && !h.outage {
		address = fmt.Sprint("127.0.0.1:", h.server.Port)
	}
	a := h.exchange(twinRequest{method: http.MethodGet, target: "/nacos" + route + "?serviceName=" + service}, address, token, testkit.Patience)
	var answer struct{ Hosts, Data nacosclient.Instances }
	if a.status != http.StatusOK || json.Unmarshal([]byte(a.body), &answer) != nil {
		return a
	}
	return said(slices.Concat(answer.Hosts, answer.Data).String())
}

func (h *nacosTwin) listsOverHTTP(want string) {
	for _, route := range []string{"/v1/ns/instance/list", "/v3/client/ns/instance/list"} {
		h.agree("GET "+route, want, false, func(side *node) reply { return h.lookUp(side, route, "orders") })
	}
}

// agree compares what all sides see. While Nacos works, that must become want. In an
// outage, want is what a node may hold.
func (h *nacosTwin) agree(operation, want string, needsMember bool, see func(side *node) reply) {
	var direct reply
	h.compare(func() twinPair { // the direct client has to get there too, or the run would demand too much
		if direct = see(nil); h.outage {
			return twinPair{direct: direct, got: direct}
		}
		return twinPair{operation: operation, node: &node{name: "no node"}, direct: said(want), got: direct, underWay: true}
	})
	together(h.sides, func(side *node) {
		h.compare(func() twinPair {
			return twinPair{operation: operation, node: side, direct: direct, got: see(side), outage: h.outage, underWay: !h.outage,
				needsMember: needsMember && side.isLeaf(), earlier: func() (_, held []reply) { return nil, []reply{said(want)} }}
		})
	})
}

// agree does not ask the direct Python client after an outage. That may connect twice then, and
// not repeat its requests on the second connection. Through nodes it has to recover all the same.
func (p *nacosProgram) agree(operation, want string, needsMember bool, see func(side *node) reply) {
	mayBeLost := p.language == "python" && p.returned && !p.outage
	p.nacosTwin.agree(operation, want, needsMember, func(side *node) reply {
		if side == nil && mayBeLost {
			return said(want)
		}
		return see(side)
	})
}

// own returns the name of a service that only the program of one side registers.
func (p *nacosProgram) own(side *node, name string) string {
	if side == nil {
		return name + "-" + p.language
	}
	return name + "-" + p.language + "-" + side.name
}

func (p *nacosProgram) call(side *node, operation, name, value string) reply {
	ctx, cancel := context.WithTimeout(p.ctx, testkit.Patience)
	defer cancel()
	server, _ := p.address(side)
	text, err := p.sdk(ctx, nacosclient.Request{Client: server + p.instance, Server: server, Operation: operation, Name: name, Value: value})
	if err != nil {
		return reply{remark: err.Error()}
	}
	return said(text)
}

func (p *nacosProgram) open() {
	p.agree(p.language+": open", "", false, func(side *node) reply {
		if _, token := p.address(side); token != "" {
			return p.call(side, "open", "anybody", token)
		}
		return p.call(side, "open", "", "")
	})
}

// does makes a call without a result. A leaf refuses all but subscriptions.
func (p *nacosProgram) does(operation, name string) {
	p.agree(fmt.Sprint(p.language, ": ", operation, " ", name), "", operation != "subscribe", func(side *node) reply {
		switch {
		case side != nil && side.isLeaf() && operation != "subscribe":
			return reply{remark: "not sent, because the client would repeat it for ever"}
		case operation == "register" || operation == "deregister":
			return p.call(side, operation, p.own(side, name), "81")
		}
		return p.call(side, operation, name, "")
	})
}

func (p *nacosProgram) reads(operation, name, want string) {
	p.agree(fmt.Sprint(p.language, ": ", operation, " ", name), want, name == p.language, func(side *node) reply {
		if side != nil && side.isLeaf() && name == p.language {
			return reply{remark: "a leaf has no configurations"}
		}
		return p.call(side, operation, name, "")
	})
}

// isRegistered compares what Nacos has of each side's own service. Then it compares what
// Nacos and all nodes say of the services that went through nodes.
func (p *nacosProgram) isRegistered(name, want string) {
	const route = "/v1/ns/instance/list"
	operation := fmt.Sprint(p.language, ": the registration of ", name)
	p.agree(operation+" in Nacos", want, true, func(side *node) reply { return p.lookUp(nil, route, p.own(side, name)) })
	single, member := p.sides[0], p.writers()[len(p.writers())-1]
	p.agree(operation+" in lookups", want, false, func(side *node) reply {
		if side == single {
			return p.lookUp(side, route, p.own(single, name))
		}
		return p.lookUp(side, route, p.own(member, name))
	})
}
