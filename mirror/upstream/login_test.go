package upstream_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

const nodeLogin = "Basic dXNlcjpwYXNzd29yZA=="

// A tokenRegistry takes the tokens of its present epoch, each for one scope. Its origin is a realm too.
type tokenRegistry struct {
	*rig
	realm        *rig
	realmURL     atomic.Value
	life         atomic.Value // expires_in
	epoch        atomic.Int64
	forbidsStale atomic.Bool
}

func withLogin(o *mirror.Options) { o.Headers = map[string]string{"Authorization": nodeLogin} }
func anonymous(*mirror.Options)   {}

func newTokenRegistry(t *testing.T, change func(*mirror.Options)) *tokenRegistry {
	g := &tokenRegistry{realm: newRig(t, nil)}
	g.rig = newRig(t, func(o *mirror.Options) { o.Hosts = []string{g.realm.options.Address + "/token"}; change(o) })
	g.realmURL.Store(g.realm.options.Address + "/token")
	g.life.Store(3000.0)
	g.realm.handle(g.serve)
	g.handle(g.serve)
	return g
}

func (g *tokenRegistry) serve(w http.ResponseWriter, req *http.Request) {
	if req.URL.Path == "/token" {
		fmt.Fprintf(w, `{"token": "%d-%s", "expires_in": %v}`, g.epoch.Load(), req.FormValue("scope"), g.life.Load())
		return
	}
	name, scope, sent := strings.Split(req.URL.Path, "/")[2], "", req.Header.Get("Authorization")
	if name != "" {
		scope = "repository:" + name + ":pull"
	}
	if req.Method == "PUT" {
		scope += ",push"
	}
	switch {
	case sent == fmt.Sprintf("Bearer %d-%s", g.epoch.Load(), scope) && name != "unknown":
		io.Copy(w, req.Body)
	case g.forbidsStale.Load():
		w.WriteHeader(403)
	default:
		w.Header().Set("Www-Authenticate", fmt.Sprintf(`Bearer realm=%q,service="s",scope=%q`, g.realmURL.Load(), scope))
		w.WriteHeader(401)
	}
}

// expect reads a blob of a repository, and compares the status and the number of tokens so far.
func (g *tokenRegistry) expect(name, header string, status, tokens int) *http.Response {
	g.t.Helper()
	resp, _ := g.send("GET", fmt.Sprintf("/v2/%s/blobs/%d", name, len(g.requests())), header, "")
	if got := len(g.realm.requests()); resp.StatusCode != status || got != tokens {
		g.t.Errorf("status %d after %d tokens, want %d after %d", resp.StatusCode, got, status, tokens)
	}
	return resp
}

func TestATokenIsKeptForEachRepositoryWhileItIsValid(t *testing.T) {
	for login, change := range map[string]func(*mirror.Options){"": anonymous, nodeLogin: withLogin} {
		g := newTokenRegistry(t, change)
		var clients sync.WaitGroup
		for i := range 10 {
			clients.Go(func() { g.lookup(fmt.Sprintf("v2/a/blobs/%d#", i), "", nil) })
		}
		clients.Wait()
		g.expect("b", "", 200, 2)
		before := len(g.requests())
		if g.expect("a", "", 200, 2); len(g.requests()) != before+1 {
			t.Error("a kept token has needed a challenge")
		}
		g.epoch.Add(1)
		g.expect("a", "", 200, 3)
		g.life.Store(1e-9)
		g.expect("c", "", 200, 4)
		g.expect("c", "", 200, 5)
		g.forbidsStale.Store(true)
		g.expect("b", "", 200, 6)
		if got := g.realm.last().Header.Get("Authorization"); got != login {
			t.Errorf("the realm got %q, want %q", got, login)
		}
	}
}

func TestAClientsCredentialMeetsNoKeptToken(t *testing.T) {
	g := newTokenRegistry(t, anonymous)
	g.expect("a", "X-Api-Key: k", 200, 1)
	g.expect("a", "", 200, 2)
	g.expect("a", "Authorization: Bearer old", 401, 2)
	if g.expect("a", "X-Api-Key: k", 200, 3); len(g.realm.last().Header) != 1 {
		t.Errorf("the realm got %v", g.realm.last().Header)
	}
}

func TestEachClientsPasswordGetsItsOwnToken(t *testing.T) {
	g := newTokenRegistry(t, func(o *mirror.Options) { o.ContainerRegistry, o.Credentials = true, mirror.CredentialsPrivate })
	g.expect("a", "Authorization: Basic YTph", 200, 1)
	g.expect("a", "Authorization: Basic YTph", 200, 1)
	if g.expect("a", "Authorization: Basic Yjpi", 200, 2); g.realm.last().Header.Get("Authorization") != "Basic Yjpi" {
		t.Errorf("the realm got %v", g.realm.last().Header)
	}
	if got := g.expect("unknown", "", 401, 3).Header.Get("Www-Authenticate"); got != mirror.BasicChallenge {
		t.Errorf("a client without a login is sent to %s", got)
	}
	g.realmURL.Store(g.realm.options.Address + "/unnamed")
	g.expect("b", "Authorization: Basic YTph", 401, 3)
}

func TestTheLoginGoesOnlyToTheOriginAndToNamedRealms(t *testing.T) {
	g := newTokenRegistry(t, withLogin)
	g.realmURL.Store(g.realm.options.Address + "/token2")
	if got := g.expect("a", "", 401, 0).Header.Get("Www-Authenticate"); got != mirror.BasicChallenge {
		t.Errorf("the client is sent to %s", got)
	}
	g.realmURL.Store(g.options.Address + "/token")
	g.expect("a", "", 200, 0)
	if g.send("GET", "/token?scope=repository:a:push", "", ""); g.last().Header["Authorization"] != nil {
		t.Error("a client has got a token for the node's login")
	}

	leaf := newTokenRegistry(t, func(o *mirror.Options) { withLogin(o); o.Hosts = nil })
	leaf.Source = leaf.WithInherited(&mirror.Options{Hosts: []string{leaf.realm.options.Address}})
	leaf.expect("a", "", 401, 0)

	forClientsThatLogIn := newTokenRegistry(t, anonymous)
	forClientsThatLogIn.realmURL.Store(forClientsThatLogIn.options.Address + "/token")
	forClientsThatLogIn.expect("a", "", 401, 0)
}

func TestTheRealmOfAnotherAPIIsNotAsked(t *testing.T) {
	r := newRig(t, withLogin)
	for i, realm := range []string{"api", r.options.Address + "/"} {
		r.answer(401, fmt.Sprintf("Www-Authenticate: Bearer realm=%q", realm), "no")
		if got := r.lookup("a#", "", nil).ownBody(); got != "401 no" || len(r.requests()) != i+1 {
			t.Errorf("%s: %s after %d requests", realm, got, len(r.requests()))
		}
	}
}

func TestANewLoginGetsNewTokens(t *testing.T) {
	file := filepath.Join(t.TempDir(), "login")
	os.WriteFile(file, []byte("first"), 0o600)
	g := newTokenRegistry(t, func(o *mirror.Options) { o.Headers = map[string]string{"Authorization": "Basic ${file." + file + "}"} })
	g.expect("a", "", 200, 1)
	os.WriteFile(file, []byte("second"), 0o600)
	g.expect("a", "", 200, 2)
}

func TestARealmThatFailsIsAnOutage(t *testing.T) {
	g := newTokenRegistry(t, withLogin)
	for i, status := range []int{200, 307, 404, 429, 503} {
		g.realm.answer(status, "Location: /token/2", `{"token": "hunter2\n", "errors": [{"message": "hunter2"}]}`)
		err := g.lookup("v2/a/blobs/1#", "", nil).err
		if failed, ok := errors.AsType[*registry.UpstreamError](err); !ok || !failed.NameOnly || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%d: %v", status, err)
		}
		if len(g.realm.requests()) != i+1 {
			t.Fatalf("%d: the realm was asked again", status)
		}
	}
}

func TestOnlyTheRealmRefusesTheLogin(t *testing.T) {
	g := newTokenRegistry(t, withLogin)
	if g.expect("unknown", "", 401, 1); g.Refusal() != nil {
		t.Error("a repository that does not exist counts against the login")
	}
	g.realm.answer(401, "", "")
	if g.expect("unknown", "", 401, 2); g.Refusal() == nil {
		t.Error("the refusal is not reported")
	}
}

func TestAPushIsSentOnceWithItsToken(t *testing.T) {
	g := newTokenRegistry(t, withLogin)
	for i, target := range []string{"/v2/a/blobs/uploads/1", "/v2/a/manifests/1"} {
		if resp, body := g.send("PUT", target, "", "layer"); body != "layer" || len(g.requests()) != i+2 {
			t.Errorf("%s: %d %q after %d requests", target, resp.StatusCode, body, len(g.requests()))
		}
	}
	g.expect("a", "", 200, 2)
}
