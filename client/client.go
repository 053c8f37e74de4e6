package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/base/watchdog"
	"github.com/edgecache/edgecache/registry"
)

const (
	defaultTimeout = 10 * time.Second // twice what a node gives its own lookups
	defaultSilence = 45 * time.Second // three pings of a watch
	maxBody        = 256 << 20        // of one answer, in case a server sends without end
)

// Options configure a Client.
type Options struct {
	Address string        // host:port or a URL, or several with commas between; without a scheme, https if CAFile, TLS or another URL asks for it, and else http
	Token   string        // sent as a bearer token; "": none
	CAFile  string        // PEM file of the authorities to trust; "": the system's
	TLS     *tls.Config   // nil: Go's defaults; CAFile is added to a copy
	Timeout time.Duration // of one request, in addition to the time for which the node is asked to wait; 0: 10 s
	Silence time.Duration // when nothing has arrived for so long, a watch counts as lost; 0: 45 s
	Logger  *slog.Logger  // logs when a watch is lost, and when it is back; nil: discard

	UserAgent string // names the program in the node's audit log; "": Go's default
}

// A Client talks to one node at a time. It is safe for concurrent use. It ignores
// proxies that the environment names, and does not follow redirects.
//
// With several nodes, it begins with the first, and stays with the one that has answered
// last. Lookups, lists, searches and watches go on to the next node if one fails, or
// is silent for two seconds. A write goes on only if it surely was not made. Any other
// call goes on only if it has got no connection.
type Client struct {
	nodes   *nodeList
	token   string
	timeout time.Duration
	silence time.Duration
	agent   string
	log     *slog.Logger
	http    *http.Client
}

// New returns a client for the nodes at o.Address. It reads o.CAFile, but sends
// nothing.
func New(o Options) (*Client, error) {
	config := o.TLS
	if o.CAFile != "" {
		pool, err := textfile.ReadAuthorities(o.CAFile)
		if err != nil {
			return nil, err
		}
		if config = config.Clone(); config == nil {
			config = &tls.Config{}
		}
		config.RootCAs = pool
	}
	var nodes []string
	for address := range strings.SplitSeq(o.Address, ",") {
		base, err := baseURL(strings.TrimSpace(address), config != nil || strings.Contains(o.Address, "https://"))
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, base)
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.Proxy, transport.TLSClientConfig, transport.MaxIdleConnsPerHost = nil, config, 100
	return &Client{
		nodes: &nodeList{urls: nodes}, token: o.Token,
		timeout: cmp.Or(o.Timeout, defaultTimeout), silence: cmp.Or(o.Silence, defaultSilence),
		agent: o.UserAgent, log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)),
		http: &http.Client{
			Transport:     transport,
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}, nil
}

// baseURL returns scheme://host of an address.
func baseURL(address string, secure bool) (string, error) {
	if address == "" {
		return "", errors.New("address is empty: host:port or a URL expected, as in 127.0.0.1:7400")
	}
	if !strings.Contains(address, "://") {
		scheme := "http://"
		if secure {
			scheme = "https://"
		}
		address = scheme + address
	}
	u, err := url.Parse(address)
	if err != nil {
		return "", fmt.Errorf("address %q: %w", address, err)
	}
	if u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" {
		return "", fmt.Errorf("address %q: host:port, http://host:port or https://host:port expected", address)
	}
	return u.Scheme + "://" + u.Host, nil
}

// Address returns the URL of the node in use.
func (c *Client) Address() string { return c.nodes.urls[c.nodes.inUse.Load()] }

// Close closes idle connections. Requests in flight go on.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// A call is one request, which may go to several nodes.
type call struct {
	method string // "": GET
	path   string // escaped
	query  url.Values
	header http.Header
	body   any           // sent as JSON; nil: none
	raw    []byte        // sent as it is instead
	wait   time.Duration // how long the node is asked to wait

	busy func(context.Context) bool // asks whether the node has a reason to take longer; nil: it never has

	purpose purpose
	node    *int                      // the position of the node to begin with; nil: the one in use
	judge   func(answer, error) error // returns the error of one node's answer; nil: the one that it has
}

// judged applies the call's judge.
func (k *call) judged(a answer, err error) (answer, error) {
	if k.judge != nil {
		err = k.judge(a, err)
	}
	return a, err
}

// limit returns a context that ends when the call has taken too long.
func (k *call) limit(ctx context.Context, timeout time.Duration) (context.Context, func()) {
	if k.busy != nil {
		return watchdog.WithTimeout(ctx, timeout+k.wait, k.busy)
	}
	return context.WithTimeout(ctx, timeout+k.wait)
}

// An answer is a node's whole response.
type answer struct {
	status int // 0: there is no response
	header http.Header
	body   []byte

	node      int  // its position in Client.nodes
	connected bool // the request may have reached it; not known of a read
}

// request builds the HTTP request of a call.
func (c *Client) request(ctx context.Context, node int, k call) (*http.Request, error) {
	target := c.nodes.urls[node] + k.path
	if len(k.query) > 0 {
		target += "?" + k.query.Encode()
	}
	var body io.Reader
	if k.raw != nil {
		body = bytes.NewReader(k.raw)
	}
	if k.body != nil {
		text, err := json.Marshal(k.body)
		if err != nil {
			return nil, err
		}
		body = bytes.NewReader(text)
	}
	req, err := http.NewRequestWithContext(ctx, cmp.Or(k.method, http.MethodGet), target, body)
	if err != nil {
		return nil, err
	}
	for name, values := range k.header {
		req.Header[name] = values
	}
	if k.body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if c.agent != "" {
		req.Header.Set("User-Agent", c.agent)
	}
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	return req, nil
}

// ask is [Client.do] for one node.
func (c *Client) ask(ctx context.Context, node int, k call, ok []int) (answer, error) {
	var connected atomic.Bool
	if k.purpose != toRead {
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	}
	a := answer{node: node}
	ctx, cancel := k.limit(ctx, c.timeout)
	defer cancel()
	req, err := c.request(ctx, node, k)
	if err != nil {
		return a, err
	}
	resp, err := c.http.Do(req)
	if a.connected = connected.Load(); err != nil {
		return a, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxBody+1))
	if err != nil {
		return a, fmt.Errorf("%s %s: %w", req.Method, req.URL.Redacted(), err)
	}
	if len(body) > maxBody {
		return a, fmt.Errorf("%s %s: answer is longer than %d bytes", req.Method, req.URL.Redacted(), maxBody)
	}
	a.status, a.header, a.body = resp.StatusCode, resp.Header, body
	for _, status := range ok {
		if a.status == status {
			return a, nil
		}
	}
	if a.status >= 300 && a.status != http.StatusNotModified {
		return a, problemOf(a)
	}
	return a, nil
}

// call sends a call and decodes the answer's JSON into out.
func (c *Client) call(ctx context.Context, k call, out any, ok ...int) (answer, error) {
	k.judge = func(a answer, err error) error {
		if err != nil {
			return err
		}
		if err := json.Unmarshal(a.body, out); err != nil {
			return fmt.Errorf("%s%s: status %d with a body that is not the expected JSON: %w (is it an edgecache node?)",
				c.nodes.urls[a.node], k.path, a.status, err)
		}
		return nil
	}
	return c.do(ctx, k, ok...)
}

// unconfirmed returns the error for a success that lacks what a node confirms a change with.
func (c *Client) unconfirmed(k call, a answer) error {
	return fmt.Errorf("%s%s: status %d without a confirmation (is it an edgecache node?)", c.nodes.urls[a.node], k.path, a.status)
}

// escape escapes a name for the end of a path. Slashes in the name stay, unless
// a proxy might clean the path of them.
func escape(name string) string {
	if registry.NeedsAnyKey(name) {
		return strings.ReplaceAll(url.PathEscape(name), ".", "%2E")
	}
	segments := strings.Split(name, "/")
	for i := range segments {
		segments[i] = url.PathEscape(segments[i])
	}
	return strings.Join(segments, "/")
}
