package node

import (
	"fmt"
	"net/http"
	"path"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

const wideToken, narrowToken = "the-wide-token", "the-narrow-token"

// A guardedRegistry shows payroll only to the wide token, and all other services to the narrow one too.
type guardedRegistry struct {
	config, tokenFile string
	hidesPayroll      atomic.Bool
}

func newGuardedRegistry(t *testing.T) *guardedRegistry {
	g := &guardedRegistry{tokenFile: testkit.Files(t, "token", wideToken)}
	server := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token, name := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "), path.Base(r.URL.Path)
		allowed := token == wideToken || token == narrowToken
		if name == "payroll" {
			allowed = token == wideToken && !g.hidesPayroll.Load()
		}
		if !allowed {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		fmt.Fprintf(w, `{"name": %q, "instances": [{"address": "10.9.9.9", "port": 80}]}`, name)
	}))
	g.config = openPort + fmt.Sprintf("registries: [{name: r, type: httpjson, address: %q, path: \"/{name}\", token_file: %s, ttl: 1ms, stale_while_revalidate: 0s}]\n",
		server.URL, g.tokenFile)
	return g
}

// hasPayroll first reads another service, which shows the node whether its login works.
func (f fleetNode) hasPayroll(t *testing.T) bool {
	t.Helper()
	answerOf(t, f.Addrs().HTTP, "/v1/services/web?max_age=0s", "")
	answerOf(t, f.Addrs().HTTP, "/v1/services/payroll?max_age=0s", "")
	return strings.Contains(answerOf(t, f.Addrs().HTTP, "/v1/services/payroll", ""), "10.9.9.9")
}

func TestARefusalEndsWhatOnlyTheFormerLoginCouldRead(t *testing.T) {
	t.Parallel()
	for _, way := range []string{"file", "reload", "restart"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			g := newGuardedRegistry(t)
			n := openFleetNode(t, "edge", g.config)
			n.awaitAnswer(t, "/v1/services/payroll", "10.9.9.9")
			if way == "restart" {
				n.Close()
			}
			testkit.WriteFile(t, g.tokenFile, narrowToken)
			switch way {
			case "reload":
				n.reloadWith(t, g.config)
			case "restart":
				n = n.restarted(t).restarted(t) // the second start must know of the change too
			}
			testkit.Until(t, "the end of payroll", func() bool { return !n.hasPayroll(t) })
			if n.restarted(t).hasPayroll(t) {
				t.Error("payroll has returned from the disk")
			}
		})
	}
}

func TestAnyOtherRefusalIsAnOutage(t *testing.T) {
	t.Parallel()
	for what, change := range map[string]func(*testing.T, *guardedRegistry){
		"a mistyped token": func(t *testing.T, g *guardedRegistry) { testkit.WriteFile(t, g.tokenFile, "the-mistyped-token") },
		"the same token":   func(_ *testing.T, g *guardedRegistry) { g.hidesPayroll.Store(true) },
	} {
		t.Run(what, func(t *testing.T) {
			g := newGuardedRegistry(t)
			n := openFleetNode(t, "edge", g.config)
			n.awaitAnswer(t, "/v1/services/payroll", "10.9.9.9")
			change(t, g)
			n.reloadWith(t, g.config)
			if !n.hasPayroll(t) || !n.restarted(t).hasPayroll(t) {
				t.Error("payroll is gone")
			}
		})
	}
}
