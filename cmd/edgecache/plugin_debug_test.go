package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestTheLinesOfAPluginAndItsFixture(t *testing.T) {
	node := newFakeNode(t, map[string]fakeAnswer{
		"GET /v1/plugins/shop/logs": {200, `{"last":9,"lost":7,"lines":[{"kind":"info","sha256":"aa","text":"a\u001b[2J\nb"},
			{"kind":"http","sha256":"bb","service":"web","text":"GET http://h/web","outcome":"200","took_ms":12}]}`},
		"GET /v1/plugins/shop/fixture": {200, `{"failure":{"kind":"trap","service":"web","error":"no port"},"yaml":"cases: []\n"}`},
	})
	path := filepath.Join(t.TempDir(), "web.yaml")
	for _, row := range []struct {
		args   string
		failed bool
		want   string
	}{
		{"plugin logs shop", false, `info a\u001b[2J\u000ab`},
		{"plugin logs shop", false, "module sha256 bb"},
		{"plugin logs shop", false, "http GET http://h/web 200 12"},
		{"plugin logs shop", false, "7 lines came before these"},
		{"plugin failures shop " + path, true, "--fixture before a file"},
		{"plugin failures shop --service web --fixture " + path, false, "web.yaml: trap for web: no port"},
		{"plugin failures shop --fixture " + path, true, "web.yaml exists"},
	} {
		code, out, errs := command(t, node.URL, strings.Fields(row.args)...)
		if (code != 0) != row.failed || !strings.Contains(strings.Join(strings.Fields(out+errs), " "), row.want) {
			t.Errorf("%s = %d\n%s%swant %s", row.args, code, out, errs, row.want)
		}
	}
	if text, err := os.ReadFile(path); string(text) != "cases: []\n" {
		t.Errorf("the fixture is %q, %v", text, err)
	}
}

func TestTheLinesOfAllMembersAreMergedByTime(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		const line = `{"at":"2026-01-01T00:00:0%dZ","kind":"info","sha256":"aa","text":"line-%[1]d"}`
		switch r.URL.Query().Get("node") {
		case "":
			fmt.Fprintf(w, `{"node":"a","peers":["b","c"],"lines":[%s,%s]}`, fmt.Sprintf(line, 1), fmt.Sprintf(line, 3))
		case "b":
			fmt.Fprintf(w, `{"node":"b","lines":[%s]}`, fmt.Sprintf(line, 2))
		default:
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusNotFound)
			fmt.Fprint(w, `{"type":"urn:edgecache:not-found","detail":"member c: no connection"}`)
		}
	}))
	defer node.Close()
	code, out, errs := command(t, node.URL, "plugin", "logs", "shop")
	merged := regexp.MustCompile(`^\S+  a  info +line-1\n\S+  b  info +line-2\n\S+  a  info +line-3\n$`)
	if code != 0 || !merged.MatchString(out) || !strings.Contains(errs, "member c: no connection") {
		t.Errorf("%d\n%s%s", code, out, errs)
	}
}
