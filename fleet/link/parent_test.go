package link_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func TestAPolicyEndsAndRefusesTheLeavesThatItExcludes(t *testing.T) {
	t.Parallel()
	for want, row := range map[string]struct {
		token  string
		change func(*link.Policy)
	}{
		"it has no http.tokens":       {"", func(p *link.Policy) { p.Loopback = false }},
		"its leaves.max is 0":         {"edge", func(p *link.Policy) { p.Max = 0 }},
		"token edge is not among":     {"edge", func(p *link.Policy) { p.Tokens = []string{"other"} }},
		"not among its leaves.tokens": {"edge", func(p *link.Policy) { p.Tokens = nil }},
	} {
		p := openParent(t, "core")
		o := dialing(p.Addr())
		if row.token != "" {
			o = withToken(t, o, row.token)
		}
		l := openLeaf(t, "leaf", o)
		l.awaitParent(t, "core")
		stricter := policy()
		row.change(&stricter)
		p.SetPolicy(stricter)
		l.awaitProblem(t, "it refuses this leaf: ")
		l.awaitProblem(t, want)
	}
}

func TestALeafThatGoesFreesItsPlace(t *testing.T) {
	t.Parallel()
	p := openParent(t, "core", func(_ *parent, o *link.ParentSetup) { o.Policy.Max, o.Policy.PerToken = 2, 1 })
	as := func(token string) *leaf { return openLeaf(t, token, withToken(t, dialing(p.Addr()), token)) }
	first := as("a")
	first.awaitParent(t, "core")
	second := as("a")
	second.awaitProblem(t, "leaves.per_token")
	as("b").awaitParent(t, "core")
	third := as("c")
	third.awaitProblem(t, "leaves.max")
	third.Close()
	first.Close()
	second.awaitParent(t, "core")
}

func TestALeafBelowALeafNeverGetsMoreThanThatHas(t *testing.T) {
	t.Parallel()
	reading := func(rule string) func(*parent, *link.ParentSetup) {
		return func(p *parent, _ *link.ParentSetup) { p.reads, _ = registry.ParseReads([]string{rule}) }
	}
	core := openParent(t, "core", reading("consul/shop-*"))
	site := openLeaf(t, "site", withToken(t, dialing(core.Addr()), "admin"))
	atSite := openParent(t, "site", below(site), reading("*/*-web"))
	till := openLeaf(t, "till", withToken(t, dialing(atSite.Addr()), "admin"))
	rights := func() *link.Rights {
		if conns, _, _ := till.seen(); len(conns) > 0 {
			return conns[len(conns)-1].Rights()
		}
		return &link.Rights{}
	}
	testkit.Until(t, "the right to invalidate", func() bool { return rights().Invalidate })
	if r := rights(); !r.MayRead("consul", "shop-web") || r.MayRead("consul", "shop-db") || r.MayRead("consul", "bank-web") {
		t.Errorf("it may read %s", r.ReadRules())
	}
	site.SetOptions(withToken(t, dialing(core.Addr()), "reader"))
	testkit.Until(t, "the end of the right to invalidate", func() bool { return !rights().Invalidate })
}

func TestTheLongestFramesCrossARealConnection(t *testing.T) {
	t.Parallel()
	p := openParent(t, "core")
	l := openLeaf(t, "leaf", dialing(p.Addr()))
	for _, way := range []struct {
		from, to *recorder
		size     int
	}{{&p.recorder, &l.recorder, link.MaxFrame}, {&l.recorder, &p.recorder, link.MaxFrameUp}} {
		testkit.Until(t, "the connection", func() bool { conns, _, _ := way.from.seen(); return len(conns) > 0 })
		conns, _, _ := way.from.seen()
		conns[0].Send([]byte(strings.Repeat("A", way.size)))
		testkit.Until(t, "the frame", func() bool { _, frames, _ := way.to.seen(); return len(frames) == 1 && len(frames[0]) == way.size })
	}
}
