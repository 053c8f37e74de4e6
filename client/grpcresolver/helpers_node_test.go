package grpcresolver_test

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A node is a process of edgecache in front of a file.
type node struct {
	*testkit.Process
	address string
}

// startNode starts a node that serves the services in a file.
func startNode(t *testing.T, services string) *node {
	t.Helper()
	ports, dir := testkit.Ports(t, 2), t.TempDir()
	config := filepath.Join(dir, "edgecache.yaml")
	n := &node{testkit.NewProcess(t, program, "serve", "--config", config), "127.0.0.1:" + ports[0]}
	writeFile(t, config, fmt.Sprintf("registries: [{name: file, type: file, path: %q}]\nnode: {data_dir: %q}\n"+
		"http: {listen: %q, drain: 0s}\nadmin: {listen: \"127.0.0.1:%s\"}\n", services, filepath.Join(dir, "data"), n.address, ports[1]))
	n.start(t)
	return n
}

// start runs the node, and returns once it answers.
func (n *node) start(t *testing.T) {
	t.Helper()
	n.Start()
	n.Await("the node answers", func() error {
		res, err := http.Get("http://" + n.address + "/readyz")
		if err != nil {
			return err
		}
		http.DefaultClient.CloseIdleConnections()
		return res.Body.Close()
	})
}

// services is the content of a node's file: the service web with these instances.
func services(instances ...*server) string {
	text := strings.Builder{}
	text.WriteString("services:\n  - name: web\n    instances:\n")
	for _, s := range instances {
		host, port, _ := net.SplitHostPort(s.address)
		fmt.Fprintf(&text, "      - {id: %q, address: %s, port: %s}\n", s.address, host, port)
	}
	return text.String()
}

// writeFile replaces a file at once, so that nobody reads half of it.
func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := errors.Join(os.WriteFile(path+".new", []byte(text), 0o600), os.Rename(path+".new", path)); err != nil {
		t.Fatal(err)
	}
}
