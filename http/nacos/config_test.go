package nacos_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/http/nacos/kept"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// A keeper is a node that keeps configurations, with a Nacos whose answers the test sets.
type keeper struct {
	*node
	nacos  []nacos.Address
	answer atomic.Pointer[http.HandlerFunc]
}

func startKeeper(t *testing.T, tokens ...httpd.Token) *keeper {
	store := kept.Open("", nil, time.Hour, slog.Default())
	t.Cleanup(store.Close)
	k := &keeper{node: start(t, setup{kept: store, tokens: tokens})}
	k.nacos = k.passTo(func(w http.ResponseWriter, r *http.Request) { (*k.answer.Load())(w, r) })
	return k
}

func (k *keeper) nacosDoes(answer http.HandlerFunc) { k.answer.Store(&answer) }

func (k *keeper) nacosSays(status int, body string) {
	k.nacosDoes(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	})
}

func (k *keeper) nacosDies() {
	k.nacosDoes(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
}

const database = "/nacos/v1/cs/configs?dataId=db&group=G&"

// read returns the configuration, or else the status.
func (k *keeper) read(query string, headers ...string) string {
	status, body := k.send("GET", database+query, "", headers...)
	if status != 200 {
		return fmt.Sprint(status)
	}
	return body
}

func (k *keeper) reads(query, want string, headers ...string) {
	k.t.Helper()
	if got := k.read(query, headers...); got != want {
		k.t.Errorf("with %s %q: %q, want %q", query, headers, got, want)
	}
}

func (k *keeper) getsToken(password, token string) {
	k.t.Helper()
	answer, _ := json.Marshal(object{"accessToken": token, "tokenTtl": 18000})
	k.nacosSays(200, string(answer))
	k.logsIn(password, token+" 18000")
}

func TestACopyGoesOnlyToTheCredentialsThatReadIt(t *testing.T) {
	t.Parallel()
	k := startKeeper(t)
	k.getsToken("right", "first")
	k.getsToken("right", "second")
	k.nacosSays(200, "pool=8")
	k.reads("accessToken=first", "pool=8", "Client-RequestTS: 1")
	k.reads("username=ann&password=hers", "pool=8")
	k.reads("", "pool=8", "Plugin-Key: secret")
	k.reads("", "pool=8", "Spas-AccessKey: id", "Spas-Signature: right")
	k.nacosDies()
	k.logsIn("right", "second 10")
	k.logsIn("mistaken", "503")
	k.reads("accessToken=second", "pool=8", "Client-RequestTS: 2")
	k.reads("username=ann&password=hers", "pool=8")
	k.reads("", "pool=8", "Plugin-Key: secret")
	k.reads("", "502", "Spas-AccessKey: id", "Spas-Signature: mistaken")
	for _, query := range []string{"", "accessToken=third", "username=ann", "username=ann&password=his", "username=bob&password=hers", "accessToken=second&tenant=dev"} {
		k.reads(query, "502")
	}
	k.getsToken("changed", "third")
	k.nacosDies()
	k.logsIn("right", "503")
	k.reads("accessToken=second", "502")
}

func TestACopyNeedsTheSameTokenOfTheNodeWithItsRights(t *testing.T) {
	t.Parallel()
	k := startKeeper(t, token("app", "read"), token("other", "read"))
	k.nacosSays(200, "pool=8")
	k.reads("accessToken=app-secret", "pool=8")
	k.nacosSays(503, "starting")
	k.reads("accessToken=app-secret", "pool=8")
	k.reads("accessToken=other-secret", "503")
	k.setTokens(token("app", "read", "r/web"))
	k.reads("accessToken=app-secret", "403")
}

func TestWhatIsWithdrawnDoesNotReturnInAnOutage(t *testing.T) {
	t.Parallel()
	invalidates := func(name string) func(*keeper) {
		return func(k *keeper) {
			of := []registry.Selector{{Key: registry.Key{Registry: "r", Name: name}}}
			must(k.t, k.cache.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeHard, Selectors: of}))
		}
	}
	for name, withdraw := range map[string]func(*keeper){
		"a removal": func(k *keeper) {
			k.send("DELETE", "/nacos/v3/admin/cs/config?dataId=db&groupName=G&namespaceId=public", "")
		},
		"a publication":                       func(k *keeper) { k.send("POST", database, "content=new") },
		"a lost right":                        func(k *keeper) { k.nacosSays(403, ""); k.read("accessToken=ann") },
		"an absence that another client sees": func(k *keeper) { k.nacosSays(404, "config data not exist"); k.read("accessToken=bob") },
		"a write through another member":      invalidates("config@@public@@G@@db"),
		"an invalidation of the registry":     invalidates(""),
	} {
		t.Run(name, func(t *testing.T) {
			k := startKeeper(t)
			k.nacosSays(200, "old")
			k.reads("accessToken=ann", "old")
			withdraw(k)
			k.nacosDies()
			k.reads("accessToken=ann", "502")
		})
	}
}

func TestAGrayReleaseAndAMissingTagLeaveTheCopyAlone(t *testing.T) {
	t.Parallel()
	k := startKeeper(t)
	k.nacosSays(200, "for all")
	k.read("")
	k.read("search=blur")
	k.nacosDoes(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("isBeta", "true") })
	k.read("")
	k.nacosSays(404, "config data not exist")
	k.read("tag=blue")
	k.nacosDies()
	k.reads("", "for all")
	k.reads("tag=blue", "404")
	k.reads("search=blur", "502")
}

func TestALateAnswerReplacesTheCopy(t *testing.T) {
	t.Parallel()
	k, late := startKeeper(t), make(chan struct{})
	k.passWithin(0, k.nacos)
	k.nacosSays(200, "one")
	k.reads("", "one")
	k.nacosDoes(func(w http.ResponseWriter, _ *http.Request) {
		k.nacosDies()
		<-late
		fmt.Fprint(w, "two")
	})
	k.reads("", "one")
	late <- struct{}{}
	testkit.Until(t, "the copy is the late answer", func() bool { return k.read("") == "two" })
}

func TestAListenerHasItsCopyRenewed(t *testing.T) {
	t.Parallel()
	k := startKeeper(t)
	k.nacosDoes(func(w http.ResponseWriter, r *http.Request) {
		if r.UserAgent() != "listener" {
			panic(http.ErrAbortHandler)
		}
		if !strings.HasSuffix(r.URL.Path, "/listener") {
			fmt.Fprint(w, r.FormValue("dataId"), " of ", r.FormValue("tenant"))
		}
	})
	k.send("POST", "/nacos/v1/cs/configs/listener?accessToken=ann", "Listening-Configs=db%02G%02md5%02dev%01", "User-Agent: listener")
	testkit.Until(t, "the node has a copy", func() bool { return k.read("tenant=dev&accessToken=ann") == "db of dev" })
}

func TestTheForecastLearnsUntilWhenAConfigurationIsKept(t *testing.T) {
	t.Parallel()
	k := startKeeper(t)
	ledger := k.port.AccessControl("nacos", "127.0.0.1:0", false).Traffic()
	ledger.Add("r")
	expect := func(want traffic.Outcome, kept bool) {
		t.Helper()
		testkit.Until(t, "the read in the sample", func() bool { return len(ledger.Sample("r").Reads) > 0 })
		r := ledger.Sample("r").Reads[0]
		left := time.Until(r.Detail().KeptUntil)
		if hasCopy := left > 0 && left <= time.Hour; r.Outcome != want || hasCopy != kept {
			t.Errorf("%+v, want %s and kept: %t", r, want, kept)
		}
		ledger.Forget("r")
	}
	k.nacosSays(200, "one")
	k.reads("", "one")
	expect(traffic.Pass, true)
	k.nacosDies()
	k.reads("", "one")
	expect(traffic.Stale, true)
	k.read("tenant=other")
	expect(traffic.Error, false)
}
