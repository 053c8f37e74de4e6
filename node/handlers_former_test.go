package node

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// chainsWith takes one word of [membersWith].
func chainsWith(word string) handlerChains { return announcedChains(membersWith(word)[0].Said) }

func TestAMemberGivesUpAHandlerOnlyWithMostMembers(t *testing.T) {
	for _, row := range []struct {
		had, members string
		silent       int
		refuses      bool
	}{
		{"-", "-", 2, false},
		{"h", "h", 2, false},
		{"h:a", "x,h", 2, false},
		{"h", "-", 0, false},
		{"h", "-", 2, true},
		{"h", "h:a", 2, true},
		{"a,b", "b,a", 2, true},
		{"h", "- h", 0, true},
		{"h", "- h", 1, true},
		{"h", "- -", 1, false},
		{"h", "- - h", 0, false},
		{"h", "- - h", 2, true},
	} {
		members := membersWith(row.members)
		vote := func() *handlerVote { return &handlerVote{peers: members[1:], silent: row.silent} }
		got := handlerMemory{chains: chainsWith(row.had)}.after(announcedChains(members[0].Said), vote)
		if len(got.dropped) > 0 != row.refuses {
			t.Errorf("%+v: %v", row, got.dropped)
		}
		if undone := got.after(chainsWith(row.had), vote); row.refuses && len(undone.dropped) > 0 {
			t.Errorf("%+v, with the former file again: %v", row, undone.dropped)
		}
	}
	vote := handlerVote{peers: membersWith("- h")}
	if vote.peers[0].Said.Registries = nil; vote.givesUp(handlerFact{Mirror: "api", Handler: "h"}) {
		t.Error("a member without the mirror has decided the vote")
	}
}

func TestNoMemberOrLeafServesWithoutItsGuardUntilMostMembersHaveRemovedIt(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	const read, refused, guarded = "GET /a?max-age=3600", `503 the handler "guard"`, "200 guarded one"
	origin, guard := newStoreOrigin(t), fmt.Sprintf("filters: [{name: guard, plugin: %q}]\n", handlerFile(t, "guarded"))
	peers := []string{testkit.Address(t), testkit.Address(t), testkit.Address(t)}
	bare := func(i int) string { return memberOf(origin.URL, peers[i], peers[0]) }
	a, b, c := openFleetNode(t, "a", bare(0)+guard), openFleetNode(t, "b", bare(1)+guard), openFleetNode(t, "c", bare(2)+guard)
	bareLeaf := fmt.Sprintf("%sparent: {address: [%q]}\nmirrors: [{name: api, listen: \"127.0.0.1:0\", address: %q}]\n", openPort, peers[0], origin.URL)
	leaf := openFleetNode(t, "leaf", bareLeaf+guard)
	for _, n := range []fleetNode{a.joined(t), b.joined(t), c.joined(t), leaf} {
		n.willAnswer(t, guarded, read)
	}

	a.budget = func(uint64) { a.mustAnswer(t, refused, read) } // in the middle of the reload
	a.reloadWith(t, bare(0))
	a.mustAnswer(t, refused, read)
	leaf.reloadWith(t, bareLeaf)
	leaf.mustAnswer(t, refused, read)
	for _, n := range []fleetNode{c, b, a} {
		n.Close()
	}
	leaf = leaf.restarted(t)
	leaf.mustAnswer(t, refused, read)

	c = c.opened(t, bare(2)) // it has never lacked the guard, and hears nobody
	c.mustAnswer(t, refused, read)
	c = c.restarted(t)
	c.mustAnswer(t, refused, "PUT /b two")
	c.awaitProblem(t, "if the change is meant")
	if in, _ := c.inheritedMirror("api"); len(in.Handlers) != 1 {
		t.Errorf("leaves would learn the handlers %v", in.Handlers)
	}
	c.reloadWith(t, bare(2)+guard)
	c.mustAnswer(t, guarded, read)

	a, b = a.opened(t, bare(0)), b.opened(t, bare(1))
	b.willAnswer(t, "200 one", read)
	c.mustAnswer(t, guarded, read)
	c.reloadWith(t, bare(2))
	for _, n := range []fleetNode{a, c, leaf} {
		n.willAnswer(t, "200 one", read)
	}
	a.Close()
	b.Close()
	c = c.restarted(t)
	c.mustAnswer(t, "200 one", read)

	testkit.WriteFile(t, c.config.InDataDir(formerHandlersFile), "{")
	c.restarted(t).mustAnswer(t, "503 this member is new", read)
}

func TestARequestThatBeganBeforeAReloadDoesNotPassTheDroppedGuard(t *testing.T) {
	t.Parallel()
	asked, reloaded := make(chan struct{}), make(chan struct{})
	ask, goOn := sync.OnceFunc(func() { close(asked) }), sync.OnceFunc(func() { close(reloaded) })
	defer goOn()
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			ask()
			<-reloaded
		}
		fmt.Fprint(w, "one")
	}))
	slow := fmt.Sprintf("{name: slow, plugin: %q, services: [b]}",
		testkit.Files(t, "slow.js", `export default { async fetch(request, env, ctx) { await fetch(new URL("/slow", request.url)); return ctx.admit(); } };`))
	both := fmt.Sprintf("filters: [%s, {name: guard, plugin: %q, services: [a, b]}]\n", slow, handlerFile(t, "guarded"))
	first := testkit.Address(t)
	n := openFleetNode(t, "n", memberOf(origin.URL, first, first)+both)
	openFleetNode(t, "other", memberOf(origin.URL, "127.0.0.1:0", first)+both).joined(t).willAnswer(t, "200 guarded one", "GET /a")
	n.willAnswer(t, "200 guarded one", "GET /a")
	answer := make(chan string, 1)
	go func() {
		got, _ := exchange(n.Status().Mirrors[0].Listen, "GET /b")
		answer <- got
	}()
	select {
	case <-asked:
	case got := <-answer:
		t.Fatalf("before the reload: %q", got)
	}
	n.reloadWith(t, memberOf(origin.URL, first, first)+"filters: ["+slow+"]\n")
	goOn()
	if got := <-answer; !strings.HasPrefix(got, "503") {
		t.Errorf("got %q", got)
	}
}

func TestANodeWithoutOtherMembersDropsAHandlerAsItsFileSays(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	origin, peer := originOf(t, "one"), testkit.Address(t)
	guard := fmt.Sprintf("filters: [{name: guard, plugin: %q}]\n", handlerFile(t, "guarded"))
	for _, bare := range []string{openPort + "registries: [" + mirrorEntry("api", origin, "127.0.0.1:0") + "]\n", memberOf(origin, peer, peer)} {
		n, answers := openFleetNode(t, "n", bare+guard), fleetNode.mustAnswer
		if n.gossip != nil { // a cluster of one must be synced first
			answers = fleetNode.willAnswer
		}
		answers(n, t, "200 guarded one", "GET /a")
		n.reloadWith(t, bare)
		answers(n, t, "200 one", "GET /a")
		n.reloadWith(t, bare+guard)
		n.Close()
		answers(n.opened(t, bare), t, "200 one", "GET /a")
	}
}
