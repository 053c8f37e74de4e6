package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A composeService is a service of compose.yaml.
type composeService struct {
	Command     []string
	Ports       []string
	Volumes     []struct{ Source, Target string }
	Healthcheck struct{ Test []string }
}

// composeScript returns a script for testdata/compose.sh that does what the manual does with Compose.
func composeScript(services map[string]composeService, members []string) string {
	inside := func(name string, command ...string) string {
		volume := services[name].Volumes[0]
		return fmt.Sprintf("inside %s %s %s %s", name, volume.Source, volume.Target, strings.Join(command, " "))
	}
	start := func(name string) string {
		return inside(name, append([]string{"edgecache"}, services[name].Command...)...)
	}
	lines := []string{". ./compose.sh", "mkdir -m 700 cluster", "network init", start("init")}
	for i, name := range members {
		lines = append(lines, fmt.Sprint("network ", name, " ", 10+i))
	}
	for _, name := range members {
		lines = append(lines, start(name)+" &")
	}
	for i, name := range members {
		lines = append(lines, "soon "+inside(name, services[name].Healthcheck.Test[1:]...),
			fmt.Sprint("ask ", 10+i), fmt.Sprint("ask ", 10+i, ` -H "Authorization: Bearer $(cat cluster/operator/client.token)"`))
	}
	invalidate := inside(members[0], "edgecache invalidate web --wait all --config edgecache.yaml")
	return strings.Join(append(lines, "confirmed() { "+invalidate+" | grep 'confirmed by 3 of 3'; }", "soon confirmed"), "\n")
}

func TestTheComposeFileFormsAClusterThatNeedsTokens(t *testing.T) {
	t.Parallel()
	testkit.Integration(t, "namespaces")
	namespaces := []string{"--user", "--map-root-user", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"}
	if out, err := exec.Command("unshare", append(namespaces, "ip", "link", "add", "bridge0", "type", "bridge")...).CombinedOutput(); err != nil {
		testkit.Missing(t, fmt.Sprintf("no network of namespaces can be made: %v %s", err, out))
	}
	text, err := os.ReadFile("../compose.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct{ Services map[string]composeService }
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	for name, service := range file.Services {
		for _, port := range service.Ports {
			if !strings.HasPrefix(port, "127.0.0.1:") {
				t.Errorf("%s publishes %s beyond the loopback", name, port)
			}
		}
	}
	dir := t.TempDir()
	testkit.CopyFile(t, "testdata/compose.sh", filepath.Join(dir, "compose.sh"))
	runIn(t, dir, "install", "-D", shipped(t), "root/usr/bin/edgecache")
	cmd := exec.CommandContext(t.Context(), "unshare", append(namespaces, "sh", "-c", composeScript(file.Services, []string{"edge-1", "edge-2", "edge-3"}))...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil || strings.Count(string(out), "status 401\n") != 3 || strings.Count(string(out), "status 200\n") != 3 {
		t.Errorf("each member must refuse a lookup without a token, and answer one with it: %v\n%s", err, out)
	}
}
