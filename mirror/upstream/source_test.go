package upstream_test

import (
	"context"
	"errors"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/upstream"
	"github.com/edgecache/edgecache/registry"
)

var privateName = "a#@=" + strings.Repeat("0", 32)

func separate(o *mirror.Options) {
	o.Credentials, o.Forward = mirror.CredentialsSeparate, []string{"X-Id"}
}

func TestTheOriginSeesTheNameAndWhatTheTicketBrings(t *testing.T) {
	r := newRig(t, separate)
	const client, always = "Authorization: a|Cookie: b|X-Id: 1|X-Other: 2|Range: bytes=0-1|Accept-Encoding: br, gzip", "Accept-Encoding: gzip|User-Agent: edgecache|X-Id: 1|"
	for name, want := range map[string]string{"a#Accept=text%2Fhtml": "Accept: text/html", privateName: "Authorization: a|Cookie: b|X-Other: 2"} {
		if got := r.lookup(name, client, nil); got.err != nil || !reflect.DeepEqual(r.last().Header, headerOf(always+want)) {
			t.Errorf("for %s the origin saw %v, %v; want %s", name, r.last().Header, got.err, always+want)
		}
	}
}

func TestANameFromElsewhereChoosesNoHeaderAndNoCredential(t *testing.T) {
	r := newRig(t, func(o *mirror.Options) { separate(o); o.Rules = []mirror.Rule{{Path: "/passes", Pass: true}} })
	other, _ := r.options.NewTicket(t.Context(), "b"+privateName, sent(headerOf("Authorization: a")))
	for _, name := range []string{privateName, "a#:headers=" + strings.Repeat("0", 32), "a#Authorization=a", "a#Host=a", "../a#", "a", "passes#"} {
		_, err := r.Lookup(other, name, nil)
		if e, ok := errors.AsType[*registry.UpstreamError](err); !ok || !e.Harmless || len(r.requests()) != 0 {
			t.Errorf("%s: %v after %d requests, want a harmless error and none", name, err, len(r.requests()))
		}
	}
}

func TestAPrivateEntryIsNeverRefreshedInTheBackground(t *testing.T) {
	r := newRig(t, separate)
	r.answer(200, "Cache-Control: max-age=1, stale-while-revalidate=9", "")
	for name, want := range map[string]time.Duration{"a#": 9 * time.Second, privateName: 0} {
		if got := r.lookup(name, "Authorization: a", nil).rec.Wishes.StaleWhileRevalidate; got != want {
			t.Errorf("%s may be served stale for %s, want %s", name, got, want)
		}
	}
}

func TestALookupEndsWithItsContext(t *testing.T) {
	for _, begun := range []bool{false, true} {
		r := newRig(t, nil)
		ctx, cancel := context.WithCancel(t.Context())
		r.handle(func(w http.ResponseWriter, req *http.Request) {
			if begun {
				w.(http.Flusher).Flush()
			}
			cancel()
			<-req.Context().Done()
		})
		if rec, err := r.Lookup(ctx, "a#", nil); rec != nil || !errors.Is(err, context.Canceled) {
			t.Errorf("with a response that has begun (%v): %v, %v", begun, rec, err)
		}
	}
}

func TestTheIdentityHasAllThatShapesARecord(t *testing.T) {
	second := time.Second
	t.Setenv("MIRROR_TENANT", "tenant-1")
	seen := map[string]int{}
	for i, change := range []func(*mirror.Options){
		func(*mirror.Options) {},
		func(o *mirror.Options) { o.Address += "/v2" },
		func(o *mirror.Options) { o.Headers = map[string]string{"X-A": "${env.MIRROR_TENANT}"} },
		func(o *mirror.Options) {
			o.Headers = map[string]string{"X-A": "${env.MIRROR_TENANT}"}
			t.Setenv("MIRROR_TENANT", "tenant-2")
		},
		func(o *mirror.Options) { o.TokenFile = testkit.Files(t, "token", "token-1") },
		func(o *mirror.Options) { o.TokenFile = testkit.Files(t, "token", "token-2") },
		func(o *mirror.Options) { o.Vary = nil },
		func(o *mirror.Options) { o.Forward = []string{"X-Id"} },
		func(o *mirror.Options) { o.Credentials = mirror.CredentialsSeparate },
		func(o *mirror.Options) { o.Strict = true },
		func(o *mirror.Options) { o.Rules = []mirror.Rule{{Path: "/a", TTL: &second}} },
	} {
		o := mirror.Defaults()
		o.Address, o.Listen = "http://127.0.0.1:1", ":1"
		change(&o)
		s, err := upstream.New(o)
		if err != nil {
			t.Fatal(err)
		}
		if earlier, same := seen[s.Identity()]; same {
			t.Errorf("changes %d and %d have one identity", earlier, i)
		}
		seen[s.Identity()] = i
	}
}
