//go:build linux

package promises_test

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/client"
)

// await calls check until it returns nil. If patience ends first, not counting
// stalls, the demand is violated and the case ends. If the stalls come to half of
// that before, the case ends without a verdict on it, and makes room for the others.
func (r *run) await(d demand, what string, check func() error) {
	r.endIfViolated()
	began := now()
	for pause := 50 * time.Millisecond; ; pause = min(2*pause, pace) {
		asked := now()
		err := check()
		if err == nil {
			return
		}
		r.rest(pause)
		stalls := r.lab.machine.since(began)
		r.record(func() { stalls = append(stalls, r.stalls...) })
		switch stalled := within(stalls, span{began, now()}); {
		case stalled > *patience/2:
			*r.starved = true
			r.t.Skipf("the machine stood still for %v, so the case begins anew", stalled.Round(time.Second))
		case asked-began-stalled > *patience:
			r.violate(d, "not within %v: %s: %v", *patience, what, err)
			r.t.FailNow()
		}
	}
}

// judged returns the nodes that run the program under test, but for one.
func (r *run) judged(but *node) []*node {
	return slices.DeleteFunc(slices.Clone(r.nodes), func(n *node) bool { return n.old || n == but })
}

// anyNode returns one of those that are judged.
func (r *run) anyNode() *node {
	nodes := r.judged(nil)
	return nodes[r.random.IntN(len(nodes))]
}

// sample returns which of the names a protocol must show. To ask for each name in
// each protocol would cost more than all else.
func (r *run) sample(p *protocol, n *node, wanted []string) []string {
	switch {
	case p.lists && !n.hasMarkers():
		return []string{fixedList}
	case p.lists:
		return []string{listName}
	case p.single:
		return []string{n.followed}
	case p.many:
		return slices.Clone(wanted)
	}
	return []string{wanted[r.random.IntN(len(wanted))]}
}

// expect waits until the nodes have given a good answer for the names in every
// protocol.
func (r *run) expect(d demand, what string, nodes []*node, wanted []string, good func(n *node, a answer) bool) {
	for _, n := range nodes {
		for _, p := range n.protocols() {
			missing := r.sample(p, n, wanted)
			r.await(d, what, func() error {
				if len(missing) == 0 {
					return nil
				}
				answers, err := p.read(n, missing)
				n.heard(p.name, answers...)
				for _, a := range answers {
					if a.node, a.protocol = n.name, p.name; good(n, a) {
						missing = slices.DeleteFunc(missing, func(name string) bool { return name == a.asked.name })
					} else if slices.Contains(missing, a.asked.name) {
						err = fmt.Errorf("%s; the registry has v%d", a, r.latest[a.asked])
					}
				}
				if len(missing) == 0 {
					return nil
				}
				return fmt.Errorf("%s, %s, %v: %w", n.name, p.name, missing, cmp.Or(err, errLeftOut))
			})
		}
	}
}

var errLeftOut = fmt.Errorf("the answer leaves them out")

// agree waits until the nodes give what the registry has, and call it fresh. A node
// behind another may call it stale, because it counts its TTL from the parent's age.
func (r *run) agree(nodes ...*node) {
	r.expect(recovers, "the nodes agree with the registry", nodes, names, func(n *node, a answer) bool {
		if a.asked.name == fixedList || a.asked.name == listName && n.promise().lists >= longTTL {
			return true
		}
		return a.got == stamp{a.asked, r.latest[a.asked]} && (a.claim != stale || n.parent != nil)
	})
}

// settle changes all names, and waits until the nodes have that.
func (r *run) settle(nodes ...*node) {
	r.change(listName)
	r.change(names...)
	r.agree(nodes...)
}

// serve waits until the nodes give some content for the names.
func (r *run) serve(wanted []string, nodes ...*node) {
	r.expect(served, "the nodes serve what they hold", nodes, wanted, func(_ *node, a answer) bool {
		return a.got.version != 0 || a.asked.name == fixedList
	})
}

// complain waits until the nodes report a fault. If insist is set, clients demand
// new answers meanwhile: a watch that hangs looks like a quiet one for minutes.
func (r *run) complain(insist bool, nodes ...*node) {
	for _, n := range nodes {
		r.await(recovers, "the fault shows in degraded", func() error {
			reasons, err := n.degraded()
			if r.driver.kind == keys { // the registry of the services fails too
				reasons = slices.DeleteFunc(reasons, func(reason string) bool { return strings.HasPrefix(reason, "registry r ") })
			}
			if err != nil || len(reasons) > 0 || n.parent != nil { // the parent is the child's registry, and works
				return err
			}
			if insist && !r.driver.kind.Closed() { // no batch has such names, and their queries are short
				_, _ = n.ask(http.MethodPost, "/v1/lookup", readerToken, object{"services": client.Names(names...), "kind": r.driver.kind, "max_age": "1ms"}) // it is meant to fail
			}
			return fmt.Errorf("%s reports nothing", n.name)
		})
	}
	r.look(nodes...)
}

// look reads what nodes tell operators, so that it is inspected for secrets, and
// what they tell others of their faults.
func (r *run) look(nodes ...*node) {
	for _, n := range nodes {
		r.pry(n)
		paths := []string{"/v1/status", "/v1/registries", "/v1/entries", "/v1/plugins", "/metrics"}
		if !n.old {
			paths = append(paths, "/v1/coverage")
		}
		for _, path := range paths {
			r.must(n.manage(http.MethodGet, path, nil, nil))
		}
	}
}

// recover waits until all is well: the nodes are in step, have what is written now,
// and report no fault. It also makes them hold the name that readers must not see.
func (r *run) recover() {
	for _, n := range r.nodes {
		if r.shape.cluster {
			r.await(recovers, "the cluster is in step", n.inStep)
		}
		n.holdHidden()
	}
	r.settle(r.judged(nil)...)
	for _, n := range r.judged(nil) {
		r.await(recovers, "degraded is empty", func() error {
			reasons, err := n.degraded()
			if len(reasons) > 0 {
				return fmt.Errorf("%s reports %q", n.name, reasons)
			}
			return err
		})
	}
	if r.shape.leaves {
		r.conceal()
		r.usesProxy()
	}
	if r.driver.kind == mirrored {
		r.keepPrivate()
	}
	if r.driver.handled {
		r.keepResults()
	}
	r.record(func() {
		for i := range r.leeways {
			r.leeways[i].to = min(r.leeways[i].to, now())
		}
	})
	r.note("all is well")
}
