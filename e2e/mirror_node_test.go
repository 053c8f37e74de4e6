package e2e_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// The mirrors that each node has of the one origin.
const (
	passing   = "passing"   // requests with credentials pass
	separate  = "separate"  // each credential has entries of its own
	strictly  = "strictly"  // the same, and it follows RFC 9111
	delegated = "delegated" // the node has the credential, and clients have tokens of the node
)

var mirrorNames = []string{passing, separate, strictly, delegated}

const (
	mirrorMaxBody  = 64 << 10
	originsToken   = "secret-of-the-origin"
	operatorsToken = "secret-of-the-operator"
)

var mirrorUsers = []string{"alice", "bob", "carol"}

// tokenOf returns a user's token of the node. The origin knows the user by another secret.
func tokenOf(user string) string { return "secret-of-" + user + "-at-the-node" }

// A mirrored is an origin and the nodes in front of it.
type mirrored struct {
	t      *testing.T
	origin *webOrigin
	nodes  []*mirrorNode
	client *http.Client

	cluster  *testkit.Cluster
	members  int // the first nodes; the others are leaves of the first one
	settings []object
}

// A mirrorNode is a node with the addresses of its mirrors.
type mirrorNode struct {
	*node
	mirrors map[string]string
}

// A webOrigin is a server that can stop, and to which tests add their own paths.
type webOrigin struct {
	*http.ServeMux
	t       *testing.T
	address string
	server  *http.Server
	served  sync.WaitGroup
}

func (o *webOrigin) up() {
	l := testkit.Listen(o.t, o.address)
	server := &http.Server{Handler: o.ServeMux}
	o.server = server
	o.served.Go(func() { _ = server.Serve(l) }) // it ends with an error when the server is closed
}

func (o *webOrigin) down() {
	_ = o.server.Close() // it may be closed already
	o.served.Wait()
}

// startMirrors starts an origin and so many nodes. sections are further parts of
// their configuration, and settings are further keys of each mirror.
func startMirrors(t *testing.T, nodes int, sections object, settings ...object) *mirrored {
	transport := &http.Transport{MaxIdleConnsPerHost: 16, DisableCompression: true}
	m := &mirrored{t: t, origin: &webOrigin{ServeMux: http.NewServeMux(), t: t, address: testkit.Address(t)}, client: &http.Client{
		Transport: transport, Timeout: 2 * deadline, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}
	m.origin.up()
	t.Cleanup(m.origin.down)
	m.cluster, m.members, m.settings = testkit.NewCluster(t, program), nodes, settings
	m.cluster.Seeds, m.cluster.Standalone, m.cluster.Parent = 1, nodes == 1, object{"token_file": "leaf.token"}
	for range nodes {
		n := &mirrorNode{mirrors: map[string]string{}}
		config := m.configuration(n)
		if maps.Copy(config, sections); nodes > 1 {
			config["leaves"] = object{"tokens": []string{"operator"}}
		}
		m.add(n, m.cluster.Add(), config)
	}
	t.Cleanup(transport.CloseIdleConnections)
	m.awaitNodes()
	return m
}

func (m *mirrored) add(n *mirrorNode, process *testkit.Node, config object) {
	process.Save(config)
	process.WriteFile("token", originsToken)
	process.WriteFile("leaf.token", operatorsToken)
	n.node, m.nodes = launchAdded(m.t, process), append(m.nodes, n)
}

// newLeaf adds a leaf of the first member to the cluster.
func (m *mirrored) newLeaf() *testkit.Node {
	leaf := m.cluster.Add()
	leaf.Parents = []string{m.cluster.Nodes[0].Peer}
	return leaf
}

func (m *mirrored) addLeaf() { m.startLeaf(m.newLeaf()) }

// startLeaf gives a leaf all mirrors of the members, and starts it.
func (m *mirrored) startLeaf(leaf *testkit.Node) {
	n := &mirrorNode{mirrors: map[string]string{}}
	config := m.configuration(n)
	mirrors := config["registries"].([]object)
	for _, entry := range mirrors {
		maps.DeleteFunc(entry, func(key string, _ any) bool {
			return !slices.Contains([]string{"name", "listen", "address", "token_file"}, key)
		})
	}
	delete(config, "registries")
	config["mirrors"], config["node"] = mirrors, object{"name": "leaf"}
	m.add(n, leaf, config)
	m.awaitNodes()
}

func (m *mirrored) configuration(n *mirrorNode) object {
	token := func(name, secret string, scopes ...string) object {
		return object{"name": name, "sha256": fmt.Sprintf("%x", sha256.Sum256([]byte(secret))), "scopes": scopes}
	}
	tokens := []object{token("operator", operatorsToken, "read", "write", "invalidate")}
	for _, user := range mirrorUsers {
		tokens = append(tokens, token(user, tokenOf(user), "read", "write"))
	}
	own := map[string]object{passing: {}, separate: {"credentials": "separate"}, strictly: {"credentials": "separate", "strict": true},
		delegated: {"token_file": "token", "headers": object{"Host": "mirror.example"}}}
	var registries []object
	for _, mirror := range mirrorNames {
		n.mirrors[mirror] = testkit.Address(m.t)
		entry := object{"name": mirror, "type": "http", "address": "http://" + m.origin.address, "listen": n.mirrors[mirror], "rate": 0,
			"vary": []string{"Accept", "X-Tenant"}, "forward": []string{"X-Request", "X-Trace"}, "max_body": fmt.Sprint(mirrorMaxBody>>10, "KiB"),
			"rules": []object{{"path": "/stamped/ruled/*", "ttl": "1h"}, {"path": "/subjects*", "ttl": "1h", "invalidate": []string{"/subjects"}}}}
		maps.Copy(entry, own[mirror])
		for _, more := range m.settings {
			maps.Copy(entry, more)
		}
		registries = append(registries, entry)
	}
	return object{"store": object{"min_free": "0%"}, "http": object{"timeout": "30s", "tokens": tokens}, "registries": registries}
}

func (m *mirrored) awaitNodes() {
	for _, n := range m.nodes {
		n.serves()
	}
	for i, n := range m.nodes {
		if n.isSynced(); m.members > 1 && i < m.members {
			n.sees(m.members)
		}
		testkit.Until(m.t, "the node is ready", func() bool {
			a, err := try(http.MethodGet, n.admin+"/readyz", "")
			return err == nil && a.status == http.StatusOK
		})
	}
}

// crash kills all nodes, and starts them again.
func (m *mirrored) crash() {
	for _, n := range m.nodes {
		n.Kill()
	}
	m.client.CloseIdleConnections()
	for _, n := range m.nodes {
		n.node = launch(m.t, n.Program, n.config)
	}
	m.awaitNodes()
}

// awaitOrigin waits until each mirror asks the origin again after an outage.
func (m *mirrored) awaitOrigin(t *testing.T) {
	for _, n := range m.nodes {
		for _, mirror := range mirrorNames {
			testkit.Until(t, "the mirror asks its origin again", func() bool {
				return m.read(n.url(mirror, "/none/"+rand.Text()), admission(mirror)...).status == http.StatusNotFound
			})
		}
	}
}

// admission returns the header, if any, that a client of a mirror needs.
func admission(mirror string) []string {
	if mirror == delegated {
		return []string{"Authorization", "Bearer " + operatorsToken}
	}
	return nil
}

// A delivery is what a client got from a mirror.
type delivery struct {
	status int // 0: no response
	header http.Header
	body   string // unpacked
	err    error
}

func (d delivery) String() string {
	return fmt.Sprintf("%d %v %.100q (error: %v)", d.status, d.header, d.body, d.err)
}

// headerOf makes a header of names and values.
func headerOf(pairs ...string) http.Header {
	header := http.Header{}
	for i := 0; i < len(pairs); i += 2 {
		header.Add(pairs[i], pairs[i+1])
	}
	return header
}

func (m *mirrored) open(ctx context.Context, method, url string, header http.Header, body string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header = header
	return m.client.Do(req)
}

func (m *mirrored) send(ctx context.Context, method, url string, header http.Header, body string) delivery {
	res, err := m.open(ctx, method, url, header, body)
	if err != nil {
		return delivery{err: err}
	}
	defer res.Body.Close()
	content, err := io.ReadAll(res.Body)
	if err == nil && len(content) > 0 && res.Header.Get("Content-Encoding") == "gzip" && res.StatusCode != http.StatusPartialContent {
		var packed *gzip.Reader
		if packed, err = gzip.NewReader(bytes.NewReader(content)); err == nil {
			content, err = io.ReadAll(packed)
		}
	}
	return delivery{res.StatusCode, res.Header, string(content), err}
}

func (n *mirrorNode) url(mirror, target string) string { return "http://" + n.mirrors[mirror] + target }

// read asks with these names and values of headers.
func (m *mirrored) read(url string, pairs ...string) delivery {
	return m.send(m.t.Context(), http.MethodGet, url, headerOf(pairs...), "")
}

// everywhere demands the same body from the mirror of each node.
func (m *mirrored) everywhere(t *testing.T, target, want string, pairs ...string) {
	t.Helper()
	for i, n := range m.nodes {
		if got := m.read(n.url(passing, target), pairs...); got.err != nil || got.body != want {
			t.Fatalf("GET %s %v at node %d: %v, want %.100q", target, pairs, i+1, got, want)
		}
	}
}

func (m *mirrored) purge(t *testing.T, url string, pairs ...string) {
	t.Helper()
	got := m.send(t.Context(), "PURGE", url, headerOf(append(pairs, "Authorization", "Bearer "+operatorsToken)...), "")
	if got.status/100 != 2 {
		t.Fatalf("PURGE %s %v: %v", url, pairs, got)
	}
}
