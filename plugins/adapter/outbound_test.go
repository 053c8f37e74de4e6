package adapter_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
)

// If a manifest asks for origins that are not granted, the module is refused,
// and the error names all of them.
func TestManifestsThatAskForMoreThanIsGranted(t *testing.T) {
	h := adapterHost(t, plugins.HostOptions{})
	defer h.Close()
	for _, row := range [...]struct {
		http  string
		allow []string
		want  []string
	}{
		{`["https://a.example", "https://b.example:8443"]`, []string{"https://c.example"}, []string{`"https://a.example"`, `"https://b.example:8443"`}},
		{`["https://a.example", "https://b.example"]`, []string{"https://a.example"}, []string{`"https://b.example"`}},
		{`["https://a.example"]`, []string{"http://a.example", "https://a.example:444"}, []string{`"https://a.example"`}},
		{`["https://*.a.example"]`, []string{"https://b.a.example"}, []string{`"https://*.a.example"`}},
		{`["*"]`, nil, []string{`"*"`}},
		{`["http://10.0.0.1"]`, []string{"http://10.0.0.2"}, []string{`"http://10.0.0.1"`}},
		{`["http://10.0.0.1"]`, []string{"http://10.0.0.1"}, nil},
		{`["https://a.example"]`, []string{"https://*.example"}, nil},
		{`["https://*.a.example"]`, []string{"https://*.example"}, nil},
	} {
		o := echoOptions("http://x")
		o.Manifest, o.Allow = manifest(t, "http: "+row.http+"\n"), row.allow
		a, err := h.OpenAdapter(o)
		if len(row.want) == 0 {
			if err != nil {
				t.Errorf("%s by %q: %v", row.http, row.allow, err)
			} else if err := a.Close(); err != nil {
				t.Error(err)
			}
			continue
		}
		for _, want := range row.want {
			if text := "its manifest asks for http: " + want + ", which the configuration does not grant: allow"; err == nil || !strings.Contains(err.Error(), text) {
				t.Errorf("%s by %q: %v\nwant %s", row.http, row.allow, err, text)
			}
		}
	}
	if s := h.Status(); len(s) != 0 {
		t.Errorf("status %+v", s)
	}
}

// The guest copies the name into the head of its request, as a careless adapter does.
func TestAClientCannotPutAPlaceholderIntoARequest(t *testing.T) {
	server := serve(t, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("the registry got %v", r.Header) })
	o := echoOptions(server)
	o.Secrets = map[string]adapter.Secret{"key": {File: writing(t, "key", "hunter2-hunter2")}}
	a := openEcho(t, o, plugins.HostOptions{})
	for _, text := range []string{"${secret.key}", "{SECRET.key}", "%24%7bsecret.key%7d"} {
		_, err := a.Lookup(t.Context(), "x-head:GET "+server+"/\nX-Service: "+text, nil)
		if up, ok := errors.AsType[*registry.UpstreamError](err); !ok || !up.NameOnly || !strings.Contains(err.Error(), "not asked for a name") {
			t.Errorf("%s: %v", text, err)
		}
	}
	if s := a.Status(); s.Calls != 0 || s.State != registry.PluginOK {
		t.Errorf("status %+v", s)
	}
}

func TestAnEncodedSlashReachesTheRegistryBesideAByteThatNoPathMayHave(t *testing.T) {
	asked := make(chan string, 1)
	server := serve(t, func(_ http.ResponseWriter, r *http.Request) { asked <- r.RequestURI })
	_, err := openEcho(t, echoOptions(server), plugins.HostOptions{}).Lookup(t.Context(), "x-head:GET "+server+"/a%2Fb/c|d", nil)
	if len(asked) == 0 {
		t.Fatal(err)
	}
	if got := <-asked; got != "/a%2Fb/c%7Cd" {
		t.Error(got)
	}
}

func TestTheGuestDoesNotSeeASecret(t *testing.T) {
	const text = "hunter2-hunter2"
	o := echoOptions("http://127.0.0.1:1")
	o.Secrets = map[string]adapter.Secret{"key": {File: writing(t, "key", text)}}
	a := openEcho(t, o, plugins.HostOptions{})
	if all := fmt.Sprint(fails(t, a, "x-config", "guest", "INTERNAL: {"), a.Status()); strings.Contains(all, text) {
		t.Errorf("the secret is told: %s", all)
	}
}
