package tools_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/tools"
)

// TestBrokenServerSaysWhatIsWrong holds that each fault ends in an error about
// this one server, which says what is wrong.
func TestBrokenServerSaysWhatIsWrong(t *testing.T) {
	other := serve(t, http.NotFoundHandler())
	page := func(result string) http.Handler {
		return answer(map[string]string{"server/discover": discovered, "tools/list": result})
	}
	text := func(media, body string) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", media)
			fmt.Fprint(w, body)
		})
	}
	status := func(code int) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "so sad", code) })
	}
	n := 0
	for fault, c := range map[string]struct {
		server http.Handler
		want   string
	}{
		"a cursor that repeats": {page(`{"tools":[{"name":"a"}],"nextCursor":"x"}`), "its pages repeat"},
		"pages without end": {http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			n++
			page(fmt.Sprintf(`{"tools":[{"name":"a"}],"nextCursor":"%d"}`, n)).ServeHTTP(w, r)
		}), "more than 1000 pages"},
		"a page that is too large":    {page(`{"tools":[{"name":"` + strings.Repeat("a", 9<<20) + `"}]}`), "max_bytes, which is 8MiB"},
		"an event that is too large":  {text("text/event-stream", "data: "+strings.Repeat("a", 9<<20)), "max_bytes, which is 8MiB"},
		"a list that is no list":      {page(`{"tools":{}}`), "tools/list"},
		"HTML":                        {text("text/html", "<html>"), `the answer is "text/html"`},
		"half of a message":           {text("application/json", `{"jsonrpc":`), "no JSON-RPC message"},
		"a stream that ends":          {text("text/event-stream", ": hello\n\n"), "ended its stream"},
		"an answer to something else": {text("application/json", `{"jsonrpc":"2.0","id":7,"result":{}}`), "belongs to another request"},
		"no credentials":              {status(401), "token_file or headers"},
		"an outage":                   {status(503), "HTTP status 503: so sad"},
		"no MCP server":               {status(404), "HTTP status 404: so sad"},
		"a redirect elsewhere":        {http.RedirectHandler(other, http.StatusTemporaryRedirect), "redirect refused"},
		"a redirect that turns into GET": {http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, "/there", http.StatusFound)
		}), "turns POST into GET"},
		"requests wanted elsewhere": {http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodGet {
				http.NotFound(w, r)
				return
			}
			text("text/event-stream", "event: endpoint\ndata: "+other+"\n\n").ServeHTTP(w, r)
		}), "wants requests at another place"},
	} {
		t.Run(fault, func(t *testing.T) {
			s := open(t, func(o *tools.Options) { o.Timeout = time.Minute }, tools.Server{Name: "w", URL: serve(t, c.server)})
			_, err := lookup(t, s, "w")
			up, ok := errors.AsType[*registry.UpstreamError](err)
			if !ok || !up.NameOnly || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%.300v, want an error of this name with %q", err, c.want)
			}
			if len(fmt.Sprint(err)) > 500 {
				t.Errorf("the error has %d bytes", len(fmt.Sprint(err)))
			}
		})
	}
}

func TestServerThatHangsEndsWithItsTime(t *testing.T) {
	release := make(chan struct{})
	url := serve(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-r.Context().Done():
		case <-release:
		}
	}))
	defer close(release)
	s := open(t, func(o *tools.Options) { o.Timeout = 50 * time.Millisecond }, tools.Server{Name: "w", URL: url})
	_, err := lookup(t, s, "w")
	if up, ok := errors.AsType[*registry.UpstreamError](err); !ok || !up.Timeout || up.RetryAfter == 0 {
		t.Errorf("%#v, want a timeout that is not repeated at once", err)
	}
}

func TestOddToolCostsItselfAlone(t *testing.T) {
	s := open(t, nil, tools.Server{Name: "w", URL: serve(t, answer(map[string]string{"server/discover": discovered,
		"tools/list": `{"tools":[{"name":"a"},7,{"title":"b"},{"name":"c"}]}`}))})
	rec, err := lookup(t, s, "w")
	if err != nil {
		t.Fatal(err)
	}
	if got := names(read(t, rec)); got != "a c" {
		t.Errorf("tools %q", got)
	}
	if len(rec.DataErrors) != 2 || rec.DataErrors[0].Where != "tools[1]" || rec.DataErrors[1].Where != "tools[2]" {
		t.Errorf("data errors %v", rec.DataErrors)
	}
}

func TestCredentialsGoToTheirServerAlone(t *testing.T) {
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("first\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TOOLS_TEST_KEY", "k1")
	seen := make(chan string, 100)
	watched := func(h http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			seen <- r.Header.Get("Authorization") + "|" + r.Header.Get("X-Key")
			h.ServeHTTP(w, r)
		})
	}
	good := answer(map[string]string{"server/discover": discovered, "tools/list": `{"tools":[]}`})
	s := open(t, nil,
		tools.Server{Name: "a", URL: serve(t, watched(good)), TokenFile: token, Headers: map[string]string{"X-Key": "${env.TOOLS_TEST_KEY}"}},
		tools.Server{Name: "b", URL: serve(t, watched(good)), Headers: map[string]string{"X-Key": "${file." + token + "}"}})
	for _, step := range []struct{ name, want string }{{"a", "Bearer first|k1"}, {"b", "|first"}} {
		if _, err := lookup(t, s, step.name); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if got := <-seen; got != step.want {
				t.Errorf("%s got %q, want %q", step.name, got, step.want)
			}
		}
	}
	if err := os.WriteFile(token, []byte("second\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := lookup(t, s, "a"); err != nil {
		t.Fatal(err)
	}
	if got := <-seen; got != "Bearer second|k1" {
		t.Errorf("after the renewal, a got %q", got)
	}
}

func TestOptionsSayWhatIsWrong(t *testing.T) {
	for want, change := range map[string]func(*tools.Options){
		"servers: missing":                            func(o *tools.Options) { o.Servers = nil },
		"servers[1].name: \"w\" is taken":             func(o *tools.Options) { o.Servers = append(o.Servers, o.Servers[0]) },
		"servers[0].name: name is empty":              func(o *tools.Options) { o.Servers[0].Name = "" },
		"servers[0].url: missing":                     func(o *tools.Options) { o.Servers[0].URL = "" },
		"servers[0].url: not understood":              func(o *tools.Options) { o.Servers[0].URL = "https://{tenant}.example.com/mcp" },
		"credentials belong in token_file":            func(o *tools.Options) { o.Servers[0].URL = "https://me:secret@example.com/mcp" },
		"servers[0].transport: \"stdio\"":             func(o *tools.Options) { o.Servers[0].Transport = "stdio" },
		"servers[0].token_file":                       func(o *tools.Options) { o.Servers[0].TokenFile = "/nowhere/token" },
		"servers[0].headers: accept cannot be set":    func(o *tools.Options) { o.Servers[0].Headers = map[string]string{"accept": "x"} },
		"the environment has no variable NO_SUCH_VAR": func(o *tools.Options) { o.Servers[0].Headers = map[string]string{"X": "${env.NO_SUCH_VAR}"} },
		"${env.NAME} or ${file./path} expected":       func(o *tools.Options) { o.Servers[0].Headers = map[string]string{"X": "${KEY}"} },
		"allow: it is about the servers of from":      func(o *tools.Options) { o.Allow = registry.Strings{"http://x"} },
		"allow[0]":                                    func(o *tools.Options) { o.From, o.Allow = "mcp", registry.Strings{"x"} },
		"connections: 0: 1 to 1000 expected":          func(o *tools.Options) { o.Connections = 0 },
		"streams: -1":                                 func(o *tools.Options) { o.Streams = -1 },
		"max_bytes: 1":                                func(o *tools.Options) { o.MaxBytes = 1 },
		"tls.ca":                                      func(o *tools.Options) { o.TLS.CA = "/nowhere/ca.pem" },
	} {
		o := tools.Defaults()
		o.Servers = []tools.Server{{Name: "w", URL: "https://example.com/mcp"}}
		change(&o)
		if _, err := tools.New(o); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret@") {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestWhoWaitsForAConnectionInVainRanOutOfTime(t *testing.T) {
	release := make(chan struct{})
	url := serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-release }))
	defer close(release)
	s := open(t, func(o *tools.Options) { o.Connections, o.Timeout = 1, 100*time.Millisecond }, tools.Server{Name: "w", URL: url})
	var lookups sync.WaitGroup
	for range 20 {
		lookups.Go(func() {
			_, err := s.Lookup(t.Context(), "w", nil)
			if up, ok := errors.AsType[*registry.UpstreamError](err); !ok || !up.Timeout {
				t.Errorf("%v, want a timeout", err)
			}
		})
	}
	lookups.Wait()
}
