package grpcresolver_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/serviceconfig"

	"github.com/edgecache/edgecache/client/grpcresolver"
	"github.com/edgecache/edgecache/internal/testkit"
)

// A fakeNode answers blocking lookups as a node does, with what a test wants. A real
// one cannot be made to give such answers, and is too slow for most tests.
type fakeNode struct {
	*httptest.Server
	full bool // nobody may wait

	mu      sync.Mutex // protects the fields below
	now     answer
	index   int
	changed chan struct{}
	asked   []*http.Request
}

// An answer has a status and a body.
type answer struct {
	status int
	body   string
}

func startFake(t *testing.T, first answer) *fakeNode {
	n := &fakeNode{now: first, index: 1, changed: make(chan struct{})}
	n.Server = httptest.NewServer(n)
	t.Cleanup(n.Close)
	return n
}

func (n *fakeNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	n.asked = append(n.asked, r)
	for n.now.status < 500 && !n.full && r.URL.Query().Get("index") == strconv.Itoa(n.index) {
		changed := n.changed
		n.mu.Unlock()
		select {
		case <-changed:
		case <-r.Context().Done():
			return
		}
		n.mu.Lock()
	}
	now, index := n.now, strconv.Itoa(n.index)
	n.mu.Unlock()
	if now.status != http.StatusOK {
		w.Header().Set("Content-Type", "application/problem+json")
	}
	w.Header().Set("Edgecache-Index", index)
	w.WriteHeader(now.status)
	fmt.Fprint(w, strings.ReplaceAll(now.body, "INDEX", index))
}

// answers changes what the node answers.
func (n *fakeNode) answers(a answer) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.now = a
	n.index++
	close(n.changed)
	n.changed = make(chan struct{})
}

// requests returns the requests so far.
func (n *fakeNode) requests() []*http.Request {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.asked[:len(n.asked):len(n.asked)]
}

// web is the service web with these instances, as the registry has confirmed it
// so many milliseconds ago.
func web(age int, instances ...string) answer {
	return answer{http.StatusOK, fmt.Sprintf(`{"name":"web","index":INDEX,"age_ms":%d,"instances":[%s]}`, age, strings.Join(instances, ","))}
}

func problem(status int, kind, detail string) answer {
	return answer{status, fmt.Sprintf(`{"type":"urn:edgecache:%s","status":%d,"detail":%q}`, kind, status, detail)}
}

const one, two = `{"id":"one","address":"10.0.0.1","port":1}`, `{"id":"two","address":"10.0.0.2","port":2}`

// A listener stands for a connection of gRPC, and remembers what it was told.
type listener struct {
	mu     sync.Mutex // protects the fields below
	told   bool
	state  resolver.State
	reason error
}

func (l *listener) UpdateState(s resolver.State) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.told, l.state, l.reason = true, s, nil
	return nil
}

func (l *listener) ReportError(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reason = err
}

func (l *listener) NewAddress([]resolver.Address)                        {}
func (l *listener) ParseServiceConfig(string) *serviceconfig.ParseResult { return nil }

// sees waits until the connection has these addresses, in any order. "none" is an
// empty list, and "unknown" no list. If there are no addresses, the reason must
// contain why.
func (l *listener) sees(t *testing.T, addresses, why string) {
	t.Helper()
	testkit.Eventually(t, "addresses "+addresses, func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		got := "unknown"
		if l.told {
			got = "none"
		}
		found := 0
		for _, a := range l.state.Addresses {
			got += " " + a.Addr
			if strings.Contains(" "+addresses+" ", " "+a.Addr+" ") {
				found++
			}
		}
		if n := len(l.state.Addresses); n > 0 && (found != n || n != len(strings.Fields(addresses))) || n == 0 && got != addresses {
			return fmt.Errorf("got %s, %w", got, l.reason)
		}
		if (why != "") != (l.reason != nil) || why != "" && !strings.Contains(l.reason.Error(), why) {
			return fmt.Errorf("the reason is %w, want %q", l.reason, why)
		}
		return nil
	})
}

// resolve builds the resolver of a target.
func resolve(t *testing.T, b resolver.Builder, target string) (*listener, resolver.Resolver) {
	t.Helper()
	l := &listener{}
	r, err := b.Build(parse(t, target), l, resolver.BuildOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return l, r
}

// at is a resolver that asks these nodes.
func at(nodes ...*fakeNode) resolver.Builder {
	var addresses []string
	for _, n := range nodes {
		addresses = append(addresses, n.URL)
	}
	return grpcresolver.New(grpcresolver.WithAddresses(addresses...))
}

var errNotYet = errors.New("not yet")
