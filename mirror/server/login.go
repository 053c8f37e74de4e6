package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/mirror"
)

// With `credentials: pass`, a login to a container registry is optional. Docker and skopeo send theirs only if
// the root of the API has asked for one, so the node asks in a way that lets a client without a login go on:
//
//   - Skopeo and its relatives take a Basic challenge beside status 200. Without a login they send an empty one.
//   - Docker takes a challenge only beside 401, and gives up on Basic if it has no login. So the node is its realm.
//     The token is the client's own login in another form. It grants nothing, and any node can read it.
//
// The realm is the root itself, because each proxy and filter that lets a pull through lets that path through.
const (
	registryRoot = "/v2/"
	realmService = "edgecache"
	tokenPrefix  = "edgecache."
	emptyLogin   = "Og==" // a colon in base64
)

func (s *setup) loginIsOptional() bool {
	return s.ContainerRegistry && s.Credentials == mirror.CredentialsPass && !s.own
}

// unwrapLogin turns a token of the node's realm back into its login, and drops an empty login.
func (r *request) unwrapLogin() {
	sent := r.get("Authorization")
	switch login, wrapped := strings.CutPrefix(sent, "Bearer "+tokenPrefix); {
	case sent == "Basic "+emptyLogin, wrapped && login == emptyLogin:
		r.drop("Authorization")
	case wrapped:
		r.replace("Authorization", "Basic "+login)
	}
}

// login returns the user and password in base64, or "".
func (r *request) login() string {
	if scheme, login, _ := strings.Cut(r.get("Authorization"), " "); sameName(scheme, "Basic") {
		return login
	}
	return ""
}

// readRegistry answers a read of a container registry.
func (c *conn) readRegistry() error {
	r, optional := &c.request, c.setup.loginIsOptional()
	hasLogin := optional && r.login() != ""
	switch {
	case r.target == registryRoot && hasLogin:
		return c.verifyLogin()
	case r.target == registryRoot && !(c.setup.ClientsLogIn() && r.has("Authorization")):
		c.answerPing()
	case optional && asksRealm(r.target):
		token, _ := json.Marshal(map[string]any{"token": tokenPrefix + cmp.Or(r.login(), emptyLogin), "expires_in": 3600}) // such values do not fail
		c.answerAsRegistry(http.StatusOK, "", token)
	case hasLogin && c.setup.IsOfRegistry(r.target) && !r.isOfPush():
		return c.readPublicFirst()
	default:
		return c.readWithinBudget()
	}
	return nil
}

func asksRealm(target string) bool {
	query, ofRoot := strings.CutPrefix(target, registryRoot+"?")
	if !ofRoot {
		return false
	}
	values, _ := url.ParseQuery(query) // it skips the wrong pairs
	return values.Get("service") == realmService
}

// isOfPush reports whether a read asks what the origin has got of a blob, which no copy can tell.
func (r *request) isOfPush() bool {
	return strings.Contains(r.target, "/blobs/uploads/") || r.method == http.MethodHead && strings.Contains(r.target, "/blobs/sha256:")
}

// answerPing answers for the root of a container registry's API. The origin's challenge would make
// clients fetch tokens of their own, and those requests would pass the cache.
func (c *conn) answerPing() {
	status, challenge := http.StatusOK, ""
	loggedIn := len(c.shownToken) > 0 || c.inner != nil && c.inner.asker.token != "" // perhaps to a handler, which has removed the header
	switch root := c.request.publicRoot(c, c.route.prefix); {
	case c.setup.ClientsLogIn():
		status, challenge = http.StatusUnauthorized, mirror.BasicChallenge
	case !c.setup.loginIsOptional() || loggedIn:
	case root != "" && strings.HasPrefix(c.request.get("User-Agent"), "docker/"):
		status, challenge = http.StatusUnauthorized, `Bearer realm="`+root+`",service="`+realmService+`"`
	default:
		challenge = mirror.BasicChallenge
	}
	c.answerAsRegistry(status, challenge, []byte("{}"))
}

// publicRoot returns the URL of the API's root as the client knows it, or "" if a proxy may have ended TLS or changed Host
// without saying so. A wrong realm would fail anonymous pulls too, and could get a password in the clear.
func (r *request) publicRoot(at endpoint, prefix string) string {
	scheme, host := at.schemeAndHost()
	host = cmp.Or(r.get("X-Forwarded-Host"), host)
	proxied := r.old || r.has("X-Forwarded-For") || r.has("Via")
	port := (&url.URL{Host: host}).Port()
	mayHideTLS := scheme == "http://" && (port == "" || port == "443")
	unsureScheme := (proxied || mayHideTLS) && !r.has(headerProto)
	mayBeInternal := port != "" || !strings.Contains(host, ".") // by default, nginx sends the node's address or the name of its upstream
	unsureHost := r.has(headerProto) && mayBeInternal && !r.has("X-Forwarded-Host")
	if unsureScheme || unsureHost || !isPlainHost(host) {
		return ""
	}
	return scheme + host + prefix + registryRoot
}

func (c *conn) answerAsRegistry(status int, challenge string, body []byte) {
	c.count(traffic.Local)
	if c.begin(status); challenge != "" {
		c.line("WWW-Authenticate", challenge)
	}
	c.line("Date", time.Now().UTC().Format(http.TimeFormat))
	c.line("Content-Type", "application/json")
	c.line("Cache-Control", "no-store")
	c.line("Docker-Distribution-Api-Version", "registry/2.0")
	c.finish(body)
}

// verifyLogin answers `docker login`, which fails only if the origin refuses. A job that begins with it must
// still reach the public images in an outage, and the origin judges the login again at each use.
func (c *conn) verifyLogin() error {
	c.server.batch.Yield()
	allowed, release, err := c.hold()
	if err != nil {
		return err
	}
	defer release()
	exchange, abort := context.WithCancel(allowed)
	defer abort()
	defer time.AfterFunc(mirror.LeastFallbackTimeout, abort).Stop()
	if resp, err := c.forward(exchange, c.passed()); err == nil {
		defer resp.Body().Close()
		if mirror.IsRefusal(resp.StatusCode) && !fails(resp) {
			c.countPass(reasonCredentials, resp)
			c.relay(resp, bypassed(reasonCredentials))
			return nil
		}
	}
	c.answerAsRegistry(http.StatusOK, "", []byte("{}"))
	return nil
}

// readPublicFirst uses a login only for what nobody gets without one. A client that has logged in to push
// sends its login with each pull, and must not lose the shared copies of public images by that.
func (c *conn) readPublicFirst() error {
	login := c.request.login()
	c.request.drop("Authorization")
	got, public := c.lookUpPublic()
	if !public {
		got.discard()
		c.request.replace("Authorization", "Basic "+login)
		c.query.Name = "" // the forecast must not count on a copy
		return c.readWithinBudget()
	}
	err := sendSpilled(c.deliver(&got))
	if _, noMemory := errors.AsType[noMemoryError](err); noMemory || err == errBodyLost {
		return c.readWithinBudget()
	}
	return err
}

// lookUpPublic reports whether a request without a credential gets content. The caller must deliver or discard it.
func (c *conn) lookUpPublic() (got found, public bool) {
	onlyCached, why := c.nameRead()
	if steered, err := c.isSteered(); why != "" || steered || err != nil {
		return got, false
	}
	if got = c.peek(); !got.final && !onlyCached {
		c.server.batch.Yield()
		got = c.fetch()
	}
	if own := got.own.Response; own != nil && own.StatusCode == http.StatusOK {
		return got, true
	}
	return got, got.final && got.err == nil && c.setup.headOf(got.Record).Status == http.StatusOK
}
