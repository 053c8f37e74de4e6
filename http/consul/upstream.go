package consul

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/datacenter"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry/fetch"
)

// An agent refuses the 201st connection from a client's address
// (http_max_conns_per_client). A registry of type consul takes up to 100 of
// them. Over HTTPS, requests share connections.
const (
	maxConns       = 80
	maxWaiting     = 60
	maxWaitingHTTP = 4096 // over HTTPS
)

// An Upstream is the Consul behind the node. It gets the requests that the node
// does not answer itself.
type Upstream struct {
	Registry string     // the name of the registry that reads from this Consul
	Address  []string   // base URLs without credentials, tried in order
	TLS      fetch.TLS  // without a certificate of the node's own
	Query    url.Values // parameters that a request has unless it says otherwise, such as dc
	// Token returns the token with which the node asks for its own purposes. Nil, or
	// "": it has none.
	Token func() (string, error)
	// Name turns the name of a service in Consul into the one that lookups use.
	// It returns false if no lookup leads to that service.
	Name func(service string) (name string, ok bool)
	// KeyStores are the cached keys, which a request may change.
	KeyStores []KeyStore
	// Sole says that the node has all services of this Consul as they are, and no others.
	Sole bool
	// Shared has the list of servers, the rate limiter and the counter of the registry.
	Shared outbound.Shared

	conns   *outbound.Pool
	waiting atomic.Int64 // requests that Consul answers when something changes
	most    int64
	selves  selves
	agentUp atomic.Bool // the first address has answered the last request that was meant for its agent
}

// Open prepares the connections. Close closes those that are idle.
func (u *Upstream) Open() error {
	secure, err := u.TLS.Load(nil) // the registry logs what becomes of the same files
	if err != nil {
		return err
	}
	u.conns = outbound.NewPool(fetch.Plain(maxConns), secure)
	u.conns.DisableCompression = true
	u.Shared.Servers = cmp.Or(u.Shared.Servers, outbound.NewServers(len(u.Address)))
	u.most = maxWaitingHTTP
	for _, address := range u.Address {
		if strings.HasPrefix(address, "http://") {
			u.most = maxWaiting
		}
	}
	return nil
}

// Close closes idle connections. Requests under way go on.
func (u *Upstream) Close() { u.conns.CloseIdleConnections() }

// answerTime is how long Consul may take to begin an answer, in addition to the
// time for which the client lets it wait.
const answerTime = time.Minute

var errSlow = errors.New("no answer in time")

// hedgeAfter is the silence after which a read also goes to the next address.
const hedgeAfter = 3 * time.Second

// ask sends a request to the address that works. wait is how long Consul may delay its answer.
func (u *Upstream) ask(req *http.Request, wait time.Duration) (resp *http.Response, err error) {
	ctx, cancel := context.WithCancelCause(req.Context())
	timer := time.AfterFunc(answerTime+wait, func() { cancel(errSlow) })
	defer timer.Stop()
	writes := req.Method != http.MethodGet && req.Method != http.MethodHead
	client, _ := netip.ParseAddr(req.Header.Get("X-Forwarded-For")) // the node has set it, except in its own requests
	u.Shared.Pace(ctx, client, writes || !client.IsValid())         // those delay a write or a cached answer
	servers := u.serversFor(req.URL.Path)
	send := func(ctx context.Context, at int) (*http.Response, error) {
		out, err := u.request(ctx, req, u.Address[at])
		if err != nil {
			return nil, err
		}
		resp, err := u.conns.RoundTrip(out)
		if at == 0 && servers != u.Shared.Servers {
			u.agentUp.Store(err == nil)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", u.Address[at], cmp.Or(context.Cause(ctx), err))
		}
		return resp, nil
	}
	if writes {
		resp, err = servers.Write(ctx, send)
	} else {
		resp, err = servers.Read(ctx, wait, hedgeAfter, send)
	}
	u.Shared.Report(ctx, req.URL.Path, resp, err)
	if passed := traffic.FromContext(ctx); passed != nil && client.IsValid() {
		*passed = traffic.Request{Source: u.Registry, Name: "v1/" + withoutSecrets(strings.TrimPrefix(req.URL.Path, "/v1/")), URL: true,
			Writes: writes, Reason: traffic.ReasonProxy, Outcome: outcomeOf(ctx, resp, err, writes)}
	}
	return resp, err
}

func outcomeOf(ctx context.Context, resp *http.Response, err error, writes bool) traffic.Outcome {
	switch {
	case err == nil:
		return traffic.OfRelayed(resp.StatusCode, writes)
	case errors.Is(context.Cause(ctx), context.Canceled):
		return traffic.Aborted
	}
	return traffic.Error
}

// serversFor returns who may get a request. The services and checks of an agent are known to that agent
// alone, so requests about them go to the first address only. A new session may name those checks.
func (u *Upstream) serversFor(path string) *outbound.Servers {
	switch {
	case strings.HasPrefix(path, ofAgent):
		return outbound.NewServers(1)
	case path == "/v1/session/create" && u.agentUp.Load():
		return outbound.NewServers(len(u.Address))
	}
	return u.Shared.Servers
}

// token returns the registry's token, or "".
func (u *Upstream) token() (string, error) {
	if u.Token == nil {
		return "", nil
	}
	return u.Token()
}

// get reads a JSON document with the registry's token.
func (u *Upstream) get(ctx context.Context, path string, q url.Values, into any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, path+"?"+q.Encode(), nil)
	if err != nil {
		return err
	}
	token, err := u.token()
	if err != nil {
		return err
	}
	if token != "" {
		req.Header.Set("X-Consul-Token", token)
	}
	resp, err := u.ask(req, 0)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: status %d", path, resp.StatusCode)
	}
	return json.NewDecoder(resp.Body).Decode(into)
}

// overwhelmed reports whether a response tells of Consul's state, and not of the request.
func overwhelmed(resp *http.Response) bool {
	return resp.StatusCode >= 500 || resp.StatusCode == http.StatusTooManyRequests
}

// selfTimeout is how long Consul may take if the node has another answer. Some
// programs wait for 5 seconds only.
const selfTimeout = 2 * time.Second

// describe returns what the agent says of itself and its cluster, or an error
// if the node does not answer for the agent's datacenter.
func (u *Upstream) describe(req *http.Request, known *datacenter.Map) (*http.Response, error) {
	ctx, cancel := context.WithTimeout(req.Context(), selfTimeout)
	defer cancel()
	req.Header.Del("Accept-Encoding")
	resp, err := u.ask(req.WithContext(ctx), 0)
	var body []byte
	if err == nil {
		defer resp.Body.Close()
		body, err = io.ReadAll(resp.Body)
	}
	if err == nil && overwhelmed(resp) {
		err = fmt.Errorf("status %d: %s", resp.StatusCode, body)
	}
	ofSelf := req.URL.Path == ofAgent+"self"
	switch {
	case err != nil && ofSelf:
		return u.selves.last(req, err)
	case err != nil:
		return nil, err
	case resp.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("status %d", resp.StatusCode)
	case ofSelf:
		var said struct{ Config struct{ Datacenter string } }
		if json.Unmarshal(body, &said) != nil || known.Complete() && known.Registries(said.Config.Datacenter) == nil {
			return nil, fmt.Errorf("no agent in %s: %.100q", known.Local(), body)
		}
		u.selves.keep(req, body)
	}
	resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	return resp, nil
}

// selves are the last descriptions that the agent gave of itself. Each is for
// those who have the same credentials, because Consul does not tell everybody.
type selves struct {
	mu     sync.Mutex // protects bodies
	bodies map[[sha256.Size]byte][]byte
}

const maxSelves = 64

// A silentError says why Consul does not answer, when nobody knows how the agent
// would describe itself.
type silentError struct{ error }

func (s *selves) keep(req *http.Request, body []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bodies == nil || len(s.bodies) >= maxSelves {
		s.bodies = map[[sha256.Size]byte][]byte{}
	}
	s.bodies[credentials(req)] = body
}

// last returns the last description, or why there is none.
func (s *selves) last(req *http.Request, why error) (*http.Response, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	body := s.bodies[credentials(req)]
	if body == nil {
		return nil, silentError{why}
	}
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {mediaTypeJSON}},
		Body: io.NopCloser(bytes.NewReader(body)), ContentLength: int64(len(body))}, nil
}

// credentials returns a hash of what says for whom a request speaks.
func credentials(req *http.Request) [sha256.Size]byte {
	return sha256.Sum256(fmt.Appendf(nil, "%q %q %q", req.Header.Values("X-Consul-Token"), req.Header.Values("Authorization"), req.URL.Query()["token"]))
}

// request returns req for one address.
func (u *Upstream) request(ctx context.Context, req *http.Request, address string) (*http.Request, error) {
	to, err := url.Parse(strings.TrimRight(address, "/") + req.URL.EscapedPath())
	if err != nil {
		return nil, err
	}
	to.RawQuery = req.URL.RawQuery
	for key, values := range u.Query {
		if !hasParameter(req, key) {
			to.RawQuery = strings.TrimPrefix(to.RawQuery+"&"+url.Values{key: values}.Encode(), "&")
		}
	}
	out := req.Clone(ctx)
	out.URL, out.Host = to, to.Host
	if req.GetBody != nil {
		out.Body, err = req.GetBody()
	}
	return out, err
}
