package upstream_test

import (
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/upstream"
)

func TestARefusalOfTheNodesCredentialIsToldUntilTheOriginAccepts(t *testing.T) {
	var logged testkit.Buffer
	r := newRig(t, func(o *mirror.Options) {
		o.Headers, o.Logger = map[string]string{"authorization": "Bearer old"}, slog.New(slog.NewTextHandler(&logged, nil))
	})
	r.answer(401, "", "")
	r.lookup("a#", "", nil)
	if !strings.Contains(logged.String(), "refuses this node's credential") {
		t.Errorf("the log has %q", logged.String())
	}
	r.answer(200, "", "")
	if r.send("GET", "/a", "", ""); r.Refusal() != nil {
		t.Errorf("after a success: %v", r.Refusal())
	}
}

func TestWithoutRequestsARefusalLastsUntilTheCredentialChangesOrAnHourHasPassed(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	testkit.WriteFile(t, file, "the-old-token")
	synctest.Test(t, func(t *testing.T) {
		s, err := upstream.New(mirror.Options{Name: "api", Address: "http://127.0.0.1:1", Listen: "127.0.0.1:0", TokenFile: file})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		refuse := func() {
			if err := s.NoteRefusal(); err != nil {
				t.Fatal(err)
			}
		}
		after := func(wait time.Duration, want error) {
			t.Helper()
			if time.Sleep(wait); s.Refusal() != want {
				t.Fatalf("after %s: %v, want %v", wait, s.Refusal(), want)
			}
		}
		refuse()
		after(time.Minute, mirror.ErrRefused)
		testkit.WriteFile(t, file, "the-new-token")
		after(5*time.Second, nil)
		refuse()
		after(59*time.Minute, mirror.ErrRefused)
		after(time.Minute, nil)
	})
}

func TestOtherRefusalsAreNoFaultOfTheNode(t *testing.T) {
	for what, tc := range map[string]struct {
		change func(*mirror.Options)
		status int
		header string
	}{
		"a client's token":  {nil, 401, "Authorization: Bearer mine"},
		"a challenge":       {func(o *mirror.Options) { o.RequireToken = true }, 401, ""},
		"a client's cookie": {withKey, 401, "Cookie: session=mine"},
		"a closed path":     {withKey, 403, ""},
	} {
		r := newRig(t, tc.change)
		r.answer(tc.status, "", "")
		if r.send("GET", "/a", tc.header, ""); r.Refusal() != nil {
			t.Errorf("%s: %v", what, r.Refusal())
		}
	}
}

func withKey(o *mirror.Options) { o.Headers = map[string]string{"X-Api-Key": "the node's"} }
