package upstream_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/upstream"
)

const refusing = "http://127.0.0.1:1"

func TestAnotherServerTakesThePlaceOfTheFirst(t *testing.T) {
	for _, method := range []string{"GET", "PUT"} {
		r := newRig(t, func(o *mirror.Options) { o.Addresses = []string{refusing + "/one", o.Address + "/two/"} })
		r.handle(func(w http.ResponseWriter, req *http.Request) {
			body, _ := io.ReadAll(req.Body)
			w.Header().Set("Location", "http://"+req.Host+req.RequestURI+string(body))
		})
		passed, want := mirror.Passed{Method: method, Target: "/a%2Fb?c="}, "/a%2Fb?c="
		if method == "PUT" {
			passed.Body, passed.Length, want = strings.NewReader("d"), 1, want+"d"
		}
		resp, err := r.Send(t.Context(), passed)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if got := resp.Header.Get("Location"); got != want || r.last().URL.Path != "/two/a/b" {
			t.Errorf("%s of %s leads to %s", method, r.last().URL, got)
		}
	}
}

func TestAnUnansweredWriteIsNotRepeatedAndLookupsLeaveItsServer(t *testing.T) {
	second := newRig(t, nil)
	r := newRig(t, func(o *mirror.Options) { o.Addresses = []string{o.Address, second.options.Address} })
	r.answerRaw("")
	if _, err := r.Send(t.Context(), mirror.Passed{Method: "POST", Target: "/a"}); err == nil || len(second.requests()) > 0 {
		t.Fatalf("%v; the second server got %d requests", err, len(second.requests()))
	}
	if got := r.lookup("a#", "", nil); got.err != nil || len(r.requests()) != 1 {
		t.Errorf("%v; the first server got %d requests", got.err, len(r.requests()))
	}
}

func TestAnAddedAddressKeepsTheEntries(t *testing.T) {
	r := newRig(t, nil)
	o := r.options
	o.Addresses, o.Provenance = []string{o.Address, refusing}, ""
	both, err := upstream.New(o)
	if err != nil {
		t.Fatal(err)
	}
	defer both.Close()
	if both.Identity() != r.Identity() {
		t.Error("the identity has changed")
	}
}

func TestTheRealmMayBeOnAnotherServerOfTheOrigin(t *testing.T) {
	g := newTokenRegistry(t, func(o *mirror.Options) { withLogin(o); o.Addresses = []string{refusing, o.Address} })
	g.realmURL.Store(g.options.Addresses[1] + "/token")
	g.expect("a", "", 200, 0)
}

func TestAListOfAddressesIsBalancedOnRequest(t *testing.T) {
	for balance, want := range map[bool][2]int{false: {6, 0}, true: {3, 3}} {
		second := newRig(t, nil)
		r := newRig(t, func(o *mirror.Options) { o.Addresses, o.Balance = []string{o.Address, second.options.Address}, balance })
		for range 6 {
			if got := r.lookup("a#", "", nil); got.err != nil {
				t.Fatal(got.err)
			}
		}
		if got := [2]int{len(r.requests()), len(second.requests())}; got != want {
			t.Errorf("balance: %t: requests %v, want %v", balance, got, want)
		}
	}
}

func TestAServerIsCheckedWithTheHostThatHasFailed(t *testing.T) {
	second := newRig(t, nil)
	r := newRig(t, func(o *mirror.Options) {
		o.Addresses, o.Balance, o.PreserveHost = []string{o.Address, second.options.Address}, true, true
	})
	r.handle(func(w http.ResponseWriter, req *http.Request) {
		if req.Host == "shop.example" {
			w.WriteHeader(http.StatusBadGateway)
		}
	})
	resp, err := r.Send(t.Context(), mirror.Passed{Method: "POST", Target: "/a", Fields: sent(http.Header{"Host": {"shop.example"}})})
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	r.Servers().Check(t.Context(), time.Now())
	if dead := r.Servers().Dead(); len(dead) != 1 {
		t.Errorf("after a check with the host %q, these are dead: %v", r.last().Host, dead)
	}
}

func TestARedirectToAServersOwnPortLeadsToTheMirror(t *testing.T) {
	second := newRig(t, nil)
	r := newRig(t, func(o *mirror.Options) {
		o.Addresses, o.Balance, o.PreserveHost = []string{o.Address, second.options.Address}, true, true
	})
	for _, server := range []*rig{r, second} {
		port := server.options.Address[strings.LastIndexByte(server.options.Address, ':'):]
		server.handle(func(w http.ResponseWriter, req *http.Request) {
			http.Redirect(w, req, "http://shop.example"+port+"/docs/", http.StatusMovedPermanently)
		})
	}
	for range 20 {
		if resp, _ := r.send("GET", "/docs", "Host: shop.example:7480", ""); resp.Header.Get("Location") != "/docs/" {
			t.Fatalf("the visitor is sent to %s", resp.Header.Get("Location"))
		}
	}
	if len(r.requests()) == 0 || len(second.requests()) == 0 {
		t.Errorf("the servers got %d and %d requests", len(r.requests()), len(second.requests()))
	}
}
