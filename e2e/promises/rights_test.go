//go:build linux

package promises_test

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
)

// visit returns the node as another client sees it, who follows one name until ctx
// ends. What that client hears is no part of the history.
func (n *node) visit(ctx context.Context, token, followed string) *node {
	v := &node{run: n.run, name: n.name, data: n.data, dns: n.dns, nacos: n.nacos, colour: n.colour, parent: n.parent,
		ctx: ctx, token: token, followed: followed, views: map[string]map[string]stamp{}, newest: map[string]int{}}
	v.follow()
	return v
}

func (n *node) visits() bool { return n.token != readerToken }

// guarded returns the protocols in which the node asks for a token.
func (n *node) guarded() []*protocol {
	return slices.DeleteFunc(n.protocols(), func(p *protocol) bool { return p.public || slices.Contains(n.run.anonymous(), p.face) })
}

// version returns what a protocol gives of a name, or 0.
func (n *node) version(p *protocol, name string) int {
	answers, _ := p.read(n, []string{name}) // a refusal gives nothing
	for _, a := range answers {
		if a.asked.name == name {
			return a.got.version
		}
	}
	return 0
}

func (n *node) everTold(p *protocol) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.newest[p.name]
}

// gets waits until a lookup and the streams have the followed name, and asks for it
// in the other protocols, so that whatever they remember has it.
func (n *node) gets() {
	for i, p := range n.protocols() {
		n.run.await(served, "a client gets what it may read", func() error {
			if n.version(p, n.followed) == 0 && (i == 0 || p.follow != nil) {
				return fmt.Errorf("%s gives no %s by %s", n.name, n.followed, p.name)
			}
			return nil
		})
	}
}

// loses demands that the followed name is gone from the protocols: at once from new
// answers, and soon from open streams, which must end or take it back.
func (n *node) loses(why string, all []*protocol) {
	for _, p := range all {
		check := func() error {
			if n.version(p, n.followed) != 0 {
				return fmt.Errorf("%s gives %s by %s", n.name, n.followed, p.name)
			}
			return nil
		}
		switch {
		case p.keeps:
		case p.follow != nil:
			n.run.await(current, "a stream heeds "+why, check)
		default:
			if err := check(); err != nil {
				n.run.violate(current, "%v in spite of %s", err, why)
			}
		}
	}
}

// reload changes a key of the registry, the tokens, and on one node the filters.
func (r *run) reload() {
	ctx, leave := context.WithCancel(r.ctx)
	defer leave()
	chosen := r.anyNode()
	guest, tenant := chosen.visit(ctx, guestToken, lastName), chosen.visit(ctx, tenantToken, lastName)
	guest.gets()
	tenant.gets()
	var allowed int
	for _, n := range r.nodes {
		r.live(pace)
		if n == chosen {
			allowed = r.version
		}
		n.retries, n.strict = 1, true
		n.reload()
		if res, _ := n.ask(http.MethodGet, fmt.Sprintf(n.lookup(), names[0]), guestToken, nil); res.status != http.StatusUnauthorized && !n.old {
			r.violate(current, "%s answers a withdrawn token with %d: %.200s", n.name, res.status, res.body)
		}
		r.rest(pace)
	}
	r.restricted(allowed, guest, tenant, chosen.visit(ctx, tenantToken, lastName))
	leave()
	if r.shape.name == "behind" { // a child would take the refusals of its parent for a fault
		chosen = r.nodes[1]
	}
	if chosen.parent == nil || r.driver.kind != agent { // such a child has only the names that are judged
		r.filter(chosen)
	}
}

// restricted holds clients to the new tokens. The guest and the tenant have had open
// requests since the version allowed, and late asks the same as the tenant, but anew.
func (r *run) restricted(allowed int, guest, tenant, late *node) {
	watch := late.protocols()[slices.IndexFunc(late.protocols(), func(p *protocol) bool { return p.many && p.follow != nil })]
	for range 2 { // after the first change, a new watch shares the stream of equal ones
		r.change(lastName, names[0])
		r.await(current, "a watch has what the narrowed token may still read", func() error {
			if got := late.version(watch, names[0]); got != r.version {
				return fmt.Errorf("%s gives v%d of %s, and the registry has v%d", late.name, got, names[0], r.version)
			}
			return nil
		})
	}
	for who, n := range map[string]*node{"a withdrawn token": guest, "a narrowed token": tenant, "a new client of a narrowed token": late} {
		for _, p := range n.guarded() {
			if got := max(n.version(p, lastName), n.everTold(p)); got > allowed {
				r.violate(current, "%s gives %s v%d by %s to %s, which may read up to v%d", n.name, lastName, got, p.name, who, allowed)
			}
		}
	}
	guest.loses("a withdrawn token", guest.guarded())
	tenant.loses("a narrowed token", tenant.guarded())
}

// filter adds a filter that refuses one name. Then it changes the filter to leave that
// name alone, and to drop its instances, and removes it.
func (r *run) filter(n *node) {
	ctx, leave := context.WithCancel(r.ctx)
	defer leave()
	modules, err := filepath.Abs("../../plugins/testdata/hostile")
	r.must(err)
	apply := func(module, name string) {
		n.filter = object{"name": "hide", "plugin": filepath.Join(modules, module), "manifest": filepath.Join(modules, "hostile.yaml"),
			"services": []string{name}, "may": []string{"drop", "reorder", "deny"}, "min_keep": 0, "on_failure": "closed"}
		n.forceReload()
	}
	refuses, drops := "verdict-deny.wasm", "verdict-none.wasm"
	if r.driver.kind != service { // other kinds are served without their instances too
		drops = refuses
	}
	client := n.visit(ctx, tenantToken, badName)
	shown := func() (where []string) {
		for _, o := range client.overviews() {
			if body, _ := o.read(client, badName); slices.Contains(stampsIn(body), stamp{key{n.colour, badName}, 1}) { // a refusal shows nothing
				where = append(where, o.name)
			}
		}
		return where
	}
	for i, module := range []string{refuses, drops} {
		if i > 0 {
			apply(refuses, "another")
		}
		client.gets()
		shown() // so that shared bodies have the name
		apply(module, n.entry(badName))
		if where := shown(); len(where) > 0 {
			r.violate(current, "%s shows %s in %v in spite of a filter", n.name, badName, where)
		}
		client.loses("a filter", client.protocols())
	}
	n.filter = nil
	n.reload()
}

// pry asks for /readyz without a token and with a limited one. Those clients may
// learn the kind of a fault, but no name, data or address.
func (r *run) pry(n *node) {
	forbidden := slices.Concat([]string{hiddenName, badName, spoiled, "127."}, names)
	for _, token := range []string{"", readerToken} {
		res, _ := n.ask(http.MethodGet, "/readyz", token, nil) // the node may not be ready
		if slices.ContainsFunc(forbidden, func(word string) bool { return strings.Contains(string(res.body), word) }) {
			r.violate(discreet, "/readyz of %s tells a client that may not read the status %.400s", n.name, res.body)
		}
	}
}
