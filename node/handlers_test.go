package node

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
)

// handlerScript returns a handler that puts a word before each body.
func handlerScript(word string) string {
	return fmt.Sprintf("/* edgecache\nname: wrap\nkind: handler\n*/\nexport default { fetch: async (request) => new Response(%q + await (await fetch(request)).text()) };", word+" ")
}

func handlerFile(t *testing.T, word string) string {
	testkit.WithoutRace(t) // one goroutine compiles the engine, ten times as slowly
	return testkit.Files(t, "wrap.js", handlerScript(word))
}

func mirrorEntry(name, origin, listen string) string {
	return fmt.Sprintf("{name: %s, type: http, address: %q, listen: %q, rate: 0}", name, origin, listen)
}

func TestKeysThatDoNotSuitTheKindOfAnEntryAreRefused(t *testing.T) {
	handler := fmt.Sprintf("plugin: %q, ", handlerFile(t, "x"))
	head := "registries: [" + mirrorEntry("api", "http://127.0.0.1:1", "127.0.0.1:0") + "]\n"
	n := openFleetNode(t, "n", openPort+head+"filters: [{name: f, "+handler+"allow: [api], on_failure: closed}]")
	if len(n.filters()) != 0 || n.Plugins()[0].Kind != "handler" {
		t.Errorf("filters of lookups: %v; status: %+v", n.filters(), n.Plugins())
	}
	for keys, want := range map[string]string{
		"name: f, " + handler + "may: [drop]":                  "may: the plugin is a handler",
		"name: f, " + handler + "min_keep: 2":                  "min_keep: the plugin is a handler",
		"name: f, " + handler + "on_failure: open":             "always fails closed",
		"name: f, " + handler + "allow: [apis]":                `"apis" is no mirror of this node; some of [api] expected`,
		"name: f, " + handler + "registries: [\"web*\"]":       "[web*] matches none; this node has [api]",
		"name: f, plugin: builtin:zone-affinity":               "an entry keeps its kind",
		"name: g, plugin: builtin:zone-affinity, allow: [api]": "allow: only a handler fetches",
	} {
		testkit.WriteFile(t, n.file, n.head+openPort+head+"filters: [{"+keys+"}]")
		if _, err := n.reloadAll(t.Context(), true); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", keys, err, want)
		}
	}
	if err := Check(parseConfig(t, "filters: [{name: f, "+handler+"}]"), Options{}); err == nil || !strings.Contains(err.Error(), "matches none") {
		t.Errorf("check of a handler without a mirror: %v", err)
	}
}

func TestAMirrorAnswersThroughItsHandlerDuringEachReload(t *testing.T) {
	origin, stays, comes := newStoreOrigin(t), testkit.Address(t), testkit.Address(t)
	scripts := []string{handlerFile(t, "handled"), handlerFile(t, "handled ")}
	version := func(round int) string {
		mirrors, covered := mirrorEntry("a", origin.URL, stays), "a"
		if round%2 == 1 {
			mirrors, covered = mirrors+", "+mirrorEntry("b", origin.URL, comes), "a, b"
		}
		return openPort + fmt.Sprintf("registries: [%s]\nfilters: [{name: h%d, plugin: %q, registries: [%s]}]\n", mirrors, round/4, scripts[round/2%2], covered)
	}
	n := openFleetNode(t, "n", version(0))
	var clients sync.WaitGroup
	done := make(chan struct{})
	defer clients.Wait()
	defer close(done)
	for _, address := range []string{stays, comes} {
		clients.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
				}
				got, _ := exchange(address, "GET /a?max-age=60")
				if handled := strings.HasPrefix(got, "200 handled"); !handled && (address == stays || strings.HasPrefix(got, "200")) {
					t.Errorf("the mirror at %s answers %q", address, got)
					return
				}
			}
		})
	}
	for round := 1; round <= 12; round++ {
		n.budget = func(uint64) { // The mirrors have the new configuration by now, and the plugins do not.
			if got, _ := exchange([]string{stays, comes}[round%2], "GET /a?max-age=60"); !strings.HasPrefix(got, "200 handled") {
				t.Errorf("in the middle of reload %d: %q", round, got)
			}
		}
		n.reloadWith(t, version(round))
	}
}

func TestWhichHandlersMeetTheNeedsOfAMirror(t *testing.T) {
	named := func(name, mirror string, services ...string) web.Named {
		return web.Named{Name: name, Registries: []string{mirror}, Services: services}
	}
	needs, last := []neededPlugin{{Name: "login", Services: []string{"a/*", "b"}}, {Name: "join"}}, named("join", "api", "x")
	for _, row := range []struct {
		list  []web.Named
		lacks string
	}{
		{[]web.Named{named("login", "api", "a/*", "b"), last}, ""},
		{[]web.Named{named("own", "*"), named("login", "a*"), last}, ""},
		{[]web.Named{named("login", "api", "a*", "?"), last}, ""},
		{nil, "login"},
		{[]web.Named{named("login", "other"), last}, "login"},
		{[]web.Named{named("login", "api", "a/*"), last}, "login"},
		{[]web.Named{named("login", "api", "a/?", "b"), last}, "login"},
		{[]web.Named{named("login", "api", "a/b*", "b"), last}, "login"},
		{[]web.Named{last, named("login", "api")}, "join"},
	} {
		lacks := ""
		if need := unmet(needs, row.list, "api"); need != nil {
			lacks = need.Name
		}
		if lacks != row.lacks {
			t.Errorf("%v lacks %q, want %q", row.list, lacks, row.lacks)
		}
	}
}

func TestALeafThatLacksOrLagsBehindAHandlerRefusesItsMirror(t *testing.T) {
	t.Parallel()
	origin, ours, theirs := newStoreOrigin(t), newWorkshop(t, 1), newWorkshop(t, 2)
	script, token := handlerFile(t, "first"), "the-token-of-leaves"
	entry := func(w workshop, keys string) string {
		return w.trusted() + fmt.Sprintf("filters: [{name: wrap, plugin: %q, managed: true, %s}]\n", script, keys)
	}
	member := openFleetNode(t, "core", fmt.Sprintf("http: {listen: \"127.0.0.1:0\", tokens: [{name: edge, sha256: %x, scopes: [read]}]}\nleaves: {tokens: [edge]}\n%sregistries: [%s]\n",
		sha256.Sum256([]byte(token)), asParent, mirrorEntry("api", origin.URL, "127.0.0.1:0"))+entry(ours, ""))
	below := func(parent fleetNode, keys string) string {
		return fmt.Sprintf("%sparent: {address: [%q], %s}\nmirrors: [{name: api, listen: \"127.0.0.1:0\", address: %q}]\n", openPort, parent.Addrs().Peer, keys, origin.URL)
	}
	site := openFleetNode(t, "site", below(member, "token_file: "+testkit.Files(t, "token", token))+"leaves: {listen: \"127.0.0.1:0\"}\n")
	shop := openFleetNode(t, "shop", below(site, "")+entry(ours, `services: ["a*"]`))
	wary := openFleetNode(t, "wary", below(site, "")+entry(theirs, ""))
	const read = "GET /a?max-age=60"
	for _, leaf := range []fleetNode{site, shop} {
		leaf.awaitProblem(t, `{name: wrap, plugin: …, registries: [api], services: ["*"]}`)
		leaf.willAnswer(t, "503 wrap", read)
		leaf.mustAnswer(t, "503 wrap", "PUT /b two")
	}
	shop.reloadWith(t, below(site, "")+entry(ours, ""))
	shop.willAnswer(t, "200 first one", read)
	wary.willAnswer(t, "200 first one", read)

	ours.roll(member, "wrap", handlerScript("second"), "name: wrap\nkind: handler\n")
	shop.willAnswer(t, "200 second one", read)
	wary.willAnswer(t, "503 ", read)
	if len(wary.filters()) > 0 {
		t.Error("a handler that lags is among the filters of lookups")
	}
}

func TestAHandlerThatFailsIsAFault(t *testing.T) {
	testkit.WithoutRace(t)
	script := testkit.Files(t, "json.js", "/* edgecache {name: json, kind: handler} */\nexport default { fetch: async (request) => Response.json(await (await fetch(request)).json()) };")
	n := openFleetNode(t, "n", openPort+fmt.Sprintf("registries: [%s]\nfilters: [{name: h, plugin: %q}]\n", mirrorEntry("api", originOf(t, "<html>"), "127.0.0.1:0"), script))
	if faults := n.Status().Faults; len(faults) > 0 {
		t.Errorf("before the first request: %+v", faults)
	}
	n.willAnswer(t, "502 has failed", "GET /a")
	awaitMatch(t, "handler_failing h .*plugin failures h", func() string { return fmt.Sprint(n.Status().Faults) })
}
