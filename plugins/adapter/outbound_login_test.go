package adapter_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/guest"
)

func TestTheHostLogsInAndNeitherGuestNorRecordingSeesTheToken(t *testing.T) {
	t.Parallel()
	o := echoOptions(serve(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"metadata":{"sent":%q}}`, r.Header.Get("Authorization"))
	}))
	o.Auth.OAuth2.TokenURL = serve(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "access_token=live-token") })
	o.Auth.OAuth2.ClientID, o.Auth.OAuth2.ClientSecretFile = "me", writing(t, "secret", "s")
	if got := pairOf(t, openEcho(t, o, plugins.HostOptions{}), "web", "sent"); got != "Bearer **********" {
		t.Errorf("the guest got %q", got)
	}
	m, err := guest.Load(o.Plugin, "", "")
	if err != nil {
		t.Fatal(err)
	}
	f, err := adapter.Record(t.Context(), m, o, []adapter.Case{{Name: "web", Lookup: "web"}}, lineLog(&strings.Builder{}))
	if err != nil || len(f.Exchanges) != 1 || !strings.Contains(f.Exchanges[0].Answer, "Bearer ***") {
		t.Errorf("%+v, %v", f, err)
	}

	o.Allow = append(o.Allow, "http://127.0.0.1:1")
	if err := o.Validate(); err == nil || !strings.Contains(err.Error(), "auth.to: allow has 2 origins") {
		t.Errorf("with two origins: %v", err)
	}
	o.Auth.To = o.Allow[1:]
	if got := pairOf(t, openEcho(t, o, plugins.HostOptions{}), "web", "sent"); got != "" {
		t.Errorf("an origin that is not in auth.to got %q", got)
	}
}
