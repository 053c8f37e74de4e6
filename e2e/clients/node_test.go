package clients_test

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A node is a running node in front of a file, and perhaps of a Consul.
type node struct{ *testkit.Node }

func newNode(t *testing.T) *node {
	return &node{testkit.NewNode(t, binary, freeAddress(t), freeAddress(t))}
}

const fileRegistry = "registries:\n  - {name: file, type: file, path: services.yaml}\n"

// start starts a node whose file has these services.
func start(t *testing.T, services string) *node { return startBefore(t, nil, services) }

// startBefore starts a node that also reads a Consul, with further options of that
// registry.
func startBefore(t *testing.T, c *consul, services string, options ...string) *node {
	t.Helper()
	n := newNode(t)
	n.put(t, services)
	text := fileRegistry
	if c != nil {
		text += fmt.Sprintf("  - {name: consul, type: consul, address: %q, %s}\n", "http://"+c.HTTP, strings.Join(options, ", "))
	}
	n.serve(text)
	return n
}

func (n *node) serve(sections string) {
	n.Configure("node: {name: clients, data_dir: data}\n" + sections)
	n.Start()
	n.wait()
}

// restart kills the node, as a crash would, and starts it again.
func (n *node) restart() {
	n.Kill()
	n.Start()
	n.wait()
}

func (n *node) wait() {
	n.Await("the node answers", func() error { return answers("http://" + n.Data + "/v1/agent/self") })
}

// asked returns nil once the process has had so many requests in other protocols.
func (n *node) asked(times int) error {
	res, err := http.Get("http://" + n.Admin + "/metrics")
	if err != nil {
		return err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		return err
	}
	sum := 0
	for _, found := range faceRequests.FindAllSubmatch(text, -1) {
		count, err := strconv.Atoi(string(found[1]))
		if err != nil {
			return err
		}
		sum += count
	}
	if sum < times {
		return fmt.Errorf("only %d requests so far", sum)
	}
	return nil
}

var faceRequests = regexp.MustCompile(`(?m)^edgecache_http_requests_total\{route="face".*\} (\d+)$`)

// put replaces the services in the file.
func (n *node) put(t *testing.T, services string) {
	t.Helper()
	n.WriteFile("services.yaml", services)
}
