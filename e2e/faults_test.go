package e2e_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	faults "github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/testkit"
)

// faultRows says how each kind of fault reaches the operator.
var faultRows = map[faults.Kind]struct {
	summary string // in /readyz without a token
	alert   string // the only one that fires, without "Edgecache"
	series  string // the part's own metric and its value, if the alert reads that
	probed  bool   // doctor finds it with a check of its own, and must not tell it twice
}{
	faults.Draining:           {summary: "draining", alert: "Fault"},
	faults.Loading:            {summary: "loading", alert: "Fault"},
	faults.Unsynced:           {summary: "unsynced", alert: "Unsynced", series: "edgecache_gossip_synced 0", probed: true},
	faults.RegistryDown:       {summary: "registry down", alert: "RegistryDown", series: "edgecache_registry_up 0"},
	faults.RegistryRefuses:    {summary: "registry degraded", alert: "CredentialRefused"},
	faults.RegistryDegraded:   {summary: "registry degraded", alert: "Fault"},
	faults.RegistryPolled:     {summary: "registry degraded", alert: "Fault"},
	faults.OriginFailing:      {summary: "registry degraded", alert: "Fault"},
	faults.AddressDown:        {summary: "registry degraded", alert: "Fault"},
	faults.LeftOut:            {summary: "registry degraded", alert: "ServicesLeftOut", series: "edgecache_registry_left_out 1"},
	faults.NotAllWarm:         {summary: "registry degraded", alert: "Fault"},
	faults.MirrorUnusable:     {summary: "registry degraded", alert: "Fault"},
	faults.RegistryCollapsed:  {summary: "registry degraded", alert: "RegistryCollapsed", series: "edgecache_registry_collapsed 1"},
	faults.Frozen:             {summary: "frozen", alert: "Frozen"},
	faults.FreezeEnds:         {summary: "frozen", alert: "FreezeEnds"},
	faults.FeedDown:           {summary: "feed down", alert: "FeedDown", series: "edgecache_feed_down 1"},
	faults.FeedRefuses:        {summary: "feed degraded", alert: "CredentialRefused"},
	faults.FeedDegraded:       {summary: "feed degraded", alert: "Fault"},
	faults.ForwarderDown:      {summary: "dns degraded", alert: "Fault"},
	faults.FilterFailing:      {summary: "filter degraded", alert: "PluginFailing", series: "edgecache_plugins_breaker_open 1"},
	faults.FilterMissing:      {summary: "filter degraded", alert: "Fault"},
	faults.HandlerFailing:     {summary: "plugin degraded", alert: "Fault"},
	faults.PluginOutdated:     {summary: "plugin degraded", alert: "Fault"},
	faults.PluginLoses:        {summary: "plugin degraded", alert: "Fault"},
	faults.PluginLagging:      {summary: "plugin degraded", alert: "Fault"},
	faults.StoreDown:          {summary: "store down", alert: "DiskFailing", series: `edgecache_store_state{state="ok"} 0`},
	faults.StoreSlow:          {summary: "store slow", alert: "DiskFailing", series: `edgecache_store_state{state="ok"} 0`},
	faults.StoreFull:          {summary: "store full", alert: "DiskFailing", series: `edgecache_store_state{state="ok"} 0`},
	faults.StoreWasFull:       {summary: "store full", alert: "Fault"},
	faults.NoParent:           {summary: "no parent", alert: "NoParent", series: "edgecache_parent_missing 1"},
	faults.ParentDegraded:     {summary: "parent degraded", alert: "Fault", probed: true},
	faults.NotPassedOn:        {summary: "parent degraded", alert: "Fault"},
	faults.Expelled:           {summary: "expelled", alert: "Fault"},
	faults.Alone:              {summary: "cluster degraded", alert: "Fault", probed: true},
	faults.MemberDown:         {summary: "cluster degraded", alert: "MemberFailed", series: `edgecache_gossip_members{state="failed"} 1`, probed: true},
	faults.MemberDegraded:     {summary: "cluster degraded", alert: "Fault", probed: true},
	faults.KeysOutdated:       {summary: "cluster degraded", alert: "Fault"},
	faults.ClusterDegraded:    {summary: "cluster degraded", alert: "Fault"},
	faults.ReloadRefused:      {summary: "reload refused", alert: "ReloadRefused"},
	faults.SecretOutdated:     {summary: "reload due", alert: "Fault"},
	faults.CertificateEnds:    {summary: "certificate ends", alert: "CertificateEnds", series: "edgecache_node_certificates_ending 1", probed: true},
	faults.CertificateMissing: {summary: "certificate missing", alert: "Fault"},
	faults.OIDCFailing:        {summary: "oidc degraded", alert: "TokenIssuerDown", series: "edgecache_node_oidc_failing 1"},
	faults.AuditFailing:       {summary: "audit log degraded", alert: "Fault"},
	faults.Other:              {summary: "other", alert: "Fault"},
}

const passwordInFaults = "made-up-password"

// sampleFault returns a fault whose text tells no view what its kind is.
func sampleFault(kind faults.Kind) faults.Fault {
	subject := strings.ReplaceAll(string(kind), "_", "-")
	return faults.Fault{Kind: kind, Subject: subject, Remedy: "try [mend-" + subject + "]",
		Text: "[text-" + subject + "] at http://jo:" + passwordInFaults + "@a.test"}
}

func seriesOfFault(f faults.Fault) string {
	return fmt.Sprintf("edgecache_node_fault{kind=%q,subject=%q}", f.Kind, f.Subject)
}

func TestEachKindOfFaultReachesEachView(t *testing.T) {
	t.Parallel()
	if rows := slices.Sorted(maps.Keys(faultRows)); !slices.Equal(rows, faults.Kinds()) {
		t.Fatalf("faultRows has %v, and there are %v", rows, faults.Kinds())
	}
	node, file, data, admin := startWithAllFaults(t)
	get := func(url string) string {
		a, err := try(http.MethodGet, url, "")
		if err != nil {
			t.Fatal(err)
		}
		return string(a.body)
	}
	command := func(args ...string) (printed string) {
		testkit.Eventually(t, "the command gets its answers in time", func() error {
			out, _ := exec.Command(program, append(args, "--config", file)...).CombinedOutput() // doctor exits with 1
			printed = string(out)
			for _, kind := range faults.RegistryKinds { // doctor tells of these only if its own check has ended in time
				if !strings.Contains(printed, "[text-"+sampleFault(kind).Subject+"]") {
					return fmt.Errorf("no %s in %s", kind, printed)
				}
			}
			return nil
		})
		return printed
	}
	expectAllFaults(t, "/v1/status", get(admin+"/v1/status"))
	expectAllFaults(t, "/readyz", get(admin+"/readyz"))
	expectAllFaults(t, "status", command("status"))
	testkit.Until(t, "all faults in the log", func() bool { return strings.Count(node.Output(), "[text-") == len(faultRows) })
	expectAllFaults(t, "the log", node.Output())

	doctor, metrics, public := command("doctor", "-o", "json"), get(admin+"/metrics"), get(data+"/readyz")
	if strings.Contains(public, "text-") || strings.Contains(public, "subject") {
		t.Errorf("/readyz tells too much without a token: %s", public)
	}
	for kind, row := range faultRows {
		f := sampleFault(kind)
		if strings.Contains(doctor, "[text-"+f.Subject+"]") == row.probed {
			t.Errorf("%s, probed: %t; doctor says %s", kind, row.probed, doctor)
		}
		if !strings.Contains(metrics, seriesOfFault(f)+" 1\n") {
			t.Errorf("the metrics lack %s", seriesOfFault(f))
		}
		if got := faults.Summaries([]faults.Fault{f})[0]; got != row.summary || !strings.Contains(public, `"`+got+`"`) {
			t.Errorf("%s has the summary %q, want %q; /readyz says %s", kind, got, row.summary, public)
		}
	}
	t.Run("alerts", expectAnAlertForEachFault)
	t.Run("dashboard", func(t *testing.T) {
		b := openTab(t, admin+"/")
		b.shows("[text-other]")
		expectAllFaults(t, "the dashboard", b.reads("document.body.textContent"))
	})
}

// faulty builds a node that reports the faults which it is given, once, and returns its path.
var faulty = sync.OnceValues(func() (string, error) {
	path := program + "-faulty"
	return path, testkit.BuildNode(path, "../../node/testdata/faulty")
})

// startWithAllFaults runs a node whose data port alone has tokens.
func startWithAllFaults(t *testing.T) (p *testkit.Process, file, data, admin string) {
	t.Helper()
	ports := testkit.Ports(t, 2)
	text := fmt.Sprintf(`node: {name: edge-1, data_dir: ""}
http: {listen: "127.0.0.1:%s", drain: 0s, tokens: [{name: app, sha256: %s, scopes: [read]}]}
admin: {listen: "127.0.0.1:%s", without_tokens: open}
registries:
`, ports[0], strings.Repeat("ab", 32), ports[1])
	for _, kind := range faults.RegistryKinds {
		text += "  - {name: " + sampleFault(kind).Subject + ", type: file, path: DIR/web.yaml}\n"
	}
	file = testkit.Files(t, "edgecache.yaml", text, "web.yaml", "services: [{name: web, instances: [{address: 10.0.0.1, port: 80}]}]")
	args := []string{file}
	for _, kind := range faults.Kinds() {
		f := sampleFault(kind)
		args = append(args, string(f.Kind), f.Subject, f.Text, f.Remedy)
	}
	program, err := faulty()
	if err != nil {
		t.Fatal(err)
	}
	p = testkit.Start(t, program, args...)
	data, admin = "http://127.0.0.1:"+ports[0], "http://127.0.0.1:"+ports[1]
	p.AwaitOK(admin + "/healthz")
	return p, file, data, admin
}

func expectAllFaults(t *testing.T, view, shown string) {
	t.Helper()
	if strings.Contains(shown, passwordInFaults) {
		t.Errorf("%s shows a password", view)
	}
	for kind := range faultRows {
		subject := sampleFault(kind).Subject
		if !strings.Contains(shown, "[text-"+subject+"]") || !strings.Contains(shown, "[mend-"+subject+"]") {
			t.Fatalf("%s lacks the text or the remedy of %s:\n%s", view, kind, shown)
		}
	}
}

// expectAnAlertForEachFault lets promtool evaluate the shipped rules for each fault alone.
func expectAnAlertForEachFault(t *testing.T) {
	promtool := filepath.Join(testkit.Installed(t, "prometheus"), "usr/bin/promtool")
	rules, err := filepath.Abs("../deploy/monitoring/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var tests []object
	for kind, row := range faultRows {
		series, value, _ := strings.Cut(cmp.Or(row.series, "up 1"), " ")
		tests = append(tests, object{
			"name": kind, "interval": "4m",
			"input_series": []object{
				{"series": seriesOfFault(sampleFault(kind)), "values": "1x4"}, {"series": series, "values": value + "x4"}, {"series": `edgecache_node_info{node="a"}`, "values": "1x4"},
			},
			"promql_expr_test": []object{{
				"expr": `count by (alertname) (ALERTS{alertstate="firing"})`, "eval_time": "16m",
				"exp_samples": []object{{"labels": `{alertname="Edgecache` + row.alert + `"}`, "value": 1}},
			}},
		})
	}
	text, err := json.Marshal(object{"rule_files": []string{rules}, "evaluation_interval": "4m", "tests": tests})
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(promtool, "test", "rules", testkit.Files(t, "tests.yaml", string(text))).CombinedOutput()
	if err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}
