package node

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestTheCauseOfAnAdaptersErrorReachesTheStatus(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, _ := strconv.Atoi(r.URL.Path[1:])
		w.WriteHeader(status)
		io.WriteString(w, `{"said": "connection refused"}`+strings.Repeat(" ", 2000))
	}))
	t.Cleanup(server.Close)
	keys := map[fault.Cause]string{
		fault.BadRequest: "list: /400",
		fault.Credential: "list: /401",
		fault.NotFound:   "list: /404",
		fault.Throttled:  "list: /429",
		fault.Unknown:    "list: /418",
		fault.Unreadable: "list: /200, items: /data",
		fault.TooLarge:   "list: /200, max_bytes: 1KiB",
	}
	nameOf := func(cause fault.Cause) string { return "r" + strings.ReplaceAll(string(cause), "_", "-") }
	text := openPort + "registries:\n"
	for cause, more := range keys {
		text += fmt.Sprintf("  - {name: %s, type: httpjson, address: %q, timeout: 1m, %s}\n", nameOf(cause), server.URL, more)
	}
	n := openFleetNode(t, "alone", text)
	for cause := range keys {
		testkit.Eventually(t, "the cause is in the status", func() error {
			down := fault.Select(n.Status().Faults, nameOf(cause), fault.RegistryDown)
			if len(down) != 1 || down[0].Cause != cause || (down[0].Remedy == "") != (cause == fault.Unknown) {
				return fmt.Errorf("%+v, want %q", down, cause)
			}
			return nil
		})
	}
}
