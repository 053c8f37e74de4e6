package nacos

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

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
	c.notePassing(p.Kind)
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
	if p.Kind == "ConfigQueryRequest" && c.places.Proxy != nil {
		a, err := c.readConfig(c.ctx, configOfRPC(forNacos(p, c.theirs)), c.overRPC(p))
		if err != nil {
			return nil, err
		}
		c.noteRelayed(a.Status)
		return &rpc.Payload{Kind: a.Kind, Body: a.Body}, nil
	}
	a, err := c.forward(c.ctx, p, scope)
	if err == nil {
		c.noteRelayed(codeOf(a))
	}
	return a, err
}

// forward is pass for a request that the token's rules allow.
func (c *call) forward(ctx context.Context, p *rpc.Payload, scope string) (*rpc.Payload, error) {
	u, err := c.proxy()
	if err != nil {
		return nil, err
	}
	if _, err := c.client.hold(scope, c); err != nil {
		return nil, err
	}
	if _, limited := ctx.Deadline(); !limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, passTimeout)
		defer cancel()
	}
	began := time.Now()
	l, err := c.client.linkTo(ctx, u)
	if err != nil {
		u.shared.Report(ctx, p.Kind, nil, err)
		return nil, unreachable(err)
	}
	if p.Kind == "SubscribeServiceRequest" {
		l.subscriber.Store(c)
	}
	u.shared.Pace(ctx, c.ClientIP(), scope == access.Write)
	a, err := l.ask(ctx, forNacos(p, c.theirs))
	u.shared.Report(ctx, p.Kind, &http.Response{StatusCode: http.StatusOK}, err) // any answer shows that Nacos is there
	if err != nil {
		if scope == access.Write {
			c.doubt(writeOf(p).subject)
		}
		return nil, errUnanswered
	}
	switch code := codeOf(a); {
	case code == http.StatusForbidden && c.client.isGo() && u.justFailed():
		time.AfterFunc(lookAgain, l.cancel) // it soon logs in again, but repeats the request only on a new connection
	case code != codeSuccess:
	case p.Kind == "ConfigBatchListenRequest":
		c.renew(func() []renewal { return c.renewalsOfRPC(p) })
	case p.Kind == "ConfigPublishRequest", p.Kind == "ConfigRemoveRequest":
		c.supersedeConfig(configOfRPC(p), p.Kind == "ConfigRemoveRequest", began)
	case scope == access.Write:
		w := writeOf(p)
		l.follow(&w)
		c.invalidate(&w, began)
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
	var body map[string]json.RawMessage
	if bytes.Contains(p.Body, []byte(`"`+accessToken+`"`)) && json.Unmarshal(p.Body, &body) == nil {
		delete(body, "headers")          // the Python client repeats them here
		out.Body, _ = json.Marshal(body) // it was just read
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
