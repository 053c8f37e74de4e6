package handler_test

import (
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/pdk/go/handler"
)

// cloned is made before any init function, as in middleware.
var cloned = http.DefaultTransport.(*http.Transport).Clone()

func TestACloneOfTheDefaultTransportFetchesThroughTheHost(t *testing.T) {
	tuned := cloned.Clone()
	tuned.Proxy, tuned.DisableKeepAlives, tuned.ForceAttemptHTTP2 = nil, false, true
	for _, transport := range []*http.Transport{cloned, tuned} {
		for _, target := range []string{"http://next/a%2Fb?c=d", "https://next/", "http://next:8080/"} {
			a, err := serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				r, _ := http.NewRequest(http.MethodPut, target, strings.NewReader("sent"))
				r.Header.Set("Own", "1")
				response, err := transport.RoundTrip(r)
				if err != nil {
					panic(err)
				}
				defer response.Body.Close()
				w.Header().Set("Asked", response.Header.Get("Asked")+" "+response.Header.Get("Got"))
				_, _ = io.Copy(w, response.Body)
			}), "")
			if want := "PUT " + target + " map[Own:[1]]"; err != nil || a.Header.Get("Asked") != want || a.Body != "sent" {
				t.Errorf("%+v, %v; want %s", a, err, want)
			}
		}
	}
}

func TestACloneSaysWhyItCannotFetch(t *testing.T) {
	r, _ := http.NewRequest(http.MethodGet, "http://next/", nil)
	if _, err := cloned.RoundTrip(r); err == nil || !strings.Contains(err.Error(), "only during a request") {
		t.Errorf("got %v", err)
	}
}

func TestTheDefaultTransportPassesOnWhatTheModuleHasNotSeen(t *testing.T) {
	large := strings.Repeat("x", 33<<20)
	a, err := serve(handler.Proxy(httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: "next"})), large)
	if err != nil {
		t.Fatal(err)
	}
	if got := a.Header.Get("Got"); !strings.Contains(got, "User-Agent:[hidden]") || len(a.Body) != len(large) {
		t.Errorf("the origin got %s and %d bytes", got, len(a.Body))
	}
}
