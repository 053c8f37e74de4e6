package http

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/registry"
)

// TestEveryChangeIsAudited sends a request to each route of the admin port that
// changes something. Each must write a line, whatever its handler does.
func TestEveryChangeIsAudited(t *testing.T) {
	var mu sync.Mutex
	var lines []audit.Entry
	o, a := Defaults(), AdminDefaults()
	o.Listen, a.Listen = "127.0.0.1:0", "127.0.0.1:0"
	sum := sha256.Sum256([]byte("secret"))
	a.Tokens = []Token{{Name: "root", SHA256: hex.EncodeToString(sum[:]), Scopes: []string{auth.ScopeAdmin}}}
	s, err := New(o, a, Deps{
		Answerer: &registry.Answerer{Engine: &oneRecord{}}, Control: IdleCache(),
		Ready: func() (bool, []registry.Fault) { return true, nil },
		Audit: func(e audit.Entry) {
			mu.Lock()
			defer mu.Unlock()
			lines = append(lines, e)
		},
	})
	if err == nil {
		err = s.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	take := func() []audit.Entry {
		mu.Lock()
		defer mu.Unlock()
		out := lines
		lines = nil
		return out
	}
	path := strings.NewReplacer("{name}", "x")
	ask := func(r *route, token string) {
		t.Helper()
		req, err := http.NewRequestWithContext(t.Context(), r.method, "http://"+s.AdminAddr()+path.Replace(r.pattern), strings.NewReader("{}"))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Content-Type", "application/json")
		req.Header.Set("Authorization", "Bearer "+token)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		who := map[string]string{"secret": "root"}[token]
		lines := take()
		if len(lines) != 1 || lines[0].What == "" || lines[0].Who != who || lines[0].Status != resp.StatusCode || lines[0].From != "127.0.0.1" {
			t.Errorf("%s %s with token %q: status %d, and the audit log gets %+v", r.method, r.pattern, token, resp.StatusCode, lines)
		}
	}
	for _, r := range slices.Concat(adminRoutes, nativeRoutes) {
		if r.method == http.MethodGet || r.class != classAdmin && r.class != classWrite {
			continue
		}
		ask(&r, "secret")
		ask(&r, "wrong")
	}
	for told := true; told; told = len(take()) > 0 { // nobody may fill the files without a token
		resp, err := http.Post("http://"+s.AdminAddr()+"/v1/invalidate", "application/json", strings.NewReader("{}"))
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
	}
	reads := []string{"/v1/lookup", "/v1/watch", "/v1/tools/search", "/v1/skills/search"} // POST only because their parameters are long
	for _, r := range nativeRoutes {
		if r.method != http.MethodGet && r.class != classWrite && !slices.Contains(reads, r.pattern) {
			t.Errorf("%s %s is on both ports, and no line is written for it", r.method, r.pattern)
		}
	}
}
