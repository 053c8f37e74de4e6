package e2e_test

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// These tests use the dashboard of the first member, and judge each action by what the clients of the others get.

// A storefront is three members in front of one server. That is the origin of the mirror api, and the registry of apps and brief.
type storefront struct {
	t       *testing.T
	cluster *testkit.Cluster
	members []*node
	mirrors []string // the URL of each member's mirror

	version atomic.Int32 // which each answer of the server has
	down    atomic.Bool
}

// The values of Accept that make two variants of a URL.
const asCurl, asBrowser = "*/*", "text/html"

// startStorefront gives the first member these further keys of its admin port.
func startStorefront(t *testing.T, admin object) *storefront {
	testkit.Integration(t, "Chromium")
	s := &storefront{t: t, cluster: newCluster(t, program)}
	s.version.Store(1)
	server := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch name, isApp := strings.CutPrefix(r.URL.Path, "/apps/"); {
		case s.down.Load():
			w.WriteHeader(http.StatusServiceUnavailable)
		case isApp:
			fmt.Fprintf(w, `{"name": %q, "instances": [{"id": "v%d", "address": "10.0.0.%[2]d", "port": 80, "tags": ["round-%[2]d"]}]}`, name, s.version.Load())
		default:
			w.Header().Set("Cache-Control", "max-age=3600")
			w.Header().Set("Vary", "Accept")
			fmt.Fprint(w, "v", s.version.Load())
		}
	}))
	t.Cleanup(server.Close)
	values := filepath.Join(t.TempDir(), "values.yaml")
	testkit.WriteFile(t, values, "services: [{name: colour, document: {is: green}}]\n")
	for range 3 {
		s.cluster.Add()
	}
	for i, member := range s.cluster.Nodes {
		listen := testkit.Address(t)
		config := object{"http": object{"drain": "0s", "timeout": "30s"}, "cache": object{"verify": "30s"}, "registries": []object{
			{"name": "api", "type": "http", "address": server.URL, "listen": listen},
			{"name": "apps", "type": "httpjson", "address": server.URL, "path": "/apps/{name}", "ttl": "1h", "stale_if_error": "96h"},
			{"name": "brief", "type": "httpjson", "address": server.URL, "path": "/apps/{name}", "ttl": "3s", "documents": true},
			{"name": "values", "type": "file", "kind": "value", "path": values},
		}}
		if i == 0 && admin != nil {
			config["admin"] = maps.Clone(admin)
		}
		member.Save(config)
		s.members, s.mirrors = append(s.members, launchAdded(t, member)), append(s.mirrors, "http://"+listen)
	}
	for _, n := range s.members {
		n.serves()
	}
	for _, n := range s.members[1:] {
		n.isSynced()
		n.sees(3)
	}
	s.members[0].awaits("the first member is synced", "/v1/registries/apps/services/web", func(a *answer) bool { return a.ids() == "v1" && !a.Stale })
	return s
}

// body returns what a client gets from a member's mirror.
func (s *storefront) body(member int, target, accept string) string {
	s.t.Helper()
	req, err := http.NewRequest(http.MethodGet, s.mirrors[member]+target, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	req.Header.Set("Accept", accept)
	res, err := browser.Do(req)
	if err != nil {
		s.t.Fatal(err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	return string(body)
}

// othersGet demands a body of both variants of a URL from the other members.
func (s *storefront) othersGet(target, want string) {
	s.t.Helper()
	for member := 1; member < len(s.members); member++ {
		for _, accept := range []string{asCurl, asBrowser} {
			if got := s.body(member, target, accept); got != want {
				s.t.Errorf("edge-%d answers %s for %s with %q, want %q", member+1, target, accept, got, want)
			}
		}
	}
}

// haveInstance demands that the next lookup on each of some nodes gets only this address.
func haveInstance(nodes []*node, in, name, address string) {
	for _, n := range nodes {
		n.t.Helper()
		if a := n.get("/v1/registries/" + in + "/services/" + name); len(a.Instances) != 1 || a.Instances[0].Address != address {
			n.t.Errorf("%s has no instance %s of %s in %s: %v", n.Name, address, name, in, a)
		}
	}
}

// ordered waits until the newest result on the page has these texts.
func (b *tab) ordered(texts ...string) {
	b.t.Helper()
	testkit.Eventually(b.t, "the page has the result", func() error {
		result := b.reads(`document.querySelector(".orders article")?.innerText ?? document.body.innerText`)
		for _, text := range texts {
			if !strings.Contains(result, text) {
				return fmt.Errorf("no %q in:\n%s", text, result)
			}
		}
		return nil
	})
}

// showsFresh lets a client read a service until its page has this instance as fresh. The page itself keeps nothing in use.
func (b *tab) showsFresh(n *node, in, name, address string) {
	b.t.Helper()
	testkit.Eventually(b.t, "the page has "+address+" as fresh", func() error {
		n.get("/v1/registries/" + in + "/services/" + name)
		if page := b.reads("document.body.innerText"); !strings.Contains(page, address+":80") || !strings.Contains(page, "● fresh") {
			return errors.New(page)
		}
		return nil
	})
}

const byAll = "Confirmed by 3 of 3 members."

func TestTheDashboardFindsAndInvalidatesURLs(t *testing.T) {
	t.Parallel()
	s := startStorefront(t, nil)
	targets := []string{"/price", "/caf%c3%a9", "/a//b", "/r?page=2", "/signed?token=hush"}
	for _, target := range targets {
		s.body(0, target, asCurl)
		s.othersGet(target, "v1")
	}
	b := openTab(t, s.members[0].admin+"/ui/#//")
	b.shows("3 of 3 nodes in sync")

	for place, field := range map[string]string{"/entries": "Search names", "/entries?in=disk": "Names and URLs"} {
		b.visit(place)
		for _, c := range [][3]string{{"/price", "/price", "/caf"}, {"café", "/caf%c3%a9", "/price"}, {s.mirrors[0] + "/r?page=2", "/r?page=2", "/caf"}, {"/a//b", "/a//b", "/r?"}} {
			b.fill(field, c[0])
			b.lacks(c[2])
			b.shows(c[1])
		}
	}

	s.version.Store(2)
	for i, shown := range []string{"/price", "/caf%c3%a9", "/a//b", "/r?page=2", "/signed?token=[not shown]"} {
		s.othersGet(targets[i], "v1")
		b.visit("/entries")
		b.click(shown)
		b.shows("All entries of api", "fresh")
		b.lacks("Invalidate (verify)", "hush")
		b.click("Invalidate on all nodes")
		b.ordered("Invalidate (verify): "+shown, byAll)
		s.othersGet(targets[i], "v2")
	}
	b.visit("/changes")
	b.shows("/price", "/signed?token=")
	s.members[1].obeys("invalidate", "--url", "/elsewhere?id=1", "--wait", "all")
	b.shows("/elsewhere?id=1", "sent by edge-2")

	s.version.Store(3)
	b.visit("/invalidate")
	b.fill("What", "url")
	b.fill("URL", s.mirrors[1]+"/price")
	b.enter()
	b.ordered("the URL "+s.mirrors[1]+"/price", byAll)
	s.othersGet("/price", "v3")

	b.fill("URL", "/r")
	b.enter()
	b.ordered("the URL /r", "matched nothing", "only with a query")
	s.othersGet("/r?page=2", "v2")
	b.click("all that begins with /r?")
	b.click("Invalidate on all nodes")
	b.ordered("all that begins with /r?", byAll)
	s.othersGet("/r?page=2", "v3")

	b.visit("/invalidate?by=registry&registry=api")
	b.click("hard")
	b.doubleClick("Invalidate on all nodes")
	b.enter()
	b.shows("Invalidate all of api (hard) on all nodes?")
	b.lacks("Invalidate (hard)")
	s.othersGet("/a//b", "v2")
	b.doubleClick("Yes, invalidate")
	b.ordered("Invalidate (hard): all of api", byAll)
	b.visit("/url?registry=api&url=/a//b")
	b.shows("This node holds no response for this URL.")
	s.othersGet("/a//b", "v3")
}

// reads returns the counts of a node that its clients' lookups of apps raise.
func (s *storefront) reads() string {
	var status registry.NodeStatus
	var page struct{ Entries []struct{ Hits int } }
	for path, into := range map[string]any{"/v1/status": &status, "/v1/entries?registry=apps": &page} {
		if err := json.Unmarshal(s.members[0].ask(http.MethodGet, path, "").body, into); err != nil {
			s.t.Fatal(err)
		}
	}
	return fmt.Sprint(status.Requests, status.Lookups, page)
}

func TestTheDashboardShowsWhatClientsGet(t *testing.T) {
	t.Parallel()
	s := startStorefront(t, nil)
	first, others := s.members[0], s.members[1:]
	haveInstance(s.members, "apps", "web", "10.0.0.1")
	first.get("/v1/values/colour")

	before := s.reads()
	b := openTab(t, first.admin+"/ui/#/entry?registry=apps&name=web")
	b.expectRefusals()
	b.shows("10.0.0.1:80", "● fresh")
	b.visit("/entry?registry=values&name=colour")
	b.shows("Value", "green")
	b.lacks("service", "Instances")
	if after := s.reads(); after != before {
		t.Errorf("the page counts as a client: before %s, and then %s", before, after)
	}

	first.obeys("freeze", "--registry", "apps", "--for", "48h")
	s.version.Store(2)
	first.awaits("the member has the new record", "/v1/registries/apps/services/web?max_age=0s", func(a *answer) bool { return a.ids() == "v2" })
	haveInstance(others, "apps", "web", "10.0.0.1")
	b.visit("/entries?registry=apps")
	b.shows("▲ frozen", "round-1")
	b.lacks("round-2", "● fresh")
	b.click("Include the disk")
	b.shows("in memory and on disk", "▲ frozen")
	b.click("web")
	b.shows("▲ frozen", "10.0.0.1:80")
	var history struct{ Freezes []struct{ Until time.Time } }
	if err := json.Unmarshal(first.ask(http.MethodGet, "/v1/service-history?registry=apps", "").body, &history); err != nil {
		t.Fatal(err)
	}
	b.call("Emulation.setTimezoneOverride", object{"timezoneId": "Asia/Tokyo"}, nil)
	b.visit("/")
	until := history.Freezes[0].Until.In(time.FixedZone("", 9*60*60))
	testkit.Until(t, "the banner and the chart have the end of the freeze", func() bool {
		page := strings.ReplaceAll(b.reads("document.body.innerText"), "Sept", "Sep")
		return strings.Count(page, until.Format("until 2 Jan 2006, 15:04 GMT+9")) == 2
	})
	first.obeys("unfreeze", "--registry", "apps")

	b.visit("/entry?registry=brief&name=db")
	b.shows("This node holds nothing that it may serve")
	b.showsFresh(first, "brief", "db", "10.0.0.2")
	b.click("The document as the registry has it")
	b.shows(`"id": "v2"`)
	s.version.Store(3)
	b.showsFresh(first, "brief", "db", "10.0.0.3")
	b.shows(`"id": "v3"`)
	s.down.Store(true)
	b.shows("▲ stale", "Not fresh, because", "10.0.0.3:80")
	others[0].obeys("invalidate", "db", "--mode", "hard", "--wait", "all")
	b.shows("This node holds nothing that it may serve")
	b.lacks("10.0.0.3")

	first.Kill()
	b.shows("■ does not answer")
}

func TestTheDashboardNamesTheMemberThatLacksAnInvalidation(t *testing.T) {
	t.Parallel()
	s := startStorefront(t, nil)
	process := s.cluster.Add()
	process.Parents = []string{s.members[0].Peer}
	process.Save(object{"http": object{"drain": "0s", "timeout": "30s"}})
	leaf := launchAdded(t, process)
	leaf.serves()
	leaf.awaits("the leaf has the service", "/v1/registries/apps/services/web", func(a *answer) bool { return a.ids() == "v1" && !a.Stale })
	haveInstance(s.members, "apps", "web", "10.0.0.1")
	s.members[2].Kill()

	s.version.Store(2)
	b := openTab(t, leaf.admin+"/ui/#/entry?registry=apps&name=web", s.members[0].admin)
	b.click("Invalidate on all nodes")
	b.ordered("Confirmed by 2 of 3 members.", "▲ edge-3 lacks it")
	haveInstance(s.members[:2], "apps", "web", "10.0.0.2")

	s.version.Store(3)
	b.call("Page.navigate", object{"url": s.members[0].admin + "/ui/#/entry?registry=apps&name=web"}, nil)
	b.shows("edge-1", "10.0.0.2:80")
	// Without its pauses, the page asks as often as it would in more than a minute.
	b.reads(`{ const wait = setTimeout, get = fetch;
		window.asked = 0;
		window.setTimeout = (f, ms) => wait(f, asked > 0 && asked < 40 && ms <= 2000 ? 20 : ms);
		window.fetch = (url, options) => (asked += url.includes("/invalidations/"), get(url, options)) }`)
	b.click("Invalidate on all nodes")
	b.ordered("Confirmed by 2 of 3 members.", "▲ edge-3 has not confirmed it yet")
	testkit.Until(t, "the page goes on asking", func() bool { return b.reads("asked >= 40") == "true" })
	back := launchAdded(t, s.members[2].Node)
	back.serves()
	b.ordered(byAll, "● edge-3")
	back.isSynced()
	haveInstance([]*node{s.members[1], back}, "apps", "web", "10.0.0.3")
}

func TestTheDashboardWithTokens(t *testing.T) {
	t.Parallel()
	token := func(name, secret string, rules ...string) object {
		entry := object{"name": name, "sha256": fmt.Sprintf("%x", sha256.Sum256([]byte(secret))), "scopes": []string{"read", "invalidate"}}
		if rules != nil {
			entry["read"] = rules
		}
		return entry
	}
	s := startStorefront(t, object{"tokens": []object{token("operator", "secret-of-the-operator"), token("pricing", "secret-of-pricing", "api/price", "api/*html")}})
	for _, target := range []string{"/price", "/payroll"} {
		s.body(0, target, asBrowser)
		s.othersGet(target, "v1")
	}
	b := openTab(t, s.members[0].admin+"/ui/#/invalidate?by=url&text=/payroll")
	b.expectRefusals()
	signIn := func(secret string) {
		t.Helper()
		testkit.Until(t, "the field has the focus", func() bool { return b.reads("document.activeElement.name") == "token" })
		b.reads("document.activeElement.select()")
		b.types(secret)
		b.enter()
		b.settle()
	}
	signIn("пароль")
	b.shows("The token is wrong.")
	signIn("secret-of-the-operator")
	b.visit("/changes")
	b.shows("live,")
	b.visit("/invalidate?by=url&text=/payroll")
	s.version.Store(2)
	b.click("Invalidate on all nodes")
	b.ordered("the URL /payroll", byAll)
	s.othersGet("/payroll", "v2")
	b.visit("/changes")
	b.shows("/payroll")

	b.click("Sign out")
	signIn("secret-of-pricing")
	b.shows("Nothing has changed since")
	b.visit("/invalidate")
	b.shows("Nothing yet.")
	b.visit("/")
	b.shows("token pricing may read only some names")
	if alerts := b.reads(`document.querySelectorAll(".alert").length`); alerts != "0" {
		t.Errorf("the overview of a token with rules has %s alerts", alerts)
	}
	b.click("Show the entries")
	b.fill("Search names", "/price")
	b.shows("/price", "Accept: text/html")
	b.lacks("price#", "payroll")
	b.click("/price")
	s.othersGet("/price", "v1")
	b.click("Invalidate on all nodes")
	b.ordered("Invalidate (verify): /price", byAll)
	b.lacks("matched nothing")
	s.othersGet("/price", "v2")
}
