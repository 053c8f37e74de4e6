package clients_test

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

const mcpConfig = `node: {name: clients, data_dir: %[1]s/data}
http:
  listen: %[2]q
  drain: 0s
  anonymous: [mcp]
  tokens:
    - {name: reader, sha256: "%[4]x", scopes: [read]}
    - {name: limited, sha256: "%[5]x", scopes: [read], read: [services]}
admin: {listen: %[3]q, without_tokens: open}
registries:
  - {name: services, type: file, path: %[1]s/services.json}
  - {name: agents, type: file, kind: agent, path: %[1]s/agents.json, warm: all}
  - {name: servers, type: file, kind: mcp, path: %[1]s/mcp.json}
  - {name: tools, type: tools, from: servers, allow: ["http://%[6]s"], timeout: 30s}
`

// The official SDK for Python is on both sides of the node: as the server whose tools the
// node lists, and as the client that asks the node for them.
func TestAnAgentFindsAToolThroughANode(t *testing.T) {
	t.Parallel()
	python := testkit.Installed(t, "mcp-sdk", "bin", "python")
	script, err := filepath.Abs("testdata/mcp_server.py")
	if err != nil {
		t.Fatal(err)
	}
	at := freeAddress(t)
	weather := testkit.Start(t, python, script, fmt.Sprint(port(t, at)))
	weather.Await("the MCP server listens", func() error {
		c, err := net.Dial("tcp", at)
		if err == nil {
			err = c.Close()
		}
		return err
	})
	dir, n := startWithTools(t, at)

	ctx, cancel := context.WithTimeout(t.Context(), 3*deadline)
	defer cancel()
	client := exec.CommandContext(ctx, python, "testdata/mcp_client.py", "http://"+n.Data+"/mcp")
	var failure bytes.Buffer
	client.Stderr = &failure
	goOn, _ := client.StdinPipe() // both fail only after Start
	said, _ := client.StdoutPipe()
	if err := client.Start(); err != nil {
		t.Fatal(err)
	}
	if bufio.NewScanner(said).Scan() {
		weather.Kill()
		breakFiles(t, dir, n)
	}
	_ = goOn.Close()
	if err := client.Wait(); err != nil {
		t.Fatalf("%v\n%s\n%s", err, &failure, n.Output())
	}

	testkit.Until(t, "the server with secrets is on the disk", func() bool { return strings.Contains(onDisk(dir), "DB_PASSWORD") })
	if strings.Contains(onDisk(dir)+n.Output(), "hush") {
		t.Error("the disk or the log has a secret")
	}
}

// onDisk returns all that the node has in its data directory.
func onDisk(dir string) (all string) {
	_ = filepath.WalkDir(filepath.Join(dir, "data"), func(path string, _ fs.DirEntry, _ error) error {
		text, _ := os.ReadFile(path) // a directory has none
		all += string(text)
		return nil
	})
	return all
}

// startWithTools starts a node that knows the tools of the MCP server at an address.
func startWithTools(t *testing.T, server string) (dir string, n *node) {
	t.Helper()
	n = newNode(t)
	dir = n.Dir
	for name, text := range map[string]string{
		testkit.NodeConfig: fmt.Sprintf(mcpConfig, dir, n.Data, n.Admin, sha256.Sum256([]byte("reader")), sha256.Sum256([]byte("limited")), server),
		"services.json":    `[{"name": "web", "instances": [{"address": "10.0.0.1", "port": 80}]}]`,
		"agents.json":      `[{"name": "trip", "document": {"name": "Trip", "url": "https://trip.example.com", "skills": [{"id": "stay", "name": "Book a hotel"}]}}]`,
		"mcp.json": `{"servers": { // as VS Code has them
			"weather": {"type": "http", "url": "http://` + server + `/mcp"},
			"db": {"command": "npx", "args": ["-y", "db", "--token", "hush"], "env": {"DB_PASSWORD": "hush"}},
		}}`,
	} {
		n.WriteFile(name, text)
	}
	n.Start()
	for path, want := range map[string]string{"/v1/tools/search?q=rain": "forecast", "/v1/skills/search?q=hotel": "trip", "/v0.1/servers": "DB_PASSWORD"} {
		n.Await(path+" has "+want, func() error { return n.shows(path, want) })
	}
	return dir, n
}

// breakFiles makes all registries in files fail, and all answers of the node stale.
func breakFiles(t *testing.T, dir string, n *node) {
	t.Helper()
	for _, name := range []string{"services.json", "agents.json", "mcp.json"} {
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.Command(binary, "invalidate", "--all", "--address", n.Admin).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// shows returns nil if the token reader gets an answer with this text.
func (n *node) shows(path, want string) error {
	req, err := http.NewRequest(http.MethodGet, "http://"+n.Data+path, nil)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer reader")
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err == nil && !bytes.Contains(text, []byte(want)) {
		err = fmt.Errorf("%s: %s", res.Status, text)
	}
	return err
}
