package e2e_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A node is one process of edgecache. A restart makes another node, with a log of its own.
type node struct {
	*testkit.Node
	t      *testing.T
	config string // path of its configuration
	args   []string

	data, admin string // URLs of its ports
}

// loopback is the part of a configuration that gives a node free ports on the
// loopback, and the patience that a busy machine needs.
const loopback = `node: {name: edge-1}
http: {listen: "127.0.0.1:0", drain: 0s, timeout: 30s}
admin: {listen: "127.0.0.1:0"}
`

// start runs a node with this configuration until the test ends. The node must
// then exit with code 0.
func start(t *testing.T, config string, args ...string) *node {
	t.Helper()
	return startAt(t, program, configure(t, config), args...)
}

// configure writes a configuration to a new directory, and returns its path.
func configure(t *testing.T, config string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "edgecache.yaml")
	testkit.WriteFile(t, path, config)
	return path
}

func startAt(t *testing.T, binary, config string, args ...string) *node {
	t.Helper()
	n := launch(t, binary, config, args...)
	n.serves()
	return n
}

// launch starts a node, but does not wait until it serves.
func launch(t *testing.T, binary, config string, args ...string) *node {
	t.Helper()
	n := testkit.NewNode(t, binary, "", "")
	n.Dir = filepath.Dir(config)
	return launchNode(t, n, config, args...)
}

// launchAdded is launch for a node that was added to a cluster, and has its configuration.
func launchAdded(t *testing.T, n *testkit.Node, args ...string) *node {
	t.Helper()
	return launchNode(t, n, filepath.Join(n.Dir, testkit.NodeConfig), args...)
}

func launchNode(t *testing.T, process *testkit.Node, config string, args ...string) *node {
	t.Helper()
	n := &node{Node: process, t: t, config: config, args: args}
	n.Args, n.Env = append([]string{"serve", "--config", config}, args...), nil // TestMain sets variables for the nodes
	n.Start()
	t.Cleanup(func() {
		if n.Running() {
			n.stop()
		}
	})
	return n
}

// serves waits until the node serves, and reads from its log on which ports.
func (n *node) serves() {
	n.t.Helper()
	n.AwaitServing()
	n.data, n.admin = "http://"+n.Data, "http://"+n.Admin
}

// pause stops the node until it gets SIGCONT.
func (n *node) pause() { testkit.Pause(n.t, n.Pid()) }

// stop terminates the node. The exit code must be 0.
func (n *node) stop() {
	n.t.Helper()
	if code := n.Terminate(); code != 0 {
		n.t.Errorf("the node ended with %d, want 0; its log:\n%s", code, n.Output())
	}
}

// An answer is the response to a request, with the fields of its JSON body.
type answer struct {
	status int
	header http.Header
	body   []byte

	Name       string     `json:"name"`
	Registry   string     `json:"registry"`
	Index      uint64     `json:"index"`
	AgeMS      int64      `json:"age_ms"`
	Stale      bool       `json:"stale"`
	Complete   bool       `json:"complete"`
	Cursor     string     `json:"cursor"`
	Instances  []instance `json:"instances"`
	Services   []nameRow  `json:"services"`
	Type       string     `json:"type"`   // of a problem
	Detail     string     `json:"detail"` // of a problem
	Ready      bool       `json:"ready"`
	Degraded   []string   `json:"degraded"`
	Store      *diskState `json:"store"` // of the node's status
	Registries []struct {
		Name, State, Breaker string
		Watch                struct{ Live int }
		Calls, Failures      int
		LastError            string `json:"last_error"`
	} `json:"registries"`
}

// A diskState is the state of a node's store.
type diskState struct {
	State   string `json:"state"`
	Bytes   int64  `json:"bytes"`
	Limit   int64  `json:"limit"`
	Entries int    `json:"entries"`
	Journal int    `json:"journal"`
	Error   string `json:"error"`
}

type instance struct {
	ID       string            `json:"id"`
	Address  string            `json:"address"`
	Port     int               `json:"port"`
	Health   string            `json:"health"`
	Tags     []string          `json:"tags"`
	Metadata map[string]string `json:"metadata"`
}

type nameRow struct {
	Name, Registry, Kind string
}

func (a *answer) String() string {
	return fmt.Sprintf("%d [%s] %.400s", a.status, a.header.Get("Cache-Status"), a.body)
}

// ids returns the ids of all instances, separated by spaces.
func (a *answer) ids() string {
	var ids []string
	for _, in := range a.Instances {
		ids = append(ids, in.ID)
	}
	return strings.Join(ids, " ")
}

func (a *answer) detail(word string) bool {
	return strings.Contains(a.header.Get("Cache-Status"), word)
}

// try sends a request. An error means that there was no complete response, or
// that its JSON is invalid. No status is an error.
func try(method, url, body string) (*answer, error) {
	req, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	if body != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	res, err := browser.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	a := &answer{status: res.StatusCode, header: res.Header}
	if a.body, err = io.ReadAll(res.Body); err != nil {
		return nil, err
	}
	if strings.Contains(res.Header.Get("Content-Type"), "json") && bytes.HasPrefix(a.body, []byte("{")) {
		err = json.Unmarshal(a.body, a)
	}
	return a, err
}

func (n *node) get(path string) *answer {
	n.t.Helper()
	a, err := try(http.MethodGet, n.data+path, "")
	if err != nil {
		n.t.Fatal(err)
	}
	return a
}

func (n *node) ask(method, path, body string) *answer {
	n.t.Helper()
	a, err := try(method, n.admin+path, body)
	if err != nil {
		n.t.Fatal(err)
	}
	return a
}

// awaits repeats a lookup on the data port until ok accepts the answer, and
// returns this answer.
func (n *node) awaits(what, path string, ok func(a *answer) bool) *answer {
	n.t.Helper()
	var a *answer
	testkit.Eventually(n.t, what, func() error {
		var err error
		if a, err = try(http.MethodGet, n.data+path, ""); err != nil {
			return err
		}
		if !ok(a) {
			return errors.New(a.String())
		}
		return nil
	})
	return a
}

// metric returns the value of a metric from /metrics, or 0 if it is not there.
// line is the metric's name with its labels.
func (n *node) metric(line string) (value float64) {
	n.t.Helper()
	for row := range strings.Lines(string(n.ask(http.MethodGet, "/metrics", "").body)) {
		if rest, ok := strings.CutPrefix(row, line+" "); ok {
			if _, err := fmt.Sscan(rest, &value); err != nil {
				n.t.Fatal(err)
			}
		}
	}
	return value
}
