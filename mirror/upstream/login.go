package upstream

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/maypok86/otter/v2"
	"golang.org/x/sync/singleflight"
	"oras.land/oras-go/v2/registry/remote/auth"

	"github.com/edgecache/edgecache/internal/base/bounded"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
)

// maxTokenBytes bounds the kept tokens of a mirror. The cache of oras-go has neither a bound nor expiry.
const maxTokenBytes = 8 << 20

// repositoryPath splits a path of a container registry into the root of its API, a repository, and the kind of resource.
var repositoryPath = regexp.MustCompile(`^(.*?/v2/)([\w./-]+)/(manifests|blobs|blobs/uploads|tags|referrers)/[^/]*$`)

// A token is what the realm of a container registry has issued.
type token struct {
	authorization string // "": there is none, and the request goes as it is
	challenge     string // that the token answers
	expires       time.Time
	ofRegistry    bool // the challenge is that of a container registry, whether or not it got a token
}

// on returns a request with the token in place of the node's login.
func (t token) on(req *request) *request {
	if t.authorization == "" {
		return req
	}
	return req.withAuthorization(t.authorization)
}

// tokens are those that a mirror keeps, by [tokenKey].
type tokens struct {
	kept    bounded.Table[string, token]
	used    atomic.Bool // spares the requests to other origins the work of a key
	flights singleflight.Group
	realm   atomic.Pointer[string] // see [realmPath]; nil: the origin has not said whether it has one
}

func newTokens() *tokens {
	const overhead = 256
	return &tokens{kept: otter.Must(&otter.Options[string, token]{
		MaximumWeight: maxTokenBytes,
		Weigher:       func(_ string, t token) uint32 { return uint32(overhead + len(t.authorization) + len(t.challenge)) },
	})}
}

// tokenKey includes the login, so that a new login gets no token of the old one, and the server, so that
// a gateway and the registry behind it never get each other's.
func tokenKey(req *request, scopes []string) string {
	resource := req.url.Path
	if part := repositoryPath.FindStringSubmatch(resource); part != nil {
		resource = part[1] + part[2]
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q%q%q%q%q%q", req.fields.Values("Authorization"), req.url.Scheme, req.url.Host, req.host, resource, scopes))
	return string(sum[:])
}

func (ts *tokens) find(key string) (token, bool) {
	if t, ok := ts.kept.GetIfPresent(key); ok && time.Now().Before(t.expires) {
		return t, true
	}
	return token{}, false
}

// obtain returns another token than the refused one. Concurrent callers share one fetch, which goes on if they leave.
// A token for another challenge may lack a scope, so it is taken only if challenge is "".
func (ts *tokens) obtain(ctx context.Context, key, challenge string, refused token, fetch func() (token, error)) (token, error) {
	done := ts.flights.DoChan(key+challenge+refused.authorization, func() (any, error) {
		t, ok := ts.find(key)
		if fits := challenge == "" || challenge == t.challenge; ok && fits && t != refused {
			return t, nil
		}
		ts.kept.Invalidate(key)
		t, err := fetch()
		if !t.expires.IsZero() {
			ts.kept.Set(key, t)
			ts.used.Store(true)
		}
		return t, err
	})
	select {
	case result := <-done:
		return result.Val.(token), result.Err
	case <-ctx.Done():
		return token{}, fmt.Errorf("%w: no token from the realm: %w", mirror.ErrSecondHost, ctx.Err())
	}
}

// A login sends requests to an origin that may be a container registry with tokens. If clients
// fetched the tokens themselves, each would be a credential, and nothing would be shared.
type login struct {
	*Source
	origin interface {
		send(*request) (response, error)
	}
}

// send is a [step].
func (l login) send(req *request) (response, error) {
	authorized := req.fields.Has("Authorization")
	hasLogin := authorized && l.ownCredential
	if hasLogin {
		switch toRealm, err := l.mayReachRealm(req); {
		case err != nil:
			return response{}, err
		case toRealm: // the client would get a token with the rights of the node
			return l.origin.send(req.withAuthorization(""))
		}
	}
	if authorized && l.options.ContainerRegistry && hasPassword(req) {
		hasLogin = true
	}
	switch {
	case !hasLogin && (authorized || len(l.hosts.Hosts) == 0 && !l.options.ContainerRegistry):
	case req.onlyReads() && req.body == nil:
		return l.read(req)
	case hasLogin:
		return l.write(req)
	}
	return l.origin.send(req)
}

func hasPassword(req *request) bool {
	_, _, basic := (&http.Request{Header: http.Header{"Authorization": {req.fields.Get("Authorization")}}}).BasicAuth()
	return basic
}

// read sends a request with the kept token, and once more if the origin wants another.
func (l login) read(req *request) (response, error) {
	var kept token
	if l.tokens.used.Load() && !l.hasClientCredential(req.fields) {
		kept, _ = l.tokens.find(tokenKey(req, nil))
	}
	resp, err := l.origin.send(kept.on(req))
	if err != nil || !isRefusal(resp.StatusCode) || !isRefusal(headers.Status(resp.Response())) {
		return resp, err
	}
	// Some registries refuse a revoked token without a challenge, and that must withdraw no copy.
	challenge := cmp.Or(bearerChallenge(resp), kept.challenge)
	if challenge == "" && l.logsInAtRoot(req) { // Gitea takes a password there for a malformed token, and then names no realm
		if challenge, err = l.challengeAt(req, req.url.Path); err != nil {
			resp.discard()
			return response{}, err
		}
	}
	if challenge == "" {
		return resp, nil
	}
	var next token
	if l.hasClientCredential(req.fields) { // such as the key of a gateway, which may have shaped the challenge
		next, err = l.fetchToken(req.ctx, req, challenge)
	} else {
		next, err = l.tokens.obtain(req.ctx, tokenKey(req, nil), challenge, kept, func() (token, error) {
			return l.fetchToken(context.Background(), req, challenge)
		})
	}
	if err == nil && next.authorization == "" {
		resp.to = req // the refusal is one of the login, and not of a token
		return l.forClient(resp, next), nil
	}
	if resp.discard(); err != nil {
		return response{}, err
	}
	if resp, err = l.origin.send(next.on(req)); err != nil {
		return response{}, err
	}
	return l.forClient(resp, next), nil
}

func (l login) logsInAtRoot(req *request) bool {
	return l.options.ContainerRegistry && req.fields.Has("Authorization") && req.url.Path == l.base.Path+"/v2/"
}

// write gets its token beforehand, because a write is sent only once.
func (l login) write(req *request) (response, error) {
	part := repositoryPath.FindStringSubmatch(req.url.Path)
	if part == nil || part[3] == "tags" { // other APIs have such paths too, and no registry takes writes there
		return l.origin.send(req)
	}
	scopes := []string{auth.ScopeRepository(part[2], auth.ActionPull, auth.ActionPush)}
	if req.method == http.MethodDelete {
		scopes = append(scopes, auth.ScopeRepository(part[2], auth.ActionDelete))
	}
	if mounted := req.url.Query().Get("from"); repositoryPath.MatchString("/v2/" + mounted + "/blobs/") {
		scopes = append(scopes, auth.ScopeRepository(mounted, auth.ActionPull))
	}
	key := tokenKey(req, scopes)
	t, err := l.tokens.obtain(req.ctx, key, "", token{}, func() (token, error) { return l.fetchAhead(req, part[1], scopes) })
	if err != nil {
		return response{}, err
	}
	resp, err := l.origin.send(t.on(req))
	if err != nil {
		return response{}, err
	}
	if isRefusal(resp.StatusCode) {
		l.tokens.kept.Invalidate(key)
	}
	return l.forClient(resp, t), nil
}

// fetchAhead asks the root of the registry's API for a challenge, as container clients do, and answers it.
func (l login) fetchAhead(req *request, root string, scopes []string) (token, error) {
	ctx, cancel := context.WithTimeout(context.Background(), l.options.Timeout)
	defer cancel()
	resp, err := l.askOrigin(ctx, req, url.URL{Path: root})
	if err != nil {
		return token{}, err
	}
	resp.discard()
	challenge := bearerChallenge(resp)
	if challenge == "" && l.options.ContainerRegistry && isRefusal(resp.StatusCode) { // see [login.read]
		if challenge, err = l.challengeAt(req.withContext(ctx), root); err != nil {
			return token{}, err
		}
	}
	if challenge != "" {
		return l.fetchToken(auth.WithScopes(ctx, scopes...), req, challenge)
	}
	return token{expires: time.Now().Add(defaultTokenLife)}, nil
}

// forClient replaces a registry's challenge if clients log in to the node. They would take their password or the node's token to the realm.
func (l login) forClient(resp response, t token) response {
	if (l.ownCredential || l.options.ClientsLogIn()) && t.ofRegistry && resp.StatusCode == http.StatusUnauthorized {
		resp.Set("Www-Authenticate", mirror.BasicChallenge)
	}
	return resp
}

func isRefusal(status int) bool {
	return status == http.StatusUnauthorized || status == http.StatusForbidden
}

// bearerChallenge returns the line with which a response asks for a token, or "".
func bearerChallenge(resp response) string {
	for _, line := range resp.Response().Header["Www-Authenticate"] {
		if scheme, _, _ := strings.Cut(line, " "); resp.StatusCode == http.StatusUnauthorized && strings.EqualFold(scheme, "Bearer") {
			return line
		}
	}
	return ""
}
