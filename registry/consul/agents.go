package consul

import (
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry/fetch"
)

// An agent refuses the 201st connection from a client's address
// (http_max_conns_per_client), no matter which programs have the others. Over
// plain HTTP, every query under way has a connection of its own. If that is
// closed, it still counts until the query ends. So this process uses only half
// of them. Lookups and the short reads of watches have shares of their own, so
// that neither can crowd out the other.
const (
	maxConns   = 100
	maxLookups = 24
	maxReads   = 10
	maxWatches = maxConns - maxLookups - maxReads

	// The nodes of one machine divide these among them, and leave the rest to other programs.
	machineConns = 180

	// The queries of a process that ran here before may still count. Until they
	// have ended, half of the watches must be enough.
	slowStart = scarceWait * 5 / 4
)

// An agent is a Consul agent that this process asks over plain HTTP.
type agent struct {
	watches, reads, lookups *slots

	wanted  atomic.Int64   // how many blocking queries the watches of all sources want
	allowed atomic.Int64   // how many of them may run after the slow start
	conns   *outbound.Pool // shared by all sources
	begun   sync.Once
	users   int // protected by the table's mutex

	mu      sync.Mutex // protects the fields below
	share   int        // of the connections
	started bool       // the slow start is over
}

func newAgent() *agent {
	a := &agent{watches: newSlots(maxWatches, 0), reads: newSlots(maxReads, 0), lookups: newSlots(maxLookups, 0),
		conns: outbound.NewPool(fetch.Plain(maxConns), certs.Client{})}
	a.shareWith(0)
	return a
}

// shareWith fits the places to the number of other nodes that ask from this machine.
func (a *agent) shareWith(neighbors int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if share := min(maxConns, machineConns/(neighbors+1)); share != a.share {
		a.share = share
		a.resizeLocked()
		a.conns.CloseIdleConnections() // they count too
	}
}

func (a *agent) resizeLocked() {
	part := func(most int) int { return max(1, most*a.share/maxConns) }
	a.lookups.resize(part(maxLookups))
	a.reads.resize(part(maxReads))
	a.allowed.Store(int64(part(maxWatches)))
	if a.started {
		a.watches.resize(part(maxWatches))
	} else {
		a.watches.resize(part(maxWatches / 2))
	}
}

// begin notes that there was a query. Some time after the first one, the agent
// may get more watches.
func (a *agent) begin() {
	a.begun.Do(func() { time.AfterFunc(slowStart, a.endSlowStart) })
}

func (a *agent) endSlowStart() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.started = true
	a.resizeLocked()
}

// A table has the agents that the sources of this process use, by host and
// port.
type table struct {
	mu     sync.Mutex // protects the fields below
	agents map[string]*agent
}

// agents is a package variable because an agent counts the connections of the
// whole process, whose sources know nothing of each other.
var agents = table{agents: map[string]*agent{}}

// join returns the agents to which these base URLs lead, as far as that is over
// plain HTTP. Each call of join needs a call of leave.
func (t *table) join(addresses []string) routes {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := routes{}
	for _, address := range addresses {
		at := hostPort(address)
		if at == "" || r[at] != nil {
			continue
		}
		a := t.agents[at]
		if a == nil {
			a = newAgent()
			t.agents[at] = a
		}
		a.users++
		r[at] = a
	}
	return r
}

func (t *table) leave(r routes) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for at, a := range r {
		if a.users--; a.users == 0 {
			a.conns.CloseIdleConnections()
			delete(t.agents, at)
		}
	}
}

// hostPort returns the host and port of a base URL, or "" if it is not for
// plain HTTP.
func hostPort(address string) string {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "http" {
		return ""
	}
	return place(u)
}

func place(u *url.URL) string {
	host, port := strings.ToLower(u.Hostname()), u.Port()
	if host == "localhost" {
		host = "127.0.0.1"
	}
	if port == "" {
		port = "80"
	}
	return net.JoinHostPort(host, port)
}

// routes are the agents of one source.
type routes map[string]*agent

// RoundTrip sends a request over the connections that all sources share.
func (r routes) RoundTrip(req *http.Request) (*http.Response, error) {
	return r[place(req.URL)].conns.RoundTrip(req)
}
