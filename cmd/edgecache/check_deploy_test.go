package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/testkit"
)

// TestCheckAcceptsTheConfigurationOfTheManifests takes it from the ConfigMaps in
// deploy/kubernetes. The registry is one that nobody runs, not the cluster of
// whoever runs this test.
func TestCheckAcceptsTheConfigurationOfTheManifests(t *testing.T) {
	for _, name := range []string{"statefulset", "daemonset"} {
		text, err := os.ReadFile("../../deploy/kubernetes/" + name + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		var configuration string
		for document := range strings.SplitSeq(string(text), "\n---\n") {
			var o struct{ Data map[string]string }
			if err := yaml.Unmarshal([]byte(document), &o); err != nil {
				t.Fatal(err)
			}
			configuration += o.Data["edgecache.yaml"]
		}
		config := testkit.Files(t, "edgecache.yaml", strings.ReplaceAll(configuration, "/etc/edgecache/gossip", "DIR"), "secret", "the key of a cluster\n")
		var out, errs bytes.Buffer
		code := run(t.Context(), []string{"check", "--config", config, "--set", "node.data_dir=" + filepath.Dir(config),
			"--set", "registries.kubernetes.address=" + deadURL(t)}, &out, &errs)
		if code != cli.ExitDone || errs.Len() > 0 || !strings.Contains(out.String(), "edgecache-peers:7402") {
			t.Errorf("%s: check = %d, %s\n%s", name, code, errs.String(), out.String())
		}
	}
}
