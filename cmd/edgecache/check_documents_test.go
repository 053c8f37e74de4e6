package main

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/testkit"
)

// documentedYAML returns each YAML block of the manual, by its place, and the
// sample of a services file.
func documentedYAML(t *testing.T) map[string]string {
	t.Helper()
	paths, err := filepath.Glob("../../docs/*/*.md")
	if err != nil {
		t.Fatal(err)
	}
	sample, err := os.ReadFile("../../edgecache.sample.yaml")
	if err != nil {
		t.Fatal(err)
	}
	blocks := map[string]string{"edgecache.sample.yaml": string(sample)}
	for _, path := range append(paths, "../../README.md") {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for i, part := range strings.Split("\n"+string(text), "\n```yaml\n")[1:] {
			block, _, _ := strings.Cut(part, "\n```")
			first, _, _ := strings.Cut(block, "\n")
			blocks[filepath.Base(path)+" "+string(rune('a'+i))+": "+first] = block
		}
	}
	return blocks
}

// These match the addresses in a configuration: URLs, where the node listens,
// and other hosts with a port.
var (
	anyURL      = regexp.MustCompile(`(https?://)[^\s/"',}\]]+`)
	anyListener = regexp.MustCompile(`(listen: *"?)[a-z0-9.-]*:\d{4,5}\b`)
	anyHost     = regexp.MustCompile(`(["\s,\[])[a-z0-9.-]*:\d{4,5}\b`)
)

var comment = regexp.MustCompile(`(?m)(^|\s)#.*$`)

// harmless changes a configuration of the manual so that it can be tried. The
// node listens at free ports, and only connects to a port of this machine where
// nobody listens.
func harmless(text, dead string) string {
	text = anyURL.ReplaceAllString(text, "${1}127.0.0.1:"+dead)
	text = anyListener.ReplaceAllString(text, "${1}127.0.0.1:0")
	return anyHost.ReplaceAllString(text, "${1}127.0.0.1:"+dead)
}

// TestCheckSaysOfTheDocumentsWhatServeWould passes each YAML block of the
// manual to `check` and to `serve`, even if it is no configuration. Both must
// say the same.
func TestCheckSaysOfTheDocumentsWhatServeWould(t *testing.T) {
	testkit.Costly(t)
	testkit.WithoutRace(t)
	ports := testkit.Ports(t, 1)
	examples, err := filepath.Abs("../../wasm-examples")
	if err != nil {
		t.Fatal(err)
	}
	blocks := documentedYAML(t)
	t.Chdir(filepath.Dir(testkit.Files(t, "services.yaml", webFile, "extra.yaml", webFile, "consul.token", "a token", "kubernetes.token", "a token", "secret", "the key of a cluster\n")))
	if err := os.Symlink(examples, "wasm-examples"); err != nil {
		t.Fatal(err)
	}
	accepted, clustered := 0, 0
	for place, text := range blocks {
		t.Run(place, func(t *testing.T) {
			if settings := comment.ReplaceAllString(text, ""); strings.Contains(settings, "type: mcp") && !strings.Contains(settings, "address:") {
				t.Fatal("name the address in this block: without one, the node would ask the official registry, which a test must not do")
			} else if strings.Contains(settings, "type: kubernetes") && !strings.Contains(settings, "address:") && !strings.Contains(settings, "kind: ConfigMap") {
				t.Fatal("name the address in this block: without one, the node would ask the cluster of whoever runs this test")
			}
			if text = harmless(strings.ReplaceAll(text, "/etc/edgecache/", ""), ports[0]); strings.HasPrefix(text, "- ") {
				text = "registries:\n" + text
			}
			testkit.WriteFile(t, "edgecache.yaml", text)
			sets := []string{"--config", "edgecache.yaml", "--set", "http.drain=0s"}
			for _, listener := range []string{"http", "admin"} {
				sets = append(sets, "--set", listener+".listen=127.0.0.1:0")
			}
			var out, errs bytes.Buffer
			code := run(t.Context(), append([]string{"check"}, sets...), &out, &errs)
			served, why := startAndStop(t, append([]string{"serve", "--set", "node.data_dir=" + t.TempDir()}, sets...))
			if _, says, _ := strings.Cut("\n"+errs.String(), "\nedgecache: "); code != served || says != why {
				t.Errorf("check = %d, serve = %d\ncheck: %s\nserve: %s\n%s", code, served, says, why, text)
			}
			if code == cli.ExitDone {
				accepted++
				if strings.Contains(out.String(), "peer_listen: 127") {
					clustered++
				}
			}
		})
	}
	if accepted < 6 || clustered == 0 {
		t.Errorf("%d configurations were accepted, %d of them with a cluster: the documents have more", accepted, clustered)
	}
}

// startAndStop runs `serve` until the node serves. It returns the exit code and
// the error.
func startAndStop(t *testing.T, args []string) (code int, why string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	log := &cancelAt{text: "msg=serving ", cancel: cancel}
	code = run(ctx, args, io.Discard, log)
	_, why, _ = strings.Cut("\n"+log.String(), "\nedgecache: ")
	return code, why
}
