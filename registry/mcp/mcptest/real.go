package mcptest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// namespace is the one in which anybody may publish.
const namespace = "io.modelcontextprotocol.anonymous/"

// A Real is the official registry with a PostgreSQL of its own.
type Real struct {
	t       testing.TB
	address string
	token   string
	process *testkit.Process
}

// OpenReal starts the official registry, which lists the given servers at first.
// It skips the test if the registry is not installed.
func OpenReal(t testing.TB, seed []map[string]any) *Real {
	t.Helper()
	programs, _ := filepath.Glob(filepath.Join(registrytest.Installed(t, "mcp-registry"), "registry-*"))
	postgres, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	if len(programs) == 0 || len(postgres) == 0 {
		testkit.Missing(t, "no MCP registry with PostgreSQL: run scripts/install/mcp-registry")
	}
	r := &Real{t: t, address: testkit.Address(t)}
	seedFile := filepath.Join(t.TempDir(), "seed.json")
	list, err := json.Marshal(seed)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(seedFile, list, 0o600); err != nil {
		t.Fatal(err)
	}
	database := r.startDatabase(postgres[len(postgres)-1])
	r.process = testkit.NewProcess(t, programs[len(programs)-1])
	r.process.Env = append(r.process.Env, "MCP_REGISTRY_SERVER_ADDRESS="+r.address, "MCP_REGISTRY_DATABASE_URL="+database,
		"MCP_REGISTRY_DATABASE_MIN_CONNECTIONS=1", "MCP_REGISTRY_DATABASE_MAX_CONNECTIONS=10",
		"MCP_REGISTRY_ENABLE_REGISTRY_VALIDATION=false", "MCP_REGISTRY_MALWARE_CHECK_MODE=off", // they ask other hosts
		"MCP_REGISTRY_ALLOW_PRIVATE_REMOTE_URLS=true", "MCP_REGISTRY_SEED_FROM="+seedFile, "MCP_REGISTRY_ENABLE_ANONYMOUS_AUTH=true",
		"MCP_REGISTRY_JWT_PRIVATE_KEY="+strings.Repeat("0", 63)+"1")
	r.Start()
	r.process.Env = append(r.process.Env, "MCP_REGISTRY_SEED_FROM=") // the last value counts, and only the first start seeds
	return r
}

// URL returns the base URL.
func (r *Real) URL() string { return "http://" + r.address }

// startDatabase starts PostgreSQL and returns its URL. PostgreSQL refuses to run as
// root, so there it runs as the user that its package made.
func (r *Real) startDatabase(programs string) string {
	r.t.Helper()
	dir, err := os.MkdirTemp("", "mcptest")
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = os.RemoveAll(dir) }) // what is left is in the system's directory for such files
	attr := &syscall.SysProcAttr{}
	if os.Getuid() == 0 {
		u, err := user.Lookup("postgres")
		if err != nil {
			testkit.Missing(r.t, "no user for PostgreSQL: "+err.Error())
		}
		uid, _ := strconv.Atoi(u.Uid) // numbers on every system that has PostgreSQL's package
		gid, _ := strconv.Atoi(u.Gid)
		if err := os.Chown(dir, uid, gid); err != nil {
			r.t.Fatal(err)
		}
		attr.Credential = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	}
	command := func(name string, args ...string) *exec.Cmd {
		c := exec.Command(filepath.Join(programs, name), args...)
		c.Dir, c.SysProcAttr = dir, attr
		return c
	}
	if out, err := command("initdb", "-D", dir+"/data", "-U", "mcp", "-A", "trust", "-E", "UTF8", "--no-sync").CombinedOutput(); err != nil {
		r.t.Fatalf("initdb: %v: %s", err, out)
	}
	address := testkit.Address(r.t)
	_, port, _ := net.SplitHostPort(address)
	var log bytes.Buffer
	db := command("postgres", "-D", dir+"/data", "-h", "127.0.0.1", "-p", port, "-k", "", "-c", "fsync=off")
	db.Stderr = &log
	if err := db.Start(); err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() {
		_ = db.Process.Signal(syscall.SIGQUIT) // ends at once
		_ = db.Wait()
	})
	testkit.Eventually(r.t, "PostgreSQL is up", func() error {
		out, err := command("createdb", "-h", "127.0.0.1", "-p", port, "-U", "mcp", "registry").CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
	return "postgres://mcp@" + address + "/registry?sslmode=disable"
}

// Start starts the registry again after Kill, with what it had.
func (r *Real) Start() {
	r.t.Helper()
	r.process.Start()
	r.process.Await("the registry is up", func() error { _, err := r.call(http.MethodGet, "/v0.1/health", nil); return err })
}

// Kill ends the registry without a warning.
func (r *Real) Kill() { r.process.Kill() }

// Publish publishes a version of a server. It returns the server's name, which
// gets a namespace.
func (r *Real) Publish(name, version string) string {
	r.t.Helper()
	r.do(http.MethodPost, "/v0.1/publish", map[string]any{"$schema": "https://static.modelcontextprotocol.io/schemas/2025-12-11/server.schema.json",
		"name": namespace + name, "version": version, "description": "published by a test",
		"remotes": []any{map[string]any{"type": "streamable-http", "url": "https://" + name + ".example.com/mcp"}}})
	return namespace + name
}

// SetStatus changes the status of a version that was published with Publish.
func (r *Real) SetStatus(name, version, status string) {
	r.t.Helper()
	r.do(http.MethodPatch, "/v0.1/servers/"+url.PathEscape(name)+"/versions/"+version+"/status", map[string]any{"status": status})
}

// Get returns the answer to a read.
func (r *Real) Get(path string) []byte {
	r.t.Helper()
	body, err := r.call(http.MethodGet, path, nil)
	if err != nil {
		r.t.Fatal(err)
	}
	return body
}

func (r *Real) do(method, path string, body map[string]any) {
	r.t.Helper()
	if r.token == "" {
		answer, err := r.call(http.MethodPost, "/v0.1/auth/none", nil)
		var login struct {
			Token string `json:"registry_token"`
		}
		if err == nil {
			err = json.Unmarshal(answer, &login)
		}
		if err != nil {
			r.t.Fatal(err)
		}
		r.token = login.Token
	}
	if _, err := r.call(method, path, body); err != nil {
		r.t.Fatal(err)
	}
}

func (r *Real) call(method, path string, body map[string]any) ([]byte, error) {
	var data []byte
	if body != nil {
		var err error
		if data, err = json.Marshal(body); err != nil {
			return nil, err
		}
	}
	req, err := http.NewRequest(method, r.URL()+path, bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	if r.token != "" {
		req.Header.Set("Authorization", "Bearer "+r.token)
	}
	req.Close = true // no connection outlives the test
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode >= 300 {
		err = fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, answer)
	}
	return answer, err
}
