package tools

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
)

// A way is how a talk with a server begins.
type way uint8

const (
	wayDiscover   way = iota + 1 // streamable HTTP without sessions, since versionStateless
	wayInitialize                // streamable HTTP with a session
	waySSE                       // the older transport, on which all answers come over one stream
)

func (w way) transport() string {
	if w == waySSE {
		return transportSSE
	}
	return transportStreamable
}

// waysOf returns the ways of a transport, in the order in which they are tried.
// The one that worked last time comes first.
func waysOf(transport string, last way) []way {
	ways := []way{wayDiscover, wayInitialize, waySSE}
	switch transport {
	case transportStreamable:
		ways = ways[:2]
	case transportSSE:
		ways = ways[2:]
	}
	if i := slices.Index(ways, last); i > 0 {
		ways = slices.Insert(slices.Delete(ways, i, i+1), 0, last)
	}
	return ways
}

// errOtherWay is the error of a server that answers, but not to this way.
var errOtherWay = errors.New("the server does not speak this version")

// unsupported reports whether a server has answered that it does not know a request.
func unsupported(err error) bool {
	if refused, ok := errors.AsType[*refusal](err); ok {
		return refused.status != http.StatusInternalServerError && !refusesAll(err)
	}
	_, refused := errors.AsType[*rpcError](err)
	return refused || errors.Is(err, errOtherWay)
}

// refusesAll reports whether any other request would fail as well.
func refusesAll(err error) bool {
	if refused, ok := errors.AsType[*refusal](err); ok {
		return slices.Contains([]int{http.StatusUnauthorized, http.StatusForbidden, http.StatusProxyAuthRequired,
			http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout}, refused.status)
	}
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}

// begin starts a talk with a server, at the first address that answers. The caller
// must have the turn of the line, and must close the talk.
func (s *Source) begin(ctx context.Context, to *target, l *line) (*talk, error) {
	remotes := slices.Clone(to.remotes)
	slices.SortStableFunc(remotes, func(a, b remote) int { return l.rank(a) - l.rank(b) })
	var attempts []attempt
	for _, at := range remotes {
		var known way
		if at.URL == l.url {
			known = l.way
		}
		attempts = append(attempts, func(ctx context.Context) (*talk, error) { return s.beginAt(ctx, to, at, known) })
	}
	headStart := s.options.Timeout / time.Duration(len(remotes)+1)
	t, errs := race(ctx, attempts, headStart, func(int, error) bool { return true })
	l.noteTalk(t != nil)
	if t == nil {
		l.url = ""
		return nil, errs[0]
	}
	l.url, l.way, l.announces = t.remote.URL, t.way, t.hello.announces
	return t, nil
}

// beginAt starts a talk in the first way that the server understands. Older servers
// meet server/discover with all kinds of errors, or with silence. But a server that
// has spoken a way before must refuse it, because another way gives another document.
func (s *Source) beginAt(ctx context.Context, to *target, at remote, known way) (*talk, error) {
	ways := waysOf(at.Transport, known)
	var attempts []attempt
	for _, w := range ways {
		attempts = append(attempts, func(ctx context.Context) (*talk, error) {
			t, err := s.newTalk(ctx, to, at, w)
			if err != nil {
				return nil, err
			}
			if t.hello, err = t.introduce(ctx); err != nil {
				t.close(ctx)
				return nil, err
			}
			t.hello.Transport = w.transport()
			return t, nil
		})
	}
	headStart := s.options.Timeout / 3
	if known != 0 {
		headStart = 2 * s.options.Timeout // longer than any attempt
	}
	t, errs := race(ctx, attempts, headStart, func(i int, err error) bool {
		_, refused := errors.AsType[*refusal](err)
		return unsupported(err) || ways[i] != known && (refused || ways[i] == wayDiscover) && !refusesAll(err)
	})
	if t != nil {
		return t, nil
	}
	return nil, mostTelling(ways, errs)
}

// mostTelling returns the error that says most about a server. A failure says more
// than a refusal of the way. Every server with sessions knows initialize, so its
// error says more than another of the same sort.
func mostTelling(ways []way, errs []error) error {
	best := 0
	for i, err := range errs {
		was, is := unsupported(errs[best]), unsupported(err)
		if was && !is || was == is && ways[i] == wayInitialize {
			best = i
		}
	}
	return errs[best]
}

func (s *Source) newTalk(ctx context.Context, to *target, at remote, w way) (*talk, error) {
	u, err := url.Parse(at.URL)
	if err != nil {
		return nil, errors.New("the URL is not understood")
	}
	client, err := s.reach.client(u, to.listed)
	if err != nil {
		return nil, err
	}
	header, err := s.header(ctx, to)
	if err != nil {
		return nil, err
	}
	return &talk{http: client, header: header, url: at.URL, remote: at, listed: to.listed, shares: s.shares(to, u), way: w,
		publicURL: to.PublicURL, may: newAllowance(s.options.MaxBytes), limit: s.options.Timeout, last: new(int)}, nil
}

// header returns the headers with which a server is asked now.
func (s *Source) header(ctx context.Context, to *target) (http.Header, error) {
	header, err := to.credentials().Header()
	if err != nil {
		return nil, err
	}
	header.Set("User-Agent", "edgecache")
	if s.options.Inject != nil {
		s.options.Inject(ctx, header)
	}
	return header, nil
}

// introduce makes client and server known to each other.
func (t *talk) introduce(ctx context.Context) (hello, error) {
	client := map[string]string{"name": "edgecache", "version": "1"}
	switch t.way {
	case wayDiscover:
		return t.discover(ctx, client)
	case waySSE:
		if err := t.listen(ctx); err != nil {
			return hello{}, err
		}
	}
	return t.initialize(ctx, client)
}

// discover asks a server that needs no session what it is.
func (t *talk) discover(ctx context.Context, client map[string]string) (hello, error) {
	t.meta = map[string]any{
		"io.modelcontextprotocol/protocolVersion":    versionStateless,
		"io.modelcontextprotocol/clientInfo":         client,
		"io.modelcontextprotocol/clientCapabilities": struct{}{},
	}
	t.header.Set(headerVersion, versionStateless)
	in, err := t.ask(ctx, "server/discover", nil)
	if err != nil {
		return hello{}, err
	}
	if !slices.Contains(in.SupportedVersions, versionStateless) {
		return hello{}, errOtherWay
	}
	in.ProtocolVersion = versionStateless
	return in.hello(), nil
}

// initialize begins a session.
func (t *talk) initialize(ctx context.Context, client map[string]string) (hello, error) {
	in, err := t.ask(ctx, "initialize", map[string]any{
		"protocolVersion": versionSession, "capabilities": struct{}{}, "clientInfo": client,
	})
	if err != nil {
		return hello{}, err
	}
	if in.ProtocolVersion != "" {
		t.header.Set(headerVersion, excerpt(in.ProtocolVersion))
	}
	return in.hello(), t.notify(ctx, "notifications/initialized")
}

// ask sends the first request. It notes the session that the server begins.
func (t *talk) ask(ctx context.Context, method string, params map[string]any) (*introduction, error) {
	id := t.nextID()
	res, err := t.send(ctx, method, id, params)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	t.session = res.Header.Get(headerSession)
	m, err := t.answer(ctx, res, id)
	if err != nil {
		return nil, err
	}
	if m.Error != nil {
		return nil, m.Error
	}
	in := &introduction{}
	if err := json.Unmarshal(m.Result, in); err != nil {
		return nil, fmt.Errorf("%s: %w", method, err)
	}
	return in, nil
}

// listen opens the stream of the older SSE transport. Its first event says
// where requests belong.
func (t *talk) listen(ctx context.Context) error {
	res, err := t.events(ctx)
	if err != nil {
		return err
	}
	t.body, t.stream = res.Body, newEvents(res.Body, t.may)
	t.await = func(_ context.Context, id string) (*message, error) { return t.stream.await(id) }
	for {
		ev, err := t.stream.next()
		if err != nil {
			return err
		}
		if ev.kind != "endpoint" {
			continue
		}
		to, err := res.Request.URL.Parse(string(ev.data))
		if err != nil || allowlist.Of(to) != allowlist.Of(res.Request.URL) {
			return fmt.Errorf("the server wants requests at another place, which is refused: %s", excerpt(t.withoutEcho(string(ev.data))))
		}
		t.url = to.String()
		return nil
	}
}

// events asks for a stream of events.
func (t *talk) events(ctx context.Context) (*http.Response, error) {
	req, err := t.request(ctx, http.MethodGet, t.url, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", typeEvents)
	res, err := t.do(req)
	if err != nil {
		return nil, err
	}
	if media, _, _ := mime.ParseMediaType(res.Header.Get("Content-Type")); media != typeEvents {
		_ = res.Body.Close()
		return nil, errOtherWay
	}
	return res, nil
}
