package nacosface

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/netio/door"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

// passTimeout is how long Nacos may take for a request over gRPC.
const passTimeout = 30 * time.Second

// An Upstream is the Nacos that gets what the node does not answer. It has no
// credentials, so the node cannot lend its own to a client.
type Upstream struct {
	Servers []Address
	TLS     *tls.Config
	// Registries are those that read from this Nacos.
	Registries []string

	timeout time.Duration // for a connection, a login, or until a write shows; tests lengthen it
	web     *outbound.Pool
	first   atomic.Uint32 // the server that HTTP tries first
}

// An Address is that of one server.
type Address struct {
	URL  string // of its HTTP API
	GRPC string // host and port
	TLS  bool
}

// NewUpstream returns a Nacos with at least one server.
func NewUpstream(servers []Address, secure *tls.Config) *Upstream {
	return &Upstream{Servers: servers, TLS: secure, timeout: linkTimeout, web: outbound.NewPool(outbound.Transport(outbound.TransportOptions{TLS: secure}))}
}

// closeIdle may be called on nil.
func (u *Upstream) closeIdle() {
	if u != nil {
		u.web.CloseIdleConnections()
	}
}

// proxy returns the Nacos to which the caller may send requests. Refusals have the
// code 403, because with any other the Java client takes a configuration for missing.
func (c *call) proxy() (*Upstream, error) {
	switch {
	case c.places.Leaf:
		return nil, refuse(http.StatusForbidden, "a leaf takes no registrations and has no configurations; send this to Nacos, or to a member with nacos.proxy")
	case c.places.Proxy == nil:
		return nil, refuse(http.StatusForbidden, "this node takes no registrations and has no configurations; set nacos.proxy, or send this to Nacos itself")
	}
	return c.places.Proxy, nil
}

// pass lets Nacos answer a request over gRPC.
func (c *call) pass(p *rpc.Payload, scope string) (*rpc.Payload, error) {
	registered := registeredBy(p)
	err := c.checkRules(registered)
	switch {
	case err != nil:
	case strings.HasSuffix(p.Kind, "InstanceRequest"):
		err = c.checkRegistration(registered)
	default:
		err = c.checkFilters(writeOf(p).subject)
	}
	if err != nil {
		return nil, err
	}
	return c.forward(p, scope)
}

// forward is pass for a request that the token's rules allow.
func (c *call) forward(p *rpc.Payload, scope string) (*rpc.Payload, error) {
	u, err := c.proxy()
	if err != nil {
		return nil, err
	}
	if _, err := c.client.hold(scope, c); err != nil {
		return nil, err
	}
	deadline := time.Now().Add(u.timeout)
	l, err := c.client.linkTo(u)
	if err != nil {
		return nil, unreachable(err)
	}
	ctx, cancel := context.WithTimeout(c.ctx, passTimeout)
	defer cancel()
	a, err := l.ask(ctx, forNacos(p, c.theirs))
	if err != nil {
		return nil, errUnanswered
	}
	switch code := codeOf(a); {
	case code == codeSuccess && scope == door.Write:
		w := writeOf(p)
		l.follow(&w)
		c.invalidate(&w, deadline)
	case code == http.StatusForbidden && c.theirs == pendingToken && c.client.isGo():
		time.AfterFunc(lookAgain, l.cancel) // it soon logs in again, but repeats the request only on a new connection
	}
	return a, nil
}

func unreachable(cause error) error {
	return refuse(http.StatusServiceUnavailable, "Nacos cannot be reached, and has not got the request: %.300s", outbound.Describe(cause))
}

var errUnanswered = refuse(http.StatusBadGateway, "Nacos has not answered; it may or may not have carried out the request")

// forNacos returns a client's message with another access token, or with none.
func forNacos(p *rpc.Payload, token string) *rpc.Payload {
	out := *p
	out.Headers = map[string]string{}
	for name, value := range p.Headers {
		if !isSecret(name) {
			out.Headers[name] = value
		}
	}
	if token != "" {
		out.Headers[accessToken] = token
	}
	return &out
}

// written says for the audit log what a request wants to change, without its content.
func written(p *rpc.Payload) string {
	var q struct{ Type, Namespace, NamespaceID, Tenant, GroupName, Group, ServiceName, AgentName, McpName, DataID string }
	_ = json.Unmarshal(p.Body, &q) // Nacos says what is wrong with it
	return wordsOf(p.Kind, q.Type, q.Namespace, q.NamespaceID, q.Tenant, q.GroupName, q.Group, q.ServiceName, q.AgentName, q.McpName, q.DataID)
}

func wordsOf(words ...string) string {
	return strings.Join(slices.DeleteFunc(words, func(w string) bool { return w == "" }), " ")
}
