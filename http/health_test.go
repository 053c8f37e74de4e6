package http_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

func TestReadinessHasReasonsOnlyForWhoMayReadTheStatus(t *testing.T) {
	t.Parallel()
	reasons := []registry.Fault{
		{Kind: fault.RegistryDown, Text: "registry payroll down 3s: 10.0.0.9"}, {Kind: fault.RegistryDown, Text: "registry pay down: x"},
		{Kind: fault.RegistryDegraded, Text: "registry files: payroll is down"}, {Kind: fault.FeedDown, Text: "feed payroll down: x"},
		{Kind: fault.StoreFull, Text: "store full: /payroll"}, {Kind: fault.MemberDegraded, Text: "member payroll does not answer"},
		{Kind: fault.Unsynced, Text: "unsynced"}, {Kind: fault.Other, Text: "a new reason about payroll"},
	}
	const kinds = `"degraded":["registry down","registry degraded","feed down","store full","cluster degraded","unsynced","other"]}`
	reader := hashed("reader", "reader-secret", nil, "read")
	all := []http.Token{reader, limited(), hashed("metrics", "metrics-secret", nil, "metrics")}
	other := []http.Token{hashed("other", "other-secret", nil, "read")}
	for _, row := range []struct {
		data, admin     []http.Token
		secret          string
		onData, onAdmin bool // the answer has the reasons
	}{
		{nil, nil, "", true, true},
		{all, nil, "", false, true},
		{all, nil, "reader-secret", true, true},
		{all, all, "", false, false},
		{all, all, "wrong", false, false},
		{all, all, "limited-secret", false, false},
		{all, all, "metrics-secret", false, false},
		{all, all, "reader-secret", true, true},
		{all, other, "reader-secret", false, false},
		{nil, all, "reader-secret", false, true},
	} {
		o, a := http.Defaults(), http.AdminDefaults()
		o.Listen, a.Listen, o.Drain, o.Tokens, a.Tokens = "127.0.0.1:0", "127.0.0.1:0", 0, row.data, row.admin
		s, err := http.New(o, a, http.Deps{
			Answerer: &registry.Answerer{Engine: newMemoryEngine()}, Control: http.IdleCache(),
			Ready: func() (bool, []registry.Fault) { return true, reasons },
		})
		if err == nil {
			err = s.Open()
		}
		if err != nil {
			t.Fatal(err)
		}
		for address, full := range map[string]bool{s.Addr(): row.onData, s.AdminAddr(): row.onAdmin} {
			status, answer := askWhole(t, "GET", "http://"+address+"/readyz", row.secret, "")
			if status != 200 || strings.Contains(answer, reasons[0].Text) != full || strings.Contains(answer, kinds) == full {
				t.Errorf("%+v, admin port %t: %s", row, address == s.AdminAddr(), answer)
			}
		}
		if status, _ := askWhole(t, "GET", "http://"+s.Addr()+"/readyz?synced=true", row.secret, ""); status != 503 {
			t.Errorf("%+v: a balancer of leaves gets %d from a node that is unsynced", row, status)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}
