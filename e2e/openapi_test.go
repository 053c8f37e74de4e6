package e2e_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

const (
	generatedToken = "made-up-for-generated-clients"
	generatedNode  = `node: {name: edge-1, data_dir: data}
store: {min_free: 0%%}
http: {listen: %q, drain: 0s, tokens: [{name: app, sha256: "%x", scopes: [read, write]}]}
registries:
  - {name: file, type: file, path: services.yaml, warm: all}
  - {name: users, type: redis, address: %q, prefix: "user:", write: true}
`
	generatedServices = `services:
  - name: shop/web
    instances: [{id: a, address: 10.0.0.1, port: 80, tags: [v1]}, {id: b, address: 10.0.0.2, port: 80, tags: [v1, eu]}]
`
)

// runIn runs a command in a directory, and fails the test with its output.
func runIn(t *testing.T, dir, program string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", filepath.Base(program), err, out)
	}
}

func TestClientsGeneratedFromTheNodesOpenAPIFileWork(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	tools := filepath.Dir(testkit.Installed(t, "openapi-clients", "installed"))
	_, redis := startRedis(t, "127.0.0.1")
	n := testkit.NewNode(t, shipped(t), testkit.Address(t), testkit.Address(t))
	n.WriteFile("services.yaml", generatedServices)
	n.Configure(fmt.Sprintf(generatedNode, n.Data, sha256.Sum256([]byte(generatedToken)), redis))
	n.Start()
	n.AwaitReady()
	data, admin := "http://"+n.Data, "http://"+n.Admin
	file := admin + "/v1/openapi.yaml"

	t.Run("a validator", func(t *testing.T) {
		runIn(t, "../docs", filepath.Join(tools, "bin/python"), "-m", "openapi_spec_validator", "openapi.yaml")
	})
	t.Run("Python", func(t *testing.T) {
		dir := filepath.Dir(testkit.Files(t, "generator.yaml", "post_hooks: []\n")) // the hooks only format the code
		testkit.CopyFile(t, "testdata/openapi/client.py", filepath.Join(dir, "client.py"))
		runIn(t, dir, filepath.Join(tools, "bin/openapi-python-client"), "generate", "--url", file,
			"--config", "generator.yaml", "--meta", "none", "--output-path", "edgecache", "--fail-on-warning")
		runIn(t, dir, filepath.Join(tools, "bin/python"), "client.py", data, admin, generatedToken)
	})
	t.Run("TypeScript", func(t *testing.T) {
		source, err := os.ReadFile("testdata/openapi/client.mts")
		if cast := regexp.MustCompile(`\b(as|any)\b|@ts-|[\w)\]]![^=]`).Find(source); err != nil || cast != nil {
			t.Fatalf("the client must need no cast: %q, %v", cast, err)
		}
		dir := filepath.Dir(testkit.Files(t, "client.mts", string(source)))
		if err := os.Symlink(filepath.Join(tools, "node_modules"), filepath.Join(dir, "node_modules")); err != nil {
			t.Fatal(err)
		}
		runIn(t, dir, filepath.Join(tools, "node_modules/.bin/openapi-typescript"), file, "-o", "api.d.ts")
		runIn(t, dir, filepath.Join(tools, "node_modules/.bin/tsc"), "--strict", "--target", "es2022", "--module", "nodenext", "client.mts")
		runIn(t, dir, "node", "client.mjs", data, admin, generatedToken)
	})
}
