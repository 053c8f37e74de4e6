package e2e_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestTheDashboardOfACluster(t *testing.T) {
	t.Parallel()
	const hostile = `<img src=x onerror="document.title='it ran'">`
	services := filepath.Join(t.TempDir(), "services.yaml")
	testkit.WriteFile(t, services, fmt.Sprintf(`services: [{name: web, instances: [{address: 10.0.0.1, port: 80}]},
  {name: %q, instances: [{address: 10.0.0.2, port: 80}]}, {name: "invoice\u202Egpj.exe", instances: [{address: 10.0.0.3, port: 80}]}]`, hostile))
	origin := testkit.NewServer(t, http.NotFoundHandler())
	t.Cleanup(origin.Close)
	nodes := startNodes(t, 3, fmt.Sprintf(`registries: [{name: services, type: file, path: %q, warm: [all]},
  {name: api, type: http, address: %q, listen: "127.0.0.1:0"}]`, services, origin.URL))
	nodes[0].warm([]string{"web"})

	// The test has no mouse, so each thing that it does can be done by keyboard.
	b := openTab(t, nodes[0].admin+"/")
	b.shows("3 of 3 nodes in sync", "edge-1 this node", "edge-3", "services file", "Hit ratio", "Upstream calls", "Registries and mirrors", "api 127.0.0.1:",
		"Outage coverage", "Would be answered in an outage")

	b.reach("Entries")
	b.enter()
	b.shows(hostile, `invoice\u202egpj.exe`, "3 entries in memory")
	b.reach("Search names, URLs and tags")
	b.types("SRC=X")
	b.shows("1 of 3 entries in memory")
	b.reach(hostile)
	b.enter()
	b.shows("All entries of services", "10.0.0.2:80", "Nobody reads it at the moment.")
	watch, err := browser.Get(nodes[0].data + "/v1/watch?prefix=%3Cimg")
	if err != nil {
		t.Fatal(err)
	}
	defer watch.Body.Close()
	b.shows("watch of names that begin with <img")
	b.reach("127.0.0.1")
	b.enter()
	b.shows("What 127.0.0.1 reads", "names that begin with <img")
	b.reads("history.back()")
	b.shows("All entries of services")
	b.reach("Invalidate on all nodes")
	b.enter()
	b.shows("Invalidate (verify): "+hostile, "Confirmed by 3 of 3 members.", "● edge-1", "● edge-2", "● edge-3")

	b.reach("Changes")
	b.enter()
	b.shows("invalidated (verify)", hostile, "127.0.0.1")
	nodes[1].ask(http.MethodPost, "/v1/invalidate", `{"services":[{"name":"web"}]}`)
	b.shows("any", "sent by edge-2")
	b.reach("edge-2")
	b.enter()
	b.shows("The whole fleet", "services", "reachable")

	b.visit("/url?registry=api&url=/a")
	b.shows("/a", "This node holds no response for this URL.")

	var view struct{ Members []struct{ Address string } }
	if err := json.Unmarshal(nodes[0].ask(http.MethodGet, "/v1/members", "").body, &view); err != nil {
		t.Fatal(err)
	}
	start(t, strings.Replace(loopback, "edge-1", "shop", 1)+fmt.Sprintf("parent: {address: [%q]}", view.Members[1].Address))
	b.reach("Fleet")
	b.enter()
	b.shows("1 leaf", "All leaves", "shop")
	b.reach("Leaves of edge-2")
	b.enter()
	testkit.Until(t, "the leaf is in the tree", func() bool { return strings.Contains(b.reads(`document.querySelector(".tree").innerText`), "shop") })
	b.reach("Search names")
	b.types("depot")
	b.shows("No such leaf is connected.")
	b.reach("Show only members with problems")
	b.enter()
	b.shows("No member has a problem.")

	nodes[2].stop()
	testkit.Until(t, "only the stopped member is in the tree", func() bool {
		tree := b.reads(`document.querySelector(".tree")?.innerText ?? ""`)
		return strings.Contains(tree, "edge-3") && !strings.Contains(tree, "edge-2")
	})
	b.reach("Invalidate")
	b.enter()
	b.reach("Name")
	b.types("web")
	b.enter()
	b.shows("Invalidate (verify): web", "● edge-1", "● edge-2")
	if title := b.reads("document.title"); title != "Invalidate · edge-1" {
		t.Errorf("the page has the title %q", title)
	}

	origin.Close()
	b.reach("Overview")
	b.enter()
	var status struct{ Mirrors []struct{ Listen string } }
	if err := json.Unmarshal(nodes[0].ask(http.MethodGet, "/v1/status", "").body, &status); err != nil {
		t.Fatal(err)
	}
	testkit.Until(t, "the overview counts the requests that fail", func() bool {
		if res, err := browser.Get("http://" + status.Mirrors[0].Listen + "/uncached"); err == nil {
			res.Body.Close()
		}
		return strings.Contains(b.reads(`document.querySelector(".source.down")?.innerText ?? ""`), "\n0 % of the requests")
	})
	b.shows("What clients get now")
}
