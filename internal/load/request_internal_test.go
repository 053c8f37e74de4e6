package load

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
)

func TestNamesStayTextInRequests(t *testing.T) {
	const odd = "a b/<i>&\"é\u202e+%2F"
	o := Options{
		URL: "http://127.0.0.1:1/v1/services/" + Placeholder + "?health=any", Node: "http://127.0.0.1:1", Admin: "http://127.0.0.1:2",
		Names: []string{odd}, Mix: Mix{1, 1, 1}, Invalidations: 1, Token: "secret",
	}
	p, err := o.plan()
	if err != nil {
		t.Fatal(err)
	}
	for k, want := range map[Kind]string{Lookup: "/v1/services/" + odd, Batch: "/v1/lookup", Watch: "/v1/watch", Invalidate: "/v1/invalidate"} {
		var text bytes.Buffer
		p.write(&text, item{kind: k}, rand.New(rand.NewPCG(1, 1)))
		sent := bufio.NewReader(&text)
		r, err := http.ReadRequest(sent)
		if err != nil {
			t.Fatalf("%s: %v", k, err)
		}
		if r.URL.Path != want || r.Header.Get("Authorization") != "Bearer secret" {
			t.Errorf("%s asks %q with %q", k, r.URL.Path, r.Header)
		}
		if k == Watch && r.URL.Query().Get("service") != odd {
			t.Errorf("watch of %q", r.URL.Query())
		}
		if r.Method == "POST" {
			var body struct{ Services []struct{ Name string } }
			if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
				t.Fatalf("%s: %v", k, err)
			}
			if rest, err := io.ReadAll(sent); err != nil || len(rest) > 0 {
				t.Errorf("%s: more than Content-Length says: %q", k, rest)
			}
			if n := map[Kind]int{Batch: BatchSize, Invalidate: 1}[k]; len(body.Services) != n || body.Services[0].Name != odd {
				t.Errorf("%s of %q", k, body.Services)
			}
		}
	}
}

func TestMistakesInURLsAndSharesAreNamed(t *testing.T) {
	for _, url := range []string{"", "127.0.0.1:80", "ftp://127.0.0.1/", "http://" + Placeholder + "/", "http://127.0.0.1/{name}/{name}", "http://user:secret@127.0.0.1/"} {
		if _, err := parseTarget(url, "", nil); err == nil {
			t.Errorf("%q is accepted", url)
		}
	}
	for _, mix := range []string{"", "lookup", "lookup=x", "lookup=-1", "lookup=0", "invalidate=1", "read=1"} {
		if _, err := ParseMix(mix); err == nil || !strings.Contains(err.Error(), "expected") {
			t.Errorf("ParseMix(%q) = %v", mix, err)
		}
	}
	if m, err := ParseMix("lookup=95, batch=4,watch=1"); err != nil || m != (Mix{95, 4, 1}) {
		t.Errorf("ParseMix = %v, %v", m, err)
	}
}
