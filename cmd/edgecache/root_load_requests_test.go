package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/load"
	"github.com/edgecache/edgecache/internal/testkit"
)

// A loadedServer notes its requests. It answers like a cache whose copies stay fresh
// for a minute, and with 404 below /absent.
type loadedServer struct {
	*httptest.Server
	mu   sync.Mutex
	seen []string
}

func newLoadedServer(t *testing.T) *loadedServer {
	s := &loadedServer{}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/healthz" { // a command without a token looks for the node's
			return
		}
		if r.URL.Path == "/v1/coverage" {
			io.WriteString(w, `{"coverage":[{"registry":"shop","summary":"all would be answered"}]}`)
			return
		}
		if r.URL.Path == "/v1/status" {
			s.mu.Lock()
			defer s.mu.Unlock()
			fmt.Fprintf(w, `{"mirrors":[{"name":"shop","requests":{"hit":%d}}]}`, len(s.seen))
			return
		}
		body, _ := io.ReadAll(r.Body)
		text := strings.Join(strings.Fields(fmt.Sprintln(r.Method, r.RequestURI, r.Header.Get("Authorization"), r.Header.Get("Zone"), r.Header.Get("Content-Type"), string(body))), " ")
		s.mu.Lock()
		defer s.mu.Unlock()
		w.Header().Set("Cache-Status", map[bool]string{false: "edgecache; fwd=miss; stored", true: "edgecache; hit; ttl=60"}[slices.Contains(s.seen, text)])
		if r.Header.Get("Authorization") != "" {
			w.Header().Set("Cache-Status", "edgecache; fwd=bypass; detail=credentials")
		}
		if s.seen = append(s.seen, text); strings.HasPrefix(r.URL.Path, "/absent") {
			w.WriteHeader(404)
		}
	}))
	t.Cleanup(s.Close)
	return s
}

func (s *loadedServer) take() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	seen := s.seen
	s.seen = nil
	slices.Sort(seen)
	return strings.Join(seen, "; ")
}

func loadFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	testkit.WriteFile(t, path, text)
	return path
}

func loggedRequest(minute int, request string, status int) string {
	return fmt.Sprintf(`::1 - - [02/Jan/2026:00:%02d:00 +0000] "%s HTTP/1.1" %d 5`+"\n", minute, request, status)
}

func TestALoadTestSendsWhatItIsGiven(t *testing.T) {
	s, other := newLoadedServer(t), newLoadedServer(t)
	t.Setenv("EDGECACHE_TOKEN", "of-the-node")
	paths, body := loadFile(t, "/a\n/b?x=1\n"), loadFile(t, "hi")
	log := loadFile(t, loggedRequest(0, "GET "+other.URL+"/a", 200)+loggedRequest(1, "DELETE /a", 200)+loggedRequest(2, "GET /absent", 404))
	targets := loadFile(t, "PUT "+s.URL+"/a\nZone: own\n@"+body+"\n\nGET "+other.URL+"/b\n")
	for _, tc := range []struct {
		args        []string
		want, other string
	}{
		{[]string{s.URL + "/a?x=1", "-H", "zone: a", "-u", "a:b", "-c", "2"}, "GET /a?x=1 Basic YTpi a", ""},
		{[]string{s.Listener.Addr().String(), "-d", "a=b"}, "POST / application/x-www-form-urlencoded a=b", ""},
		{[]string{s.URL, "-d", "a=1", "--data-binary", "@" + body, "-d", "b=2,3"}, "POST / application/x-www-form-urlencoded a=1&hi&b=2,3", ""},
		{[]string{s.URL, "-X", "PUT", "--data-binary", "@" + body, "-H", "@" + loadFile(t, "Content-Type: a/b\r\n")}, "PUT / a/b hi", ""},
		{[]string{s.URL, "-m", "patch", "-D", body, "-T", "a/b", "--duration", "1h"}, "PATCH / a/b hi", ""},
		{[]string{"--url", s.URL + "/api/", "--from", paths}, "GET /api/a; GET /api/b?x=1", ""},
		{[]string{"--data", s.URL + "," + other.URL, "--requests", paths}, "GET /a", "GET /b?x=1"},
		{[]string{"--targets", targets, "--writes", "-H", "Zone: all"}, "PUT /a own hi", "GET /b all"},
		{[]string{s.URL, "--requests", targets, "--writes"}, "GET /b; PUT /a own hi", ""},
		{[]string{s.URL, "--requests", targets}, "GET /b", ""},
		{[]string{s.URL, "--requests", paths, "-X", "POST"}, "POST /a; POST /b?x=1", ""},
		{[]string{s.URL, "--requests", log}, "GET /a; GET /absent", ""},
		{[]string{s.URL, "--requests", log, "--writes", "--speed", "100000"}, "DELETE /a; GET /a; GET /absent", ""},
	} {
		code, _, errs := command(t, s.URL, append([]string{"load", "--once", "--fail", "unanswered>0", "--fail", "rate<0", "--timeout", testkit.Patience.String()}, tc.args...)...)
		if got, there := s.take(), other.take(); code != cli.ExitDone || got != tc.want || there != tc.other {
			t.Errorf("load %q = %d %s; sent %q and %q", tc.args, code, errs, got, there)
		}
	}
}

func TestAReplayTellsTheHitRatioAtThePaceOfTheLog(t *testing.T) {
	s := newLoadedServer(t)
	log := "level=INFO msg=request method=GET path=/search?… status=200\ngarbage\n"
	for _, minute := range []int{0, 0, 10, 20} {
		log += loggedRequest(minute, "GET /a", 200)
	}
	_, out, errs := command(t, s.URL, "load", s.URL, "--requests", loadFile(t, log), "-c", "1", "--timeout", testkit.Patience.String())
	for _, want := range []string{"75 % of 4 reads", "about 25 % at the log's own pace", "20 % if each request with a query", "line 2: ", "shop: all would be answered", "real traffic"} {
		if !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			t.Errorf("no %q in\n%s%s", want, out, errs)
		}
	}
}

func TestFailuresFailACheck(t *testing.T) {
	s := newLoadedServer(t)
	for limit, want := range map[string]int{"p99>1h": cli.ExitMissed, "failed>100%": cli.ExitDone, "lookup.failed>1": cli.ExitDone} {
		if code, _, errs := command(t, s.URL, "load", s.URL+"/absent", "--once", "--fail", limit); code != want {
			t.Errorf("--fail %s = %d %s", limit, code, errs)
		}
	}
	if code, _, errs := command(t, s.URL, "load", s.URL, "--requests", loadFile(t, "/a\n/b c\n"), "--fail", "failed>0"); code != cli.ExitMissed || !strings.Contains(errs, "line 2") {
		t.Errorf("a list with an unreadable line = %d %s", code, errs)
	}
	code, out, errs := command(t, s.URL, "load", s.URL+"/absent", "--within", "1h", "--rate", "2", "--for", "10ms")
	if code != cli.ExitMissed || !strings.Contains(errs, "no rate held") || !strings.Contains(out, "TOO HIGH") {
		t.Errorf("--within = %d %s\n%s", code, errs, out)
	}
}

func TestNoReportOfALoadTestHasASecret(t *testing.T) {
	const secret = "s3cretS3cret0123456789"
	s := newLoadedServer(t)
	withLogin := strings.Replace(s.URL, "://", "://me:"+secret+"@", 1)
	list := loadFile(t, "GET /absent/"+secret+"?k="+secret+"\nA: "+secret+"\n\n"+secret+"\n"+withLogin+"\nGET /\n@"+secret+"\n")
	old := loadFile(t, `{"url":"http://127.0.0.1/?k=`+secret+`","periods":[{}]}`)
	for _, args := range [][]string{
		{s.URL + "/absent/" + secret + "?k=" + secret + "&" + secret, "-H", "A: " + secret, "-u", "me:" + secret, "-d", secret, "--compare", old},
		{s.URL, "--requests", list}, {s.URL, "--requests", list, "-o", "json"}, {s.URL + "?k=" + secret, "--requests", list},
		{withLogin}, {"--data", withLogin, "--requests", list}, {s.URL + "/%zz?k=" + secret}, {s.URL, "-H", secret}, {s.URL, "-u", secret},
		{s.URL, "-H", "Authorization:", "Bearer", secret}, {s.URL, "--data", secret},
		{s.URL, "--data", `{"password":"` + secret + `"}`}, {"--data", `{"password":"` + secret + `"}`},
	} {
		saved, drawn := loadFile(t, ""), loadFile(t, "")
		_, out, errs := command(t, s.URL, append([]string{"load", "--once", "--save", saved, "--svg", drawn}, args...)...)
		a, _ := os.ReadFile(saved)
		b, _ := os.ReadFile(drawn)
		if all := out + errs + string(a) + string(b); strings.Contains(all, secret) {
			t.Errorf("load %q:\n%s", args, all)
		}
	}
	if got := load.ShownURL("http://127.0.0.1/v1/{name}?dc=a&service={name}"); got != "http://127.0.0.1/v1/{name}?dc=***&service={name}" {
		t.Error(got)
	}
}

func TestMistakesInRequestsAreFoundBeforeTheFirst(t *testing.T) {
	s := newLoadedServer(t)
	paths := loadFile(t, "/a\n")
	for want, args := range map[string][]string{
		"--svg":                  {s.URL, "--svg", filepath.Join(t.TempDir(), "absent", "a.svg")},
		"--save":                 {s.URL, "--save", t.TempDir()},
		"is empty":               {s.URL, "-H", "@" + loadFile(t, "\n")},
		"--for 10s":              {s.URL, "-d", "10s"},
		"-d is the body":         {s.URL, "--data", "a=b"},
		"needs a URL":            {"-X", "DELETE"},
		"without a server":       {"--requests", paths},
		"--requests takes":       {"paths.txt"},
		"needs an access":        {s.URL, "--requests", paths, "--speed", "2"},
		"for an access log":      {s.URL, "--mirror", "m"},
		"for a file":             {s.URL, "--writes"},
		"--save would overwrite": {s.URL, "--requests", paths, "--save", paths},
		"--svg would overwrite":  {s.URL, "-d", "@" + paths, "--svg", paths},
		"--rate and --for":       {s.URL, "-n", "5"},
		"--ca names":             {s.URL, "-k"},
		"neither --once":         {s.URL, "--once", "--within", "1s"},
	} {
		if code, _, errs := command(t, s.URL, append([]string{"load"}, args...)...); code == cli.ExitDone || !strings.Contains(errs, want) || s.take() != "" {
			t.Errorf("load %q = %d %s", args, code, errs)
		}
	}
}

func TestOnlyAPassOverAListSaysThatItWarms(t *testing.T) {
	said := make(chan string, 1)
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/a" {
			said <- r.Header.Get("Cache-Control")
		}
	}))
	defer s.Close()
	for want, args := range map[string][]string{
		"edgecache-warm":           {loadFile(t, "/a\n")},
		"no-cache, edgecache-warm": {loadFile(t, "/a\n"), "-H", "cache-control: no-cache"},
		"":                         {loadFile(t, loggedRequest(0, "GET /a", 200))},
		"edgecache-warm, no-cache": {loadFile(t, loggedRequest(0, "GET /a", 200)), "-H", "Cache-Control: edgecache-warm, no-cache"},
	} {
		command(t, s.URL, append([]string{"load", s.URL, "--once", "--timeout", testkit.Patience.String(), "--requests"}, args...)...)
		if got := <-said; got != want {
			t.Errorf("Cache-Control is %q, want %q", got, want)
		}
	}
}
