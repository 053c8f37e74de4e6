package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestADeadFirstAddressIsAFaultUntilItAnswersAgain(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	var back atomic.Bool
	first := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodHead && r.Header.Get("X-Key") != "":
			t.Error("a check has the credential")
		case back.Load():
			w.WriteHeader(http.StatusUnauthorized)
		default:
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(first.Close)
	dead := "http://" + testkit.Address(t)
	n := openFleetNode(t, "alone", openPort+fmt.Sprintf(`registries:
  - {name: api, type: http, address: [%q, %q], listen: "127.0.0.1:0", headers: {X-Key: made-up}}
  - {name: apps, type: nacos, address: [%q, %q], transport: http, warm: all}
`, first.URL, originOf(t, "one"), dead, startNacos(t).Address()))
	n.mustAnswer(t, "200 one", "GET /a")
	faults := func() (shown string) {
		for _, f := range n.Status().Faults {
			shown += fmt.Sprintf("%s %s %s: %s\n", f.Kind, f.Subject, f.Cause, f.Text)
		}
		return shown
	}
	ofNacos := "address_down apps connection_refused: .*" + dead + ".*\n$"
	awaitMatch(t, "^address_down api server_error: .*"+first.URL+" fails: status 503\n"+ofNacos, faults)
	back.Store(true)
	awaitMatch(t, "^"+ofNacos, faults)
}
