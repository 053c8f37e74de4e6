package nacos

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

const (
	// passTimeout is how long Nacos may take for a client that names no deadline.
	passTimeout = 30 * time.Second

	// clientTimeout is a little less than the 3 s for which most clients wait.
	clientTimeout = 2500 * time.Millisecond

	// silentAfter is how many times clientTimeout a connection or a login may take,
	// before Nacos counts as silent and not as slow.
	silentAfter = 6
)

// An Upstream is the Nacos that gets what the node does not answer. It has no
// credentials, so the node cannot lend its own to a client.
type Upstream struct {
	Servers []Address
	TLS     certs.Client
	// Registries are those that read from this Nacos. Sharing are those of them with share_secrets.
	Registries, Sharing []string
	// KeepFor is the greatest age of a kept configuration.
	KeepFor time.Duration

	timeout time.Duration // clientTimeout; tests change it
	web     *outbound.Pool
	shared  outbound.Shared
	silent  atomic.Bool  // the last connection or login got no answer in time
	failed  atomic.Int64 // when one last failed in any way, in Unix ns
}

// An Address is that of one server.
type Address struct {
	URL  string // of its HTTP API
	GRPC string // host and port
	TLS  bool
}

// NewUpstream returns a Nacos with at least one server.
func NewUpstream(servers []Address, secure certs.Client, shared outbound.Shared) *Upstream {
	shared.Servers = cmp.Or(shared.Servers, outbound.NewServers(len(servers)))
	return &Upstream{Servers: servers, TLS: secure, timeout: clientTimeout, shared: shared,
		web: outbound.NewPool(outbound.Transport(outbound.TransportOptions{}), secure)}
}

// closeIdle may be called on nil.
func (u *Upstream) closeIdle() {
	if u != nil {
		u.web.CloseIdleConnections()
	}
}

// identity keeps the copies of one Nacos from the clients of another.
func (u *Upstream) identity() string {
	var all []string
	for _, s := range u.Servers {
		all = append(all, s.URL)
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// fallbackTimeout returns how long a client that could get a copy waits for Nacos.
func (u *Upstream) fallbackTimeout(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return min(time.Until(deadline)*5/6, 2*u.timeout)
	}
	return u.timeout
}

// justFailed reports whether clients may still have what the node gave to a login in an outage.
func (u *Upstream) justFailed() bool {
	return time.Since(time.Unix(0, u.failed.Load())) < 5*time.Minute
}

// A webRequest is a request for Nacos's HTTP API.
type webRequest struct {
	method, path string
	header       http.Header
	query, form  url.Values
	writes       bool
}

// A reply is a whole answer of Nacos, over either protocol. Copies have it as JSON.
type reply struct {
	Status int // over gRPC, the code
	Kind   string
	Header http.Header
	Body   []byte
}

// send sends a read until a server answers, and a write only until one may have got it.
func (c *call) send(ctx context.Context, r *webRequest) (*reply, error) {
	u := c.places.Proxy
	ctx, cancel := context.WithTimeout(ctx, longestAnswer)
	defer cancel()
	send := func(ctx context.Context, at int) (*http.Response, error) {
		req, err := http.NewRequestWithContext(ctx, r.method, strings.TrimSuffix(u.Servers[at].URL, "/")+r.path, strings.NewReader(r.form.Encode()))
		if err != nil {
			return nil, err
		}
		req.URL.RawQuery, req.Header = r.query.Encode(), r.header
		return u.web.RoundTrip(req)
	}
	u.shared.Pace(ctx, c.ClientIP(), r.writes)
	var resp *http.Response
	var err error
	if r.writes {
		resp, err = u.shared.Servers.Write(ctx, send)
	} else {
		hold, _ := strconv.ParseUint(r.header.Get("Long-Pulling-Timeout"), 10, 32) // only a listener has it
		resp, err = u.shared.Servers.Read(ctx, time.Duration(hold)*time.Millisecond, u.timeout/2, send)
	}
	u.shared.Report(ctx, r.path, resp, err)
	if outbound.OutcomeOf(resp, err) == outbound.NotSent {
		return nil, unreachable(err)
	} else if err != nil {
		return nil, errUnanswered
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, mostMessage+1)) // whole, so that nobody takes half a configuration for one
	if err != nil || len(body) > mostMessage {
		return nil, errUnanswered
	}
	return &reply{Status: resp.StatusCode, Header: endToEnd(resp.Header), Body: body}, nil
}

// endToEnd returns the headers without those of one connection, and those that each side writes itself.
// With an idempotency key, package http would send a write again.
func endToEnd(h http.Header) http.Header {
	h = h.Clone()
	outbound.EndToEnd(h)
	for _, name := range []string{"Accept-Encoding", "Date", "Expect", "Idempotency-Key", "X-Idempotency-Key", "X-Real-Ip"} {
		h.Del(name)
	}
	return h
}

type result struct {
	*reply
	err error
}

// detach asks Nacos independently of the client, so that a late answer can be kept.
func (s *Server) detach(ask askNacos) <-chan result {
	done := make(chan result, 1)
	s.spawn(func() {
		var r result
		defer func() { done <- r }()
		defer s.guard(&r.err)
		ctx, cancel := context.WithTimeout(s.base, longestAnswer)
		defer cancel()
		r.reply, r.err = ask(ctx)
	})
	return done
}

// showsOutage reports whether Nacos has failed. The status 500 does not count, because
// Nacos also answers a wrong password with it.
func (s *Server) showsOutage(r result) bool {
	switch {
	case r.err != nil:
		return s.isOutage(r.err)
	case r.Kind == "ErrorResponse" && (r.Status == codeNoConfig || r.Status == codeUnregistered):
		return true
	}
	return r.Status == http.StatusTooManyRequests || r.Status >= http.StatusBadGateway && r.Status <= http.StatusGatewayTimeout
}
