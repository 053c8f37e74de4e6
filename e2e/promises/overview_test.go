//go:build linux

package promises_test

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// An overview is an answer for which a node needs all services. It makes the node
// hold them all, so it is read only where a fault says so. The lists of agents, MCP
// servers and tools are among the protocols.
type overview struct {
	name   string
	consul bool // only Consul gives a service a machine that has a name
	bare   bool // it has names without their content
	// read returns a body that shows the name, and perhaps others.
	read func(n *node, name string) ([]byte, error)
}

var overviews = []*overview{
	{name: "services", bare: true, read: body("/v1/catalog/services")},
	{name: "nodes", read: body("/v1/catalog/nodes")},
	{name: "checks", read: body("/v1/health/state/any")},
	{name: "targets", read: body("/sd/prometheus")},
	{name: "node", consul: true, read: func(n *node, name string) ([]byte, error) {
		return body("/v1/catalog/node/"+machineOf(n.colour+name))(n, name)
	}},
	{name: "machine", consul: true, read: func(n *node, name string) ([]byte, error) {
		a, err := n.resolve(machineOf(n.colour+name)+".node.consul.", name)
		return []byte(a.got.address()), err
	}},
}

func body(path string) func(*node, string) ([]byte, error) {
	return func(n *node, _ string) ([]byte, error) {
		res, err := n.get(path)
		return res.body, err
	}
}

func (n *node) overviews() []*overview {
	d := n.run.driver
	return slices.DeleteFunc(slices.Clone(overviews), func(o *overview) bool { return d.kind != service || d.unlisted || o.consul && d.registry != "consul" })
}

// marker returns the name that was last added to the list.
func (n *node) marker() string { return fmt.Sprint("m", n.run.latest[key{n.colour, listName}]) }

// survey waits until each overview shows a name, with latest as the registry has it now.
func (r *run) survey(n *node, latest bool) {
	name := names[r.random.IntN(len(names))]
	k := key{n.colour, name}
	good := func(s stamp) bool { return s.key == k && s.version != 0 && (!latest || s.version == r.latest[k]) }
	listed := name
	if latest && n.promise().lists < longTTL {
		listed = n.marker()
	}
	for _, o := range n.overviews() {
		r.await(served, "an overview shows "+name, func() error {
			body, err := o.read(n, name)
			switch {
			case err != nil:
				return fmt.Errorf("%s, %s: %w", n.name, o.name, err)
			case o.bare && bytes.Contains(body, []byte(strconv.Quote(listed))), slices.ContainsFunc(stampsIn(body), good):
				return nil
			}
			return fmt.Errorf("%s, %s: the registry has v%d and %s, but the answer is %.400s", n.name, o.name, r.latest[k], listed, body)
		})
	}
}

// witness prepares a node for an outage while all is well. The result demands, in
// the outage, that the node tells what it holds from what it cannot know.
func (r *run) witness() func() {
	n := r.anyNode()
	odd := r.odd()
	// DNS learns spellings from the list, which may be from the time of an empty registry.
	if n.parent != nil && r.driver.kind == agent || n.promise().lists >= longTTL && (r.has("empty") || r.has("restored")) {
		odd = nil
	}
	for _, name := range odd {
		r.await(served, "a node gets an odd name", func() error {
			if n.version(n.protocols()[0], name) == 0 {
				return fmt.Errorf("%s gives no %s", n.name, name)
			}
			return nil
		})
	}
	unasked := n.marker()
	return func() {
		if n.hasMarkers() {
			r.doubt(n, unasked)
		}
		r.survey(n, false)
		for _, name := range odd {
			r.serve([]string{name}, n)
		}
	}
}

// doubt demands that no protocol denies a name which the registry has, and for
// which nobody has asked.
func (r *run) doubt(n *node, name string) {
	for _, p := range n.protocols() {
		answers, _ := p.read(n, []string{name}) // a failure is the right answer
		if slices.ContainsFunc(answers, func(a answer) bool { return a.asked.name == name && a.got.version == 0 }) {
			r.violate(served, "%s says by %s that there is no %s, which it cannot know", n.name, p.name, name)
		}
	}
	if r.driver.kind != service {
		return
	}
	if targets, err := body("/sd/prometheus?service="+name)(n, name); err == nil && !strings.Contains(string(targets), name) {
		r.violate(served, "%s says that %s has no targets, which it cannot know: %.200s", n.name, name, targets)
	}
}
