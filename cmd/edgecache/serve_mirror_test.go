package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAnOriginIsMirroredWithoutAFileAndAfterARestart(t *testing.T) {
	t.Chdir(t.TempDir())
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, r.RequestURI+" for "+r.Header.Get("Authorization"))
	}))
	for range 2 {
		s := startServe(t, "--origin", origin.URL+"/v2", "--listen", "127.0.0.1:0", "--set", "registries.origin.credentials=separate",
			"--set", "http.listen=127.0.0.1:0", "--set", "admin.listen=127.0.0.1:0", "--set", "http.drain=0s", "--set", "store.min_free=0%")
		said := regexp.MustCompile(`msg=mirror registry=origin url=http://(\S+)`).FindStringSubmatch(s.log.String())
		if said == nil {
			t.Fatalf("the log does not say where the mirror is:\n%s", s.log)
		}
		if status, body := s.request("GET", "http://me:pw@"+said[1]+"/a?b"); status != 200 || body != "/v2/a?b for Basic bWU6cHc=" {
			t.Errorf("%d %s", status, body)
		}
		s.end(0)
		origin.Close()
	}
	if _, err := os.Stat("services.yaml"); err == nil {
		t.Error("the node has written a sample of services")
	}
}

func TestTheCommandsKnowTheURLsOfAMirror(t *testing.T) {
	t.Chdir(t.TempDir())
	var calls atomic.Int64
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, calls.Add(1)) }))
	testkit.WriteFile(t, "edgecache.yaml", twoPorts+`
log: {access: true}
registries:
  - {name: tidy, type: http, address: "`+origin.URL+`", listen: "127.0.0.1:0", rules: [{path: "/*", ttl: 1h, drop_parameters: "utm_*"}]}
`)
	s := startServe(t, "--config", "edgecache.yaml", "--origin", origin.URL, "--listen", "127.0.0.1:0", "--ttl", "10m")
	read := func(mirror, target, want string) {
		t.Helper()
		base := regexp.MustCompile(`msg=mirror registry=` + mirror + ` url=(\S+)`).FindStringSubmatch(s.log.String())[1]
		if _, body := s.request("GET", base+target); body != want {
			t.Errorf("%s%s: %s, want %s", mirror, target, body, want)
		}
	}
	read("origin", "/a?api_key=s3cret", "1")
	read("origin", "/a?api_key=s3cret", "1")
	read("tidy", "/b?x=1&utm_source=mail", "2")
	for args, want := range map[string]string{
		"list":                             `(?s)/a\?api_key=\[not shown\] +origin +fresh.*2 responses`,
		"list --registry tidy --prefix /b": `(?s)/b\?x=1 +tidy +fresh.*1 response`,
		"list --prefix /a?api_key=guess":   `(?s)/a\?api_key=\[not shown\] +origin +fresh.*1 response`,
		"get /a?api_key=s3cret --explain":  `(?s)/a\?api_key=\[not shown\]  fresh.*origin: fresh.*confirmed.*set by the rule for /?\*`,
		"get http://mirror/c --explain":    `/c  not stored`,
		"get /c?api_key=s3cret --explain":  `(?s)/c\?api_key=\[not shown\]  not stored.*invalidated`,
	} {
		code, out, errs := command(t, s.base, strings.Fields(args)...)
		if code != cli.ExitDone || !regexp.MustCompile(want).MatchString(out+errs) || strings.Contains(out, "s3cret") {
			t.Errorf("%s: %d %s%s", args, code, out, errs)
		}
	}
	read("tidy", "/b?x=1", "2")
	if code, _, errs := command(t, s.base, "invalidate", "--url", "/b?utm_medium=web&x=1", "--mode", "hard"); code != cli.ExitDone {
		t.Fatal(errs)
	}
	read("tidy", "/b?x=1", "3")
	testkit.Until(t, "the access log", func() bool { return strings.Contains(s.log.String(), "msg=request mirror=tidy ") })
}

func TestNoAnswerTellsWhetherAPartOfASecretIsRight(t *testing.T) {
	t.Chdir(t.TempDir())
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "hello") }))
	testkit.WriteFile(t, "edgecache.yaml", twoPorts)
	s := startServe(t, "--config", "edgecache.yaml", "--origin", origin.URL, "--listen", "127.0.0.1:0", "--ttl", "10m")
	base := regexp.MustCompile(`msg=mirror registry=origin url=(\S+)`).FindStringSubmatch(s.log.String())[1]
	for args, counted := range map[string]bool{
		"--prefix /a?api_key=s3":                  false,
		"--prefix /a?api_key=no":                  false,
		"--prefix a?api_key=s3":                   false,
		"--prefix a?api_key=s3 --registry origin": false,
		"--url /a?api_key=s3*":                    false,
		"--prefix /other --prefix /a?api_key=s3":  false,
		"--prefix /a?api_key=":                    true,
		"--prefix /a?api_key=s3cret&":             true,
		"--url /a?api_key=s3cret&b=1":             true,
	} {
		s.request("GET", base+"/a?api_key=s3cret&b=1")
		code, out, errs := command(t, s.base, strings.Fields("invalidate --mode soft "+args)...)
		if code != cli.ExitDone || strings.Contains(out, "matched") != counted || strings.Contains(out, "matched 0") {
			t.Errorf("invalidate %s: %d %s%s", args, code, out, errs)
		}
	}
	for _, args := range []string{"--prefix /a?api_key=s3", "--prefix /a?api_key=no", "--url /a?api_key=no*", "--registry origin"} {
		_, out, errs := command(t, s.base, strings.Fields("refresh -o json "+args)...)
		_, report := s.request("GET", s.base+"/v1/report")
		if strings.Contains(out+report, "api_key") || !strings.Contains(report, `"services":[]`) { // only a client has the secret to fetch it with
			t.Errorf("refresh %s: %s%s\nand then the report: %s", args, out, errs, report)
		}
	}
}

func TestMistakesInTheFlagsOfAMirrorNameTheFlag(t *testing.T) {
	for args, want := range map[string]string{
		"--origin api.example":                           "--origin: registries[0].address: ",
		"--origin=":                                      "--origin is empty",
		"--listen 127.0.0.1:1":                           "--listen needs --origin",
		"--ttl 1m":                                       "--ttl needs --origin",
		"--origin http://127.0.0.1:1 --ttl soon":         "--ttl: ",
		"--origin http://127.0.0.1:1 --listen 8081":      "--listen: registries[0].listen: ",
		"--origin http://me:s3cret-password@127.0.0.1:1": "it has a user",
	} {
		var errs bytes.Buffer
		code := run(t.Context(), strings.Fields("check "+args), io.Discard, &errs)
		if code == cli.ExitDone || !strings.Contains(errs.String(), want) || strings.Contains(errs.String(), "s3cret") {
			t.Errorf("%s: %d %s", args, code, &errs)
		}
	}
}

func TestAMirrorCountsNoRevalidationAsAHitAndExplainsAnOutage(t *testing.T) {
	t.Chdir(t.TempDir())
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "without a TTL") }))
	testkit.WriteFile(t, "edgecache.yaml", twoPorts)
	s := startServe(t, "--config", "edgecache.yaml", "--origin", origin.URL, "--listen", "127.0.0.1:0")
	url := regexp.MustCompile(`msg=mirror registry=origin url=(\S+)`).FindStringSubmatch(s.log.String())[1] + "/a"
	for range 3 {
		s.request("GET", url)
	}
	if _, out, _ := command(t, s.base, "get", "/a", "--explain", "--json"); !strings.Contains(out, `"hits": 0`) || !strings.Contains(out, "the origin's headers") {
		t.Errorf("after three reads: %s", out)
	}
	origin.Close()
	s.request("GET", url)
	first := regexp.MustCompile(`outage: The origin of mirror "origin" (has not answered the last request|is down)\..* the cached response until .* Start the origin`)
	if _, out, _ := command(t, s.base, "status"); !first.MatchString(strings.Join(strings.Fields(out), " ")) {
		t.Errorf("after one request without an answer: %s", out)
	}
	told := regexp.MustCompile(`outage: The origin of mirror "origin" is down. Clients get the cached response until \d{4}-\d\d-\d\d \d\d:`)
	testkit.Until(t, "status tells of the outage", func() bool {
		s.request("GET", url)
		_, out, _ := command(t, s.base, "status")
		return told.MatchString(out)
	})
}

func TestStatusExplainsAnOriginThatAnswersWithErrors(t *testing.T) {
	t.Chdir(t.TempDir())
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		w.WriteHeader(map[string]int{"/fails": 503, "/refuses": 401}[req.URL.Path])
	}))
	tokens := fmt.Sprintf("http: {tokens: [{name: app, sha256: %x, scopes: [read]}], ", sha256.Sum256([]byte("s3cret")))
	testkit.WriteFile(t, "edgecache.yaml", strings.Replace(twoPorts, "http: {", tokens, 1)+
		"registries: [{name: api, type: http, listen: '127.0.0.1:0', address: '"+origin.URL+"', headers: {Authorization: Bearer old}}]\n")
	s := startServe(t, "--config", "edgecache.yaml")
	url := "http://app:s3cret@" + regexp.MustCompile(`msg=mirror registry=api url=http://(\S+)`).FindStringSubmatch(s.log.String())[1]
	for path, want := range map[string]string{"/fails": "fails requests with status 503.", "/refuses": "refuses this node's credential."} {
		testkit.Until(t, "status says that the origin "+want, func() bool {
			s.request("GET", url+path)
			_, out, _ := command(t, s.base, "status")
			return strings.Contains(strings.Join(strings.Fields(out), " "), `outage: The origin of mirror "api" `+want)
		})
	}
}

func TestNoCommandShowsTheDigestOfACredential(t *testing.T) {
	t.Chdir(t.TempDir())
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "hello") }))
	testkit.WriteFile(t, "edgecache.yaml", twoPorts)
	s := startServe(t, "--config", "edgecache.yaml", "--origin", origin.URL, "--listen", "127.0.0.1:0", "--ttl", "10m", "--profile", "api")
	base := regexp.MustCompile(`msg=mirror registry=origin url=http://(\S+)`).FindStringSubmatch(s.log.String())[1]
	s.request("GET", "http://me:pw@"+base+"/a")
	for _, args := range []string{"list", "list --registry origin -o json", "get /a --explain", "get /a --explain -o json", "refresh --registry origin -o json", "top --once -o json", "status -o json", "coverage -o json"} {
		_, out, errs := command(t, s.base, strings.Fields(args)...)
		if regexp.MustCompile(`@all=[^[]`).MatchString(out+errs) || strings.HasPrefix(args, "list") && !strings.Contains(out, "@all=[not shown]") {
			t.Errorf("%s: %s%s", args, out, errs)
		}
	}
}
