package deploy_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry/registrytest"
)

// promtool runs Prometheus' own tool in the folder of the rules.
func promtool(t *testing.T, args ...string) {
	t.Helper()
	root := registrytest.Installed(t, "prometheus")
	tool := exec.Command(filepath.Join(root, "usr/bin/promtool"), args...)
	tool.Dir = "monitoring"
	if out, err := tool.CombinedOutput(); err != nil {
		t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

func TestEachAlertFiresWhenItShould(t *testing.T) {
	t.Parallel()
	promtool(t, "check", "rules", "alerts.yaml")
	promtool(t, "test", "rules", "alerts_test.yaml")
}

var alertName = regexp.MustCompile(`(?m)^ +- alert: (\w+)$`)

func TestEachAlertIsTestedAndInTheManual(t *testing.T) {
	t.Parallel()
	const page = "../docs/guide/09-monitoring.md"
	text := map[string]string{}
	for _, path := range []string{"monitoring/alerts.yaml", "monitoring/alerts_test.yaml", page} {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		text[path] = string(data)
	}
	rows := strings.ReplaceAll(text[page], "**", "") // critical alerts are bold
	alerts := alertName.FindAllStringSubmatch(text["monitoring/alerts.yaml"], -1)
	for _, alert := range alerts {
		if !strings.Contains(text["monitoring/alerts_test.yaml"], "alertname: "+alert[1]+"\n        exp_alerts:") {
			t.Errorf("alerts_test.yaml does not let %s fire", alert[1])
		}
		if !strings.Contains(rows, "\n| `"+alert[1]+"` |") {
			t.Errorf("%s does not say what to do about %s", page, alert[1])
		}
	}
	if count := strings.Count(rows, "\n| `Edgecache"); count != len(alerts) {
		t.Errorf("%s has %d alerts, there are %d", page, count, len(alerts))
	}
}

// TestPrometheusCanReadTheQueriesOfTheBoard passes them to promtool as rules.
func TestPrometheusCanReadTheQueriesOfTheBoard(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("monitoring/board.json")
	if err != nil {
		t.Fatal(err)
	}
	var board struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(data, &board); err != nil {
		t.Fatal(err)
	}
	type rule struct {
		Record string            `json:"record"`
		Expr   string            `json:"expr"`
		Labels map[string]string `json:"labels"`
	}
	var rules []rule
	for _, panel := range board.Panels {
		for _, target := range panel.Targets {
			expr := strings.NewReplacer("$__rate_interval", "1m", "$instance", ".*").Replace(target.Expr)
			rules = append(rules, rule{"query", expr, map[string]string{"panel": panel.Title, "query": expr}})
		}
	}
	if len(rules) < 20 {
		t.Errorf("only %d queries", len(rules))
	}
	text, err := json.Marshal(map[string]any{"groups": []any{map[string]any{"name": "board", "rules": rules}}}) // JSON is YAML, too
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "board.yaml")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	promtool(t, "check", "rules", path)
}
