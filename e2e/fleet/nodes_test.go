//go:build linux

package fleet_test

import (
	"bufio"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

type object = map[string]any

const (
	clientToken = "a-token-of-the-clients"
	leafToken   = "a-token-of-the-leaf"
)

// A fleet is three members with their registry, and their leaves.
type fleet struct {
	t               *testing.T
	authority       *testkit.Certificate
	registry        string
	calls           atomic.Int64 // of the registry
	cluster         *testkit.Cluster
	members, leaves []*node
	mirror          string // the name of a mirror that the leaves serve; "": none
}

type node struct {
	*testkit.Node
	place  *place
	group  string // of a leaf: how it is connected
	mirror string
}

// newFleet starts the registry.
func newFleet(t *testing.T, registry http.Handler) *fleet {
	f := &fleet{t: t, authority: testkit.NewAuthority(t, "fleet"), cluster: testkit.NewCluster(t, *program)}
	f.cluster.Gossip, f.cluster.Parent = object{"secret_file": "secret", "expect": 3}, object{"token_file": "token", "ca": f.authority.CertFile}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f.calls.Add(1)
		registry.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	f.registry = server.URL
	return f
}

func (f *fleet) startMembers(core *place, sections func(*node) object) {
	for i := range 3 {
		f.members = append(f.members, f.newNode(fmt.Sprint("member-", i+1), core))
	}
	for _, n := range f.members {
		config := sections(n)
		config["leaves"] = object{"tls": f.certify(n)}
		f.start(n, config)
	}
	for _, n := range f.members {
		testkit.Eventually(f.t, "the members are synced", n.synced)
	}
}

func (f *fleet) newNode(name string, at *place) *node {
	port := 20000 + 10*len(f.cluster.Nodes) // the namespaces have no other programs
	n := f.cluster.AddAt(fmt.Sprint(at.front, ":", port), fmt.Sprint("127.0.0.1:", port+1), fmt.Sprint(at.host, ":", port+2), fmt.Sprint(at.host, ":", port+3))
	command := slices.Concat(at.enter, []string{n.Program}, n.Args)
	n.Name, n.Program, n.Args = name, command[0], command[1:]
	return &node{Node: n, place: at, mirror: fmt.Sprint("127.0.0.1:", port+4)}
}

// certify returns the section tls of a parent.
func (f *fleet) certify(n *node) object {
	c := f.authority.Issue(f.t, n.Name, func(c *x509.Certificate) { c.IPAddresses = []net.IP{net.ParseIP(n.place.host)} })
	return object{"cert": c.CertFile, "key": c.KeyFile}
}

func (f *fleet) start(n *node, config object) {
	var tokens []object
	for _, token := range []string{clientToken, leafToken} {
		tokens = append(tokens, object{"name": token[len("a-token-of-the-"):], "sha256": fmt.Sprintf("%x", sha256.Sum256([]byte(token))), "scopes": []string{"read"}})
	}
	config["store"], config["http"] = object{"min_free": "0%"}, object{"tokens": tokens}
	n.Save(config)
	n.WriteFile("secret", "the-key-of-this-cluster")
	n.WriteFile("token", leafToken)
	n.Start()
}

// addLeaf starts a leaf of the members, or of a site's leaf. The first leaf of a site is
// a parent.
func (f *fleet) addLeaf(at *place, group string, site *node, isParent bool) *node {
	n := f.newNode(fmt.Sprint("leaf-", len(f.leaves)+1), at)
	n.group, f.leaves = group, append(f.leaves, n)
	parents := f.members
	if site != nil {
		parents = []*node{site}
	}
	for _, parent := range parents {
		n.Parents = append(n.Parents, parent.Peer)
	}
	config := object{}
	if f.mirror != "" {
		config["mirrors"] = []object{{"name": f.mirror, "listen": n.mirror}}
	}
	if isParent {
		config["leaves"] = object{"listen": n.Peer, "tls": f.certify(n)}
	}
	f.start(n, config)
	return n
}

// grow starts the leaves, and waits until all are synced. They are spread evenly over
// four ways to be connected, of which two need a site's leaf.
func (f *fleet) grow(core *place, leaves int) {
	office, shop := newBranch(f.t, core, 1, *delay), newBranch(f.t, core, 2, *delay)
	near, far := f.addLeaf(core, "near", nil, true), f.addLeaf(shop, "behind NAT", nil, true)
	for i := 0; len(f.leaves) < leaves; i++ {
		switch i % 4 {
		case 0:
			f.addLeaf(shop, "behind NAT and a site's leaf", far, false)
		case 1:
			f.addLeaf(office, "behind NAT", nil, false)
		case 2:
			f.addLeaf(core, "near, behind a site's leaf", near, false)
		case 3:
			f.addLeaf(core, "near", nil, false)
		}
	}
	var view registry.Fleet
	testkit.Eventually(f.t, "all leaves are synced", func() (err error) {
		if view, err = f.view(); err == nil && view.Totals.Synced != leaves {
			err = fmt.Errorf("%+v", view.Totals)
		}
		return err
	})
	for _, row := range view.Leaves {
		n := f.leaves[slices.IndexFunc(f.leaves, func(n *node) bool { return n.Name == row.Name })]
		if row.Depth == 1 && !strings.HasPrefix(row.Address, n.place.public) {
			f.t.Fatalf("%s comes from %s, want %s", n.Name, row.Address, n.place.public)
		}
	}
}

func (f *fleet) view() (view registry.Fleet, err error) {
	err = f.members[0].manage(fmt.Sprint("/v1/fleet?limit=", registry.MostFleetRows), "", &view)
	return view, err
}

// manage asks the admin port, by POST if there is a body.
func (n *node) manage(path, body string, into any) error {
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	req, err := http.NewRequest(method, "http://"+n.Admin+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := n.place.client().Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s answers %s with status %d", n.Name, path, resp.StatusCode)
	}
	return json.NewDecoder(resp.Body).Decode(into)
}

// metric returns a counter or a gauge, or 0 while the node does not answer.
func (n *node) metric(name string) (value int) {
	resp, err := n.place.client().Get("http://" + n.Admin + "/metrics")
	if err != nil {
		return 0
	}
	defer resp.Body.Close()
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		if text, found := strings.CutPrefix(lines.Text(), name+" "); found {
			value, _ = strconv.Atoi(text) // these metrics count
		}
	}
	return value
}

func (n *node) synced() error {
	var status registry.NodeStatus
	err := n.manage("/v1/status", "", &status)
	if err == nil && !status.Synced {
		err = fmt.Errorf("%s is not synced, and has the parent %+v", n.Name, status.Parent)
	}
	return err
}

// inStep returns an error unless each member knows three members, all alive and synced,
// and reports no fault.
func (f *fleet) inStep() error {
	for _, n := range f.members {
		var list struct{ Members []registry.MemberStatus }
		if err := n.manage("/v1/members", "", &list); err != nil {
			return err
		}
		if len(list.Members) != 3 || slices.ContainsFunc(list.Members, func(m registry.MemberStatus) bool { return m.State != "alive" || !m.Synced }) {
			return fmt.Errorf("%s has the members %+v", n.Name, list.Members)
		}
		var ready struct{ Degraded []string }
		if err := n.manage("/readyz", "", &ready); err != nil || len(ready.Degraded) > 0 {
			return fmt.Errorf("%s reports %q, %v", n.Name, ready.Degraded, err)
		}
	}
	return nil
}
