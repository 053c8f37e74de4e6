package e2e_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

const depotScript = `/* edgecache {name: depot, kind: adapter} */
export async function poll() {
  const response = await fetch(config.url);
  if (!response.ok) throw new Error("status " + response.status);
  return (await response.json()).filter((name) => name.startsWith(config.prefix)).map((name) => ({
    name, instances: [{ id: "one", address: "10.0.0.1", port: 80, health: config.health }],
  }));
}`

const tenantScript = `/* edgecache {name: tenant, kind: filter, needs: {query: [tenant]}} */
export const filter = (instances, request) => request.query.tenant === config.tenant ? instances : [];`

// An appRegistry has some services, and makes the configuration of the nodes that read it through a script.
type appRegistry struct {
	t        *testing.T
	url, dir string
	names    atomic.Value // their JSON; "": the registry is down
}

type appSettings struct{ prefix, health, tenant string }

var goodSettings = appSettings{"app-", "passing", "shop"}

const appNames = `["app-a", "app-b"]`

func newAppRegistry(t *testing.T) *appRegistry {
	d := &appRegistry{t: t, dir: t.TempDir()}
	d.names.Store(appNames)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if names := d.names.Load(); names == "" {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else {
			fmt.Fprint(w, names)
		}
	}))
	t.Cleanup(server.Close)
	d.url = server.URL
	testkit.WriteFile(t, filepath.Join(d.dir, "depot.js"), depotScript)
	testkit.WriteFile(t, filepath.Join(d.dir, "tenant.js"), tenantScript)
	return d
}

// sections believe an empty answer at once, so that a record which is not kept goes within the test.
func (d *appRegistry) sections(s appSettings) string {
	return fmt.Sprintf(`cache: {empty: {confirm: 1, grace: 0s}, recheck: {min: 100ms, max: 200ms}}
registries: [{name: depot, type: wasm, plugin: "%[1]s/depot.js", config: {url: %[2]q, prefix: %[3]s, health: %[4]s}, allow: [%[2]q], poll: 200ms}]
filters: [{name: tenant, plugin: "%[1]s/tenant.js", config: {tenant: %[5]s}, min_keep: 0}]
`, d.dir, d.url, s.prefix, s.health, s.tenant)
}

func (d *appRegistry) startAlone() *node {
	d.t.Helper()
	alone := testkit.NewNode(d.t, program, testkit.Address(d.t), testkit.Address(d.t))
	d.configure(alone, goodSettings)
	n := launchAdded(d.t, alone)
	n.serves()
	n.givesApps(1)
	return n
}

func (d *appRegistry) configure(n *testkit.Node, s appSettings) {
	n.Configure(fmt.Sprintf("http: {listen: %q, drain: 0s, timeout: 30s}\nadmin: {listen: %q}\n", n.Data, n.Admin) + d.sections(s))
}

// restart gives a node other settings. It stops the node unless that has ended.
func (d *appRegistry) restart(n *node, s appSettings) {
	d.t.Helper()
	if n.Running() {
		n.stop()
	}
	d.configure(n.Node, s)
	n.Start()
	n.AwaitOK(n.data + "/healthz")
}

func (n *node) givesApps(instances int) {
	n.t.Helper()
	for _, name := range []string{"app-a", "app-b"} {
		n.awaits(fmt.Sprint(name, " has instances: ", instances), "/v1/services/"+name+"?tenant=shop", func(a *answer) bool {
			return len(a.Instances) == instances && (a.status == http.StatusOK || a.status == http.StatusNotFound)
		})
	}
}

// reportsLoss waits for a state, and returns the text of the fault. The plugin "" stands for no fault.
func (n *node) reportsLoss(plugin string, ready bool) (text string) {
	n.t.Helper()
	testkit.Eventually(n.t, fmt.Sprintf("%s reports a loss of %q, and is ready: %t", n.Name, plugin, ready), func() error {
		a := n.ask(http.MethodGet, "/v1/status", "")
		text = ""
		for _, fault := range a.Degraded {
			if strings.Contains(fault, "runs with another module") {
				text += fault
			}
		}
		if a.Ready != ready || (text == "") != (plugin == "") || text != "" && !strings.HasPrefix(text, "plugin "+plugin) {
			return errors.New(strings.Join(a.Degraded, "\n"))
		}
		return nil
	})
	return text
}

// runsRemedy runs the command of a fault as it is printed.
func runsRemedy(t *testing.T, fault string) {
	t.Helper()
	printed := regexp.MustCompile("`edgecache ([^`]+)`").FindStringSubmatch(fault)
	if code, stdout, stderr := command(t, strings.Fields(printed[1])...); code != 0 {
		t.Fatalf("%s: exit code %d: %s%s", printed[0], code, stdout, stderr)
	}
}

func TestARollingRestartStopsAtAPluginThatLosesTheServices(t *testing.T) {
	testkit.WithoutRace(t) // each node compiles two engines
	t.Parallel()
	d := newAppRegistry(t)
	all := startNodes(t, 3, d.sections(goodSettings))
	for _, n := range all {
		n.reportsLoss("", true)
		n.givesApps(1)
	}
	first, findsNothing := all[0], appSettings{"apps-", "passing", "shop"}

	d.restart(first, appSettings{"app-", "critical", "shop"})
	if fault := first.reportsLoss("depot", false); !strings.Contains(fault, "critical") {
		t.Errorf("the fault does not name the cause: %s", fault)
	}
	first.Kill()
	d.restart(first, findsNothing)
	first.reportsLoss("depot", false)
	all[1].givesApps(1)

	d.restart(first, appSettings{"app-", "passing", "shoq"})
	first.reportsLoss("tenant", false)
	first.givesApps(0) // the former settings do not run
	d.restart(first, goodSettings)
	first.reportsLoss("", true)
	first.givesApps(1)

	first.stop()
	if err := os.RemoveAll(filepath.Join(first.Dir, "data")); err != nil {
		t.Fatal(err)
	}
	d.restart(first, findsNothing)
	fault := first.reportsLoss("depot", false)
	all[1].givesApps(1)

	runsRemedy(t, fault)
	first.reportsLoss("", true)
	d.restart(all[1], findsNothing) // it finds that version accepted
	all[1].reportsLoss("", true)
	all[1].givesApps(0)
}

func TestARestartedMemberFollowsARegistryThatHasLostServicesMeanwhile(t *testing.T) {
	testkit.WithoutRace(t) // each node compiles two engines
	t.Parallel()
	d := newAppRegistry(t)
	all := startNodes(t, 2, d.sections(goodSettings))
	for _, n := range all {
		n.reportsLoss("", true)
		n.givesApps(1)
	}
	for i, n := range all {
		n.stop()
		if i == 0 {
			d.names.Store(`["app-c"]`)
		}
		d.restart(n, appSettings{"app", "passing", "shop"})
		n.reportsLoss("", true)
		n.givesApps(0)
	}
}

func TestANodeThatIsAloneTakesItsFilesAsTheyAre(t *testing.T) {
	t.Parallel()
	d := newAppRegistry(t)
	n := d.startAlone()
	d.restart(n, appSettings{"apps-", "passing", "shop"})
	n.givesApps(0)
	n.reportsLoss("", true)
}

func TestAnAdapterThatIsReloadedInAnOutageFollowsTheRegistryAfterIt(t *testing.T) {
	t.Parallel()
	d := newAppRegistry(t)
	n := d.startAlone()

	d.names.Store("")
	d.configure(n.Node, appSettings{"app", "passing", "shop"})
	if a := n.ask(http.MethodPost, "/v1/config/reload", ""); a.status >= http.StatusMultipleChoices {
		t.Fatalf("the reload has the status %d", a.status)
	}
	n.givesApps(1)
	d.names.Store(`["app-c"]`)
	n.givesApps(0)
	n.reportsLoss("", true)
}

func TestAVersionThatFailsItsTrialIsNeitherAStandardNorAFallback(t *testing.T) {
	testkit.WithoutRace(t) // each node compiles two engines
	t.Parallel()
	d := newAppRegistry(t)
	all := startNodes(t, 2, d.sections(goodSettings))
	for _, n := range all {
		n.reportsLoss("", true)
		n.givesApps(1)
	}
	first, module := all[0], filepath.Join(d.dir, "depot.js")
	startBad := func() { // it loses the former names and has others, which the former version would lose in turn
		testkit.WriteFile(t, module, strings.Replace(depotScript, "name, instances", `name: name + "-x", instances`, 1))
		d.restart(first, goodSettings)
		first.reportsLoss("depot", false)
	}

	startBad()
	testkit.WriteFile(t, module, "no script")
	d.restart(first, goodSettings)
	first.reportsLoss("", true)
	first.givesApps(1)

	for _, path := range []string{"/v1/config/reload", "/v1/plugins/depot/reload"} {
		startBad()
		testkit.WriteFile(t, module, depotScript)
		if a := first.ask(http.MethodPost, path, ""); a.status != http.StatusOK {
			t.Fatalf("%s has the status %d", path, a.status)
		}
		first.reportsLoss("", true)
		first.givesApps(1)
	}

	startBad() // a reload that is no better is still judged by the witness
	testkit.WriteFile(t, module, strings.Replace(depotScript, "config.health", `"critical"`, 1))
	first.ask(http.MethodPost, "/v1/config/reload", "")
	testkit.Until(t, "the witness judges the next version", func() bool { return strings.Contains(first.reportsLoss("depot", false), "critical") })
}
