package upstream_test

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

func (r *rig) send(method, target, header, body string) (*http.Response, string) {
	r.t.Helper()
	resp, err := r.Send(r.t.Context(), mirror.Passed{Method: method, Target: target, Fields: sent(headerOf(header)), Body: strings.NewReader(body), Length: int64(len(body))})
	if err != nil {
		r.t.Fatalf("%s %s: %v", method, target, err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return resp, string(text)
}

func TestATargetReachesTheOriginAsItIsAndChoosesNoOtherHost(t *testing.T) {
	for _, base := range []string{"", "/v%2F1"} {
		r := newRig(t, func(o *mirror.Options) { o.Address += base + "/" })
		host := strings.Split(r.options.Address, "/")[2]
		for target, want := range map[string]string{
			"/": "", "/@s%2fp/?b=%2F&a=|%": "", "/a?": "", "//127.0.0.1:1/a": "", "/@127.0.0.1:1": "", "/http://127.0.0.1:1/": "", "/a;b=[c]%41": "",
			`/a%2f\|ä`: "/a%2f%5C%7C%C3%A4",
		} {
			if r.send("GET", target, "Host: 127.0.0.1:1", ""); want == "" {
				want = target
			}
			if got := r.last(); got.RequestURI != base+want || got.Host != host {
				t.Errorf("%s arrived as %s at %s", target, got.RequestURI, got.Host)
			}
		}
		before := len(r.requests())
		for _, p := range []mirror.Passed{{Method: "GET", Target: "/../a"}, {Method: "GET", Target: "@127.0.0.1:1"}, {Method: "TRACE", Target: "/"}, {Method: "CONNECT", Target: "/"}} {
			if _, err := r.Send(t.Context(), p); err == nil || len(r.requests()) != before {
				t.Errorf("%+v was sent", p)
			}
		}
	}
}

func TestAPassedRequestLosesOnlyWhatConcernsItsConnection(t *testing.T) {
	r := newRig(t, nil)
	r.handle(func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set("Connection", "X-Hop")
		w.Header().Set("X-Hop", "a")
		w.Header().Set("Set-Cookie", "a=b")
		w.Header()["Date"] = nil
		io.Copy(w, req.Body)
	})
	const kept = "Authorization: a|Cookie: b|Range: bytes=0-1|X-Other: c|Content-Length: 4"
	resp, body := r.send("PUT", "/a", kept+"|Connection: X-Hop|X-Hop: d|Upgrade: e|Proxy-Authorization: f|Expect: 100-continue", "body")
	if got := r.last().Header; !reflect.DeepEqual(got, headerOf(kept)) {
		t.Errorf("the origin saw %v", got)
	}
	if h := resp.Header; body != "body" || resp.ContentLength != 4 || h["X-Hop"] != nil || h["Content-Length"] != nil || h["Set-Cookie"] == nil || h["Date"] == nil {
		t.Errorf("the client got %v and %q", h, body)
	}
}

func TestTheNodesCredentialReplacesTheClients(t *testing.T) {
	file := testkit.Files(t, "token", "first-token")
	r := newRig(t, func(o *mirror.Options) {
		o.TokenFile, o.Headers = file, map[string]string{"host": "mirror.example", "X-A": "b"}
	})
	for _, token := range []string{"first-token", "second-token"} {
		testkit.WriteFile(t, file, token)
		r.send("GET", "/a", "Authorization: Bearer mine|X-A: mine|Connection: X-A", "")
		r.lookup("a#", "", nil)
		all := r.requests()
		for _, got := range all[len(all)-2:] {
			if got.Header.Get("Authorization") != "Bearer "+token || got.Header.Get("X-A") != "b" || got.Host != "mirror.example" {
				t.Errorf("the origin saw %v at %s", got.Header, got.Host)
			}
		}
	}
	r = newRig(t, func(o *mirror.Options) { o.Headers = map[string]string{"X-Api-Key": "the-node's-key"} })
	if r.send("GET", "/a", "Authorization: Bearer a token of the node", ""); r.last().Header["Authorization"] != nil {
		t.Error("a token of the node has reached the origin")
	}
}

func TestAConnectionThatAClientHasLoggedInIsNotUsedAgain(t *testing.T) {
	r := newRig(t, nil)
	r.send("GET", "/a", "Authorization: Negotiate abc", "")
	if !r.last().Close {
		t.Error("the connection stays open for other clients")
	}
}

func TestRedirectsAreHandedOnAndStayBelowTheMirror(t *testing.T) {
	r := newRig(t, func(o *mirror.Options) { o.Address += "/base" })
	origin := strings.TrimSuffix(r.options.Address, "/base")
	for location, want := range map[string]string{
		"/base/a/": "/a/", "/basement": "/basement", "/base//127.0.0.1:1": "/base//127.0.0.1:1", "b": "b",
		origin + "/base/a/?b": "/a/?b", origin + "/other": origin + "/other", origin + "0/base/a": origin + "0/base/a",
		origin + "/base//127.0.0.1:1": origin + "/base//127.0.0.1:1",
	} {
		r.answer(302, "Location: "+location, "")
		if resp, _ := r.send("GET", "/a", "", ""); resp.StatusCode != 302 || resp.Header.Get("Location") != want {
			t.Errorf("%s became %d %s, want %s", location, resp.StatusCode, resp.Header.Get("Location"), want)
		}
	}
}

func TestAWebsiteCanSendItsVisitorsToTLS(t *testing.T) {
	ca := testkit.NewAuthority(t, "origin")
	issued := ca.Issue(t, "origin")
	pair, err := tls.LoadX509KeyPair(issued.CertFile, issued.KeyFile)
	if err != nil {
		t.Fatal(err)
	}
	origin := httptest.NewUnstartedServer(http.RedirectHandler("https://shop.example/a", http.StatusMovedPermanently))
	origin.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	origin.StartTLS()
	defer origin.Close()
	r := newRig(t, func(o *mirror.Options) {
		o.Address, o.TLS.CA, o.Website, o.PreserveHost = origin.URL, ca.CertFile, true, true
	})
	for scheme, want := range map[string]string{"http": "https://shop.example/a", "https": "/a"} {
		if resp, _ := r.send("GET", "/a", "Host: shop.example|X-Forwarded-Proto: "+scheme, ""); resp.Header.Get("Location") != want {
			t.Errorf("a visitor with %s is sent to %s, want %s", scheme, resp.Header.Get("Location"), want)
		}
	}
}

func TestAWriteIsSentOnce(t *testing.T) {
	r := newRig(t, nil)
	r.send("DELETE", "/a", "", "") // net/http repeats only on a connection that it has used before
	r.answerRaw("")
	if _, err := r.Send(t.Context(), mirror.Passed{Method: "DELETE", Target: "/a"}); err == nil || len(r.requests()) != 2 {
		t.Errorf("%v after %d requests", err, len(r.requests()))
	}
}

func TestAWriteTakesNoConnectionThatReadsHaveLeftIdle(t *testing.T) {
	r := newRig(t, nil)
	r.send("GET", "/a", "", "")
	r.send("PUT", "/a", "", "body")
	if seen := r.requests(); seen[0].RemoteAddr == seen[1].RemoteAddr {
		t.Error("both have used one connection, which the origin may just be closing")
	}
}

func TestAnOriginThatHangsIsATimeout(t *testing.T) {
	r := newRig(t, func(o *mirror.Options) { o.Timeout = time.Millisecond })
	r.handle(func(_ http.ResponseWriter, req *http.Request) { <-req.Context().Done() })
	if _, err := r.Send(t.Context(), mirror.Passed{Method: "GET", Target: "/a"}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}
