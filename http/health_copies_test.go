package http_test

import (
	"fmt"
	"io"
	nethttp "net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

func TestOnlyAProbeThatAsksForCopiesWaitsForThem(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		query, header string
		faults        []string
		copied, once  bool
		status, want  string
	}{
		{status: "200"},
		{query: "synced=true", status: "200"},
		{query: "copied=true", once: true, status: "503", want: `"copied":false,"copies_queued":7`},
		{query: "copied=true&synced=true", copied: true, status: "200", want: `"copied":true`},
		{query: "copied=true", copied: true, faults: []string{"unsynced"}, status: "503"},
		{query: "synced=true&copied=1", status: "400", want: `copied: \"1\": true expected`},
		{header: "once", status: "503", want: `"copied":false`},
		{header: "once", once: true, faults: []string{"unsynced"}, status: "200"},
		{header: "true", status: "400", want: "once expected"},
	} {
		o, a := http.Defaults(), http.AdminDefaults()
		o.Listen, a.Listen, o.Drain = "127.0.0.1:0", "127.0.0.1:0", 0
		s, err := http.New(o, a, http.Deps{
			Answerer: &registry.Answerer{Engine: newMemoryEngine()}, Control: http.IdleCache(),
			Ready:  func() (bool, []registry.Fault) { return true, fault.FromTexts(fault.Unsynced, row.faults) },
			Copied: func() bool { return row.copied }, CopiedOnce: func(bool) bool { return row.once },
			CopiesQueued: func() int { return 7 },
		})
		if err == nil {
			err = s.Open()
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { s.Close() })
		req, _ := nethttp.NewRequest("GET", "http://"+s.Addr()+"/readyz?"+row.query, nil)
		req.Close = true
		if row.header != "" {
			req.Header.Set("Edgecache-Copied", row.header)
		}
		resp, err := nethttp.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if fmt.Sprint(resp.StatusCode) != row.status || !strings.Contains(string(body), row.want) {
			t.Errorf("%+v: %d %s", row, resp.StatusCode, body)
		}
	}
}
