package records_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// spellings are the texts that files get which have had a target.
var spellings = map[string]string{
	"empty.yml":     "",
	"blank.yaml":    " \n\n",
	"commented.yml": "# switched off\n# - targets: [10.1.0.1:80]\n",
	"dashes.yml":    "---\n",
	"tilde.yml":     "~\n",
	"list.yml":      "[] # none\n",
	"null.json":     "null\n",
	"noted.yml":     `[{"targets": ["10.1.0.2:80"], "labels": {"env": "servers"}}] # a note` + "\n",
	"comma.yml":     `[{"targets": ['10.1.0.3:80',], "labels": {env: prod}},]`,
	"marked.yml":    "---\n- targets: [router-1, '[fd00::7]', 'fd00::8', 'Shop.example:0443']\n...\n",
	"trailing.yml":  "- targets: [10.1.0.4:80]\n---\n",
}

func TestPrometheusFindsTheSameTargetsThroughANode(t *testing.T) {
	prometheus, program := testkit.Installed(t, "prometheus", "usr/bin/prometheus"), testkit.Program(t)
	t.Parallel()
	dir := t.TempDir()
	testkit.WriteFile(t, filepath.Join(dir, "table.yml"), text(targetGroups(expressible(grouped)))) // in JSON, Prometheus refuses a label that is a number
	for name := range spellings {
		testkit.WriteFile(t, filepath.Join(dir, name), text([]object{{"targets": []string{"former-" + name}}}))
	}
	registry := object{"name": "main", "type": "file", "path": dir}
	running := startNode(t, program, registry)
	testkit.Eventually(t, "the node has the former targets", func() error {
		var list string
		if err := running.get("/sd/prometheus", &list); err != nil || strings.Count(list, `["former-`) != len(spellings) {
			return fmt.Errorf("%s: %w", list, err)
		}
		return nil
	})
	for name, content := range spellings {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	fresh := startNode(t, program, registry)

	// Prometheus drops each target after it has found it, and so connects to none.
	job := func(name, key string, discovery object) object {
		discovery["refresh_interval"] = "1s"
		return object{"job_name": name, key: []object{discovery}, "relabel_configs": []object{{"action": "drop"}}}
	}
	config := object{"scrape_configs": []object{
		job("direct", "file_sd_configs", object{"files": []string{dir + "/*.yml", dir + "/*.yaml", dir + "/*.json"}}),
		job("running", "http_sd_configs", object{"url": "http://" + running.data + "/sd/prometheus"}),
		job("fresh", "http_sd_configs", object{"url": "http://" + fresh.data + "/sd/prometheus"}),
	}}
	address := testkit.Address(t)
	testkit.Start(t, prometheus, "--config.file", testkit.Files(t, "prometheus.yml", text(config)), "--storage.tsdb.path", t.TempDir(),
		"--web.listen-address", address, "--scrape.discovery-reload-interval", "200ms")
	testkit.Eventually(t, "all three jobs have the same targets", func() error {
		found, err := discovered(address)
		if err != nil {
			return err
		}
		if direct := found["direct"]; !slices.Contains(direct, "router-1") || !slices.Equal(found["running"], direct) || !slices.Equal(found["fresh"], direct) {
			return fmt.Errorf("directly: %q\nthrough a node that saw the change: %q\nthrough a new node: %q", direct, found["running"], found["fresh"])
		}
		return nil
	})
}

// discovered returns the targets that Prometheus has found for each job, sorted and without repeats.
func discovered(address string) (map[string][]string, error) {
	var answer struct {
		Data struct {
			DroppedTargets []struct{ DiscoveredLabels map[string]string }
		}
	}
	err := call(http.MethodGet, "http://"+address+"/api/v1/targets?state=dropped", nil, &answer)
	found := map[string][]string{}
	for _, target := range answer.Data.DroppedTargets {
		labels := target.DiscoveredLabels
		job, prefix := labels["job"], metadataLabel
		if labels["__meta_filepath"] != "" { // the files have labels job of their own
			job, prefix = "direct", ""
		}
		found[job] = append(found[job], labelled(labels["__address__"], labels, prefix))
	}
	for job, list := range found {
		slices.Sort(list)
		found[job] = slices.Compact(list)
	}
	return found, err
}
