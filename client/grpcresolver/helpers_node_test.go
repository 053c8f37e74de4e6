package grpcresolver_test

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// startNode starts a node that serves the services in a file.
func startNode(t *testing.T, services string) *testkit.Node {
	t.Helper()
	return testkit.StartNode(t, program, fmt.Sprintf("registries: [{name: file, type: file, path: %q}]", services))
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
