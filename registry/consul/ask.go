package consul

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
)

// maxLag is how long a server may have been without contact to the leader, and
// still be believed.
const maxLag = 2 * time.Second

// neverLed is the least lag of a server that has had no leader since its start.
// It counts from the year 1 then, and nobody knows how old its data is.
const neverLed = 10 * 365 * 24 * time.Hour

// A read is one GET of Consul's API.
type read struct {
	path  string
	name  string     // of the service, for traces
	query url.Values // in addition to what every read has
	known registry.Revision
	watch bool          // it belongs to a watch, and counts for Options.Rate
	block bool          // wait until the index is above known.Order
	wait  time.Duration // at most so long; 0: as long as the source allows

	timeout time.Duration   // of a read that does not block, if that is longer than Options.Timeout
	scan    func(io.Reader) // see [fetch.Request.Scan]
}

// An answer is what Consul said to a read.
type answer struct {
	rev      registry.Revision
	body     []byte
	filtered bool              // ACLs removed instances or names from it
	denies   bool              // ACLs hide everything that no policy allows
	leader   bool              // the server has a leader
	lag      time.Duration     // since the server last heard of the leader
	evidence registry.Evidence // set only for a watch, if a cache in between gave the answer, or if the server is doubted
	cached   bool              // a cache gave it, which does not end a blocking query when its answer goes stale
	asked    time.Time         // the server measured lag no earlier
	sent     time.Time         // when the request left
	streamed bool              // the agent answered from a stream of changes, see readHeader

	translated bool   // the agent gives the WAN addresses of instances in other datacenters
	downloaded uint64 // the index of the [download] that it was made of; 0: Consul gave it
}

// doubtful returns why the answer may be older than what is known, or "" if it
// is not.
func (a *answer) doubtful(known registry.Revision) string {
	order, ordered := a.rev.Compare(known)
	switch {
	case a.evidence.Stale: // a cache in between is trying to renew it, and there is no leader behind that to ask
	case !a.leader:
		return "server without a leader"
	case a.lag > maxLag:
		return fmt.Sprintf("server that has not heard of its leader for %s", a.lag)
	case ordered && order < 0 && a.rev.Epoch == known.Epoch:
		return fmt.Sprintf("server at index %d, below %d", a.rev.Order, known.Order)
	}
	return ""
}

// doubt makes the answer stale, and as old as its server's last contact.
func (a *answer) doubt() {
	a.evidence = a.evidence.And(registry.Evidence{Asked: a.asked.Add(-a.lag), Relayed: true, Stale: true})
}

// ask returns Consul's answer or, if that is doubtful, the leader's. If the
// leader cannot be asked, ask returns the doubtful answer together with an
// error.
func (s *Source) ask(ctx context.Context, r read) (*answer, error) {
	mode := s.options.Consistency
	if registry.IsReadThrough(ctx) {
		mode = modeConsistent
	}
	a, err := s.get(ctx, r, mode)
	if err == nil && a.streamed && !s.suffices(a, r.known) {
		r.block = false
		a, err = s.get(ctx, r, mode)
	}
	if err != nil {
		return nil, err
	}
	why := a.doubtful(r.known)
	if why == "" {
		return a, nil
	}
	r.block = false
	b, err := s.get(ctx, r, modeConsistent)
	if err != nil {
		a.doubt()
		return a, s.upstream(fmt.Errorf("the answer came from a %s, and the leader cannot be asked: %w", why, err))
	}
	if !b.leader || b.evidence.Stale { // a node of edgecache that has nothing newer
		b.doubt()
		return b, nil
	}
	if order, ordered := b.rev.Compare(r.known); ordered && order < 0 && b.rev.Epoch == r.known.Epoch {
		b.rev.Epoch = s.reset(b.rev.Epoch)
	}
	return b, nil
}

// suffices reports whether a streamed answer can be used as it is. If it brings
// a change, it can. If it brings no news, it may come from a server without a
// leader, which gets no news. It can be used only if a server has shown
// recently that it has a leader. The blocking query for the list of names is
// not streamed, and shows that often enough.
func (s *Source) suffices(a *answer, known registry.Revision) bool {
	return a.rev.Order > known.Order || time.Since(time.Unix(0, s.led.Load())) < s.options.Wait*5/4
}

// modeRenewed takes the place of modeConsistent for a node of edgecache that refuses
// it. That node then asks its own registry, or else gives the answer that it holds.
const modeRenewed = "renewed"

// get makes a read in a mode, or in the nearest one that the server has.
func (s *Source) get(ctx context.Context, r read, mode string) (*answer, error) {
	a, err := s.send(ctx, r, mode)
	if up, ok := errors.AsType[*registry.UpstreamError](err); ok && mode == modeConsistent &&
		strings.Contains(up.Error(), "consistent: this node answers from memory") {
		return s.send(ctx, r, modeRenewed)
	}
	return a, err
}

// send sends one request, when it is its turn.
func (s *Source) send(ctx context.Context, r read, mode string) (*answer, error) {
	if r.watch {
		if err := s.all.Wait(ctx); err != nil {
			return nil, s.busy(err)
		}
	}
	outbound.Pace(ctx) // before the request takes a place
	a := s.agents[hostPort(s.client.Address())]
	came := time.Now()
	leave, err := s.enter(ctx, r, a)
	if errors.Is(err, errPlacesHeld) {
		r.block = false
		leave, err = s.enter(ctx, r, a)
	}
	if err != nil {
		return nil, err
	}
	req := fetch.Request{Path: r.path, Name: r.name, Query: s.query(r, mode), Timeout: max(s.options.Timeout, r.timeout), Exists: !s.ofKeys, Scan: r.scan}
	if mode == modeRenewed || mode == modeConsistent { // a node of edgecache may be set to ignore the parameter
		req.Header = http.Header{"Cache-Control": {"no-cache"}}
	}
	var ends time.Time // when the server ends a blocking query
	if r.block {
		ends = s.block(&req, r, a)
	}
	// Read the epoch before the request: an answer from before a reset must
	// keep its old epoch.
	epoch := s.epoch.Load()
	call, _ := registry.MeterAge(outbound.Prepaid(ctx)) // of several answers, only the one that is used counts
	sent := time.Now()
	resp, err := s.client.Get(call, req)
	if err != nil && ctx.Err() != nil {
		leave(time.Until(ends))
	} else {
		leave(0)
	}
	if resp != nil && resp.Status == http.StatusNotFound { // no such keys, if the headers are Consul's
		resp.Body, err = []byte("[]"), nil
	}
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) && sent.Sub(came) > time.Since(sent) {
		return nil, s.busy(ctx.Err()) // the wait for a place took most of the time
	}
	return s.answer(r, resp, err, epoch, sent)
}

// block makes a request a blocking query, and returns when the server ends it.
func (s *Source) block(req *fetch.Request, r read, a *agent) time.Time {
	wait := s.wait(a)
	if r.wait > 0 {
		wait = min(wait, r.wait)
	}
	wait -= rand.N(wait/8 + 1) // so that watches that began together drift apart
	req.Query.Set("index", strconv.FormatUint(r.known.Order, 10))
	req.Query.Set("wait", strconv.FormatInt(max(1, wait.Milliseconds()), 10)+"ms")
	wait += wait / 16 // a server adds up to a sixteenth
	req.Timeout, req.LongPoll = wait+max(5*time.Second, s.options.Timeout), true
	return time.Now().Add(wait)
}

// answer turns a response into an answer. If there is no response, it returns
// the reason.
func (s *Source) answer(r read, resp *fetch.Response, err error, epoch uint64, sent time.Time) (*answer, error) {
	switch up, failed := errors.AsType[*registry.UpstreamError](err); {
	case failed && (up.Status == http.StatusNotFound || up.Status == http.StatusGone):
		return nil, &registry.UpstreamError{Registry: s.options.Name, Status: up.Status, Err: fmt.Errorf("%w, so it is not Consul's API", up.Err)}
	case failed && up.Status == http.StatusInternalServerError && failedBeyond(up.Err.Error()):
		outage := *up
		outage.Status = http.StatusBadGateway // with 500, it would count as a data error of this name
		return nil, &outage
	case err != nil:
		return nil, err
	}
	a, err := readHeader(resp.Header)
	if err != nil {
		return nil, s.unreadable(err)
	}
	a.asked, a.sent = resp.Evidence.Asked, sent
	if r.watch || resp.Evidence.Relayed { // the cache dates a lookup itself
		a.evidence = resp.Evidence
	}
	if !a.streamed && a.leader && a.lag <= maxLag && !a.evidence.Stale {
		s.led.Store(time.Now().UnixNano())
	}
	a.body, a.rev.Epoch, a.rev.Token = resp.Body, epoch, s.tokenOf(resp.Body)
	return a, nil
}

// tokenOf returns the token of a body's revision. It also depends on the identity. Under another
// identity the same body makes another record, which must not pass for unchanged.
func (s *Source) tokenOf(body []byte) string {
	sum := sha256.New()
	sum.Write([]byte(s.identity))
	sum.Write(body)
	return base64.RawURLEncoding.EncodeToString(sum.Sum(nil)[:12])
}

// failedBeyond reports whether a node of edgecache says that its own registry
// does not answer. In Consul's API, it has only status 500 for that.
func failedBeyond(said string) bool {
	return strings.Contains(said, ": "+registry.ErrRegistryFailed.Error()) || strings.Contains(said, ": "+registry.ErrRegistryTimeout.Error())
}

func (s *Source) query(r read, mode string) url.Values {
	q := url.Values{}
	for k, v := range r.query {
		q[k] = slices.Clone(v)
	}
	for k, v := range map[string]string{"dc": s.options.Datacenter, "ns": s.options.Namespace, "partition": s.options.Partition} {
		if v != "" {
			q.Set(k, v)
		}
	}
	for k, v := range s.options.NodeMeta {
		q.Add("node-meta", k+":"+v)
	}
	if mode != modeDefault && mode != modeRenewed {
		q.Set(mode, "")
	}
	return q
}

// readHeader reads what Consul says about its answer. Since 1.10, agents answer
// blocking queries for a service from a stream of changes that they follow. The
// headers of such an answer say nothing about leader, lag and ACLs, and always
// claim that there is no leader.
func readHeader(h http.Header) (*answer, error) {
	index, err := strconv.ParseUint(h.Get("X-Consul-Index"), 10, 64)
	if err != nil {
		return nil, fmt.Errorf("header X-Consul-Index: a number expected, found %.40q", h.Get("X-Consul-Index"))
	}
	streamed := h.Get("X-Consul-Query-Backend") == "streaming"
	a := &answer{
		// With an index of 0, the next query would not block. 1 is always safe.
		rev:      registry.Revision{Order: max(1, index)},
		streamed: streamed,
		cached:   h.Get("Cache-Status") != "",
		leader:   streamed || h.Get("X-Consul-KnownLeader") != "false",
		denies:   h.Get("X-Consul-Default-ACL-Policy") == "deny",
		filtered: h.Get("X-Consul-Results-Filtered-By-ACLs") == "true",

		translated: h.Get("X-Consul-Translate-Addresses") == "true",
	}
	if v := h.Get("X-Consul-LastContact"); v != "" {
		ms, err := strconv.ParseUint(v, 10, 63)
		if err != nil {
			return nil, fmt.Errorf("header X-Consul-LastContact: milliseconds expected, found %.40q", v)
		}
		a.lag = time.Duration(min(ms, uint64(neverLed/time.Millisecond))) * time.Millisecond
	}
	return a, nil
}

// upstream wraps the reason why Consul has not answered. If err contains an
// UpstreamError, upstream keeps its details.
func (s *Source) upstream(err error) error {
	wrapped := &registry.UpstreamError{Registry: s.options.Name, Err: err}
	var inner *registry.UpstreamError
	if errors.As(err, &inner) {
		wrapped.Status, wrapped.RetryAfter = inner.Status, inner.RetryAfter
		wrapped.Timeout, wrapped.Harmless = inner.Timeout, inner.Harmless
	}
	return wrapped
}

// unreadable wraps what is wrong with an answer of status 200.
func (s *Source) unreadable(err error) error {
	return &registry.UpstreamError{Registry: s.options.Name, Status: http.StatusOK, Err: err}
}

// unreadableName wraps what is wrong with a single service, in an answer that
// is sound otherwise.
func (s *Source) unreadableName(name string, err error) error {
	return &registry.UpstreamError{Registry: s.options.Name, Status: http.StatusOK, NameOnly: true, Err: fmt.Errorf("service %q: %w", name, err)}
}

// nameOnly reports whether an error concerns only a single service.
func nameOnly(err error) bool {
	up, ok := errors.AsType[*registry.UpstreamError](err)
	return ok && up.NameOnly
}
