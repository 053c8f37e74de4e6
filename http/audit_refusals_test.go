package http_test

import (
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestRefusalsOfOneTokenCannotFillTheAuditLog(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var lines []audit.Entry
	n := openLive(t, func(_ *http.Options, d *http.Deps) {
		d.Audit = func(e audit.Entry) {
			mu.Lock()
			defer mu.Unlock()
			lines = append(lines, audit.Entry{Who: strings.Clone(e.Who), Detail: e.Detail})
		}
	})
	n.admin.Tokens = []http.Token{readToken("noisy"), readToken("quiet")}
	n.reload(t)
	attempt := func(token string) (logged []audit.Entry) {
		if r := ask(t, n.AdminAddr(), "POST", invalidateURL, "{}", bearer+token, jsonType); r.status != 403 {
			t.Fatalf("status %d, want 403", r.status)
		}
		mu.Lock()
		defer mu.Unlock()
		logged, lines = lines, nil
		return logged
	}
	for attempts := 0; len(attempt("noisy")) > 0; attempts++ {
		if attempts > 5000 {
			t.Fatal("each refusal has a line")
		}
	}
	if got := attempt("quiet"); len(got) != 1 || got[0].Who != "quiet" {
		t.Errorf("another token's refusal: %+v, want its line", got)
	}
	testkit.Until(t, "a line counts the refusals that had none", func() bool {
		got := attempt("noisy")
		return len(got) == 1 && strings.Contains(got[0].Detail, "more refused attempts with this token")
	})
}
