package upstream

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/allowlist"

	"golang.org/x/net/http/httpguts"
	"oras.land/oras-go/v2/registry/remote/auth"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
)

const (
	defaultTokenLife = time.Minute // by the distribution specification
	maxTokenLife     = time.Hour
	// replayedHost stands for the origin towards oras-go. Nothing connects to it.
	replayedHost = "origin.invalid"
)

var errUnknownRealm = errors.New("the realm is not in hosts")

// fetchToken has oras-go answer the challenge to a request. The token is empty if the realm must not be asked, or
// refuses. Any other failure is an error, because the challenge would withdraw the copy.
func (s *Source) fetchToken(ctx context.Context, req *request, challenge string) (token, error) {
	ctx, cancel := context.WithTimeout(ctx, s.options.Timeout)
	defer cancel()
	if path := realmPath(challenge); path != "" {
		s.tokens.realm.Store(&path)
	}
	t := &realmTransport{source: s, challenged: req, login: req.fields.Get("Authorization"), token: token{challenge: challenge}}
	client := auth.Client{
		Client:               &http.Client{Transport: t},
		Header:               http.Header{"User-Agent": {"edgecache"}},
		BlockedRealmPrefixes: []netip.Prefix{}, // the operator names the realms
	}
	replayed := &http.Request{URL: &url.URL{Scheme: "http", Host: replayedHost}, Header: http.Header{}}
	if t.login != "" {
		replayed.URL.Scheme = s.base.Scheme // oras-go refuses a realm without TLS for an origin with TLS
		client.Client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	}
	resp, err := client.Do(replayed.WithContext(outbound.WithDials(ctx)))
	if err == nil {
		resp.Body.Close()
	}
	// The errors of oras-go quote the realm's answer, which may have a secret.
	switch {
	case err == nil && httpguts.ValidHeaderFieldValue(t.token.authorization):
		outbound.Remember("mirror "+s.options.Name, strings.TrimPrefix(t.token.authorization, "Bearer "))
		return t.token, nil
	case t.err != nil:
		return token{}, fmt.Errorf("%w: the realm %s: %w", mirror.ErrSecondHost, t.realm, t.err)
	case t.realm == "" || isRefusal(t.status) || t.status == http.StatusBadRequest:
		return token{ofRegistry: t.token.ofRegistry}, nil
	}
	return token{}, fmt.Errorf("%w: the realm %s: status %d, and no token", mirror.ErrSecondHost, t.realm, t.status)
}

// A realmTransport is the network for oras-go while that fetches one token. It decides which realm is asked, and
// only replays the origin's part, because oras-go would consume a refusal that the client must get.
type realmTransport struct {
	source     *Source
	challenged *request
	login      string // "": the token is anonymous

	token  token
	realm  string // the host that was asked; "": none
	status int
	err    error
}

// RoundTrip implements [http.RoundTripper].
func (t *realmTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Host == replayedHost {
		t.token.authorization = req.Header.Get("Authorization")
		return &http.Response{StatusCode: http.StatusUnauthorized, Header: http.Header{"Www-Authenticate": {t.token.challenge}}, Body: http.NoBody, Request: req}, nil
	}
	question, asked := requestOf(req, nil), time.Now()
	t.token.ofRegistry = req.URL.Query().Has("service") || asksForToken(question)
	got, err := t.send(question)
	resp, err := outbound.Responded(got.Reply, err)
	if err == errUnknownRealm {
		return nil, err
	}
	if t.realm, t.err = req.URL.Host, err; err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	var answer []byte
	if answer, t.err = io.ReadAll(io.LimitReader(resp.Body, maxSideBody)); t.err != nil {
		return nil, t.err
	}
	t.status, t.token.expires = headers.Status(resp), asked.Add(usableFor(answer))
	resp.Body, resp.Request = io.NopCloser(bytes.NewReader(answer)), req
	return resp, nil
}

// send gives the login only to the origin and to the hosts of this node's own configuration. A leaf learns its
// hosts from the parent, and its credential may be a token of that parent.
func (t *realmTransport) send(req *request) (response, error) {
	s := t.source
	switch anyRealm := t.login == "" && s.options.ContainerRegistry; {
	case anyRealm && s.isOrigin(t.challenged, req.url):
		return s.askOrigin(req.ctx, t.challenged, *req.url)
	case anyRealm, t.login == "" && s.hosts.Have(req.url):
		return s.hosts.send(req)
	case t.login == "" || !t.token.ofRegistry: // other APIs call any text a realm, also their own URL
	case s.isOrigin(t.challenged, req.url):
		return s.askOrigin(req.ctx, t.challenged, *req.url)
	case mirror.ParseHosts(s.options.Hosts).Have(req.url):
		return req.withAuthorization(t.login).over(s.hosts.transport)
	default:
		realm := allowlist.Of(req.url) + req.url.EscapedPath()
		if before := s.refusal.realm.Swap(&realm); before == nil && s.options.ContainerRegistry && !s.ownCredential {
			s.options.Logger.Warn(fmt.Sprintf("clients cannot log in to the registry: add its realm %.200s to hosts", realm), "registry", s.options.Name)
		}
	}
	return response{}, errUnknownRealm
}

// askOrigin gets a path and a query from the origin, with those headers of a request that the node has added.
func (s *Source) askOrigin(ctx context.Context, like *request, u url.URL) (response, error) {
	u.Scheme, u.Host = s.base.Scheme, s.base.Host
	req := &request{ctx: ctx, method: http.MethodGet, url: &u, host: like.host, fields: mirror.Fields{{Name: "User-Agent", Value: "edgecache"}}}
	req.replace(like.fields, func(name string) bool { return name == "Authorization" || s.configured.Has(name) })
	return s.reads.send(req)
}

// usableFor returns how long the token in a realm's answer is used, which oras-go does not tell. The last tenth
// of its life is left for the way to the origin.
func usableFor(answer []byte) time.Duration {
	var said struct {
		Seconds float64 `json:"expires_in"`
	}
	life := defaultTokenLife
	if json.Unmarshal(answer, &said) == nil && said.Seconds > 0 {
		life = time.Duration(min(said.Seconds, maxTokenLife.Seconds()) * float64(time.Second))
	}
	return life - life/10
}
