package plugins_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
)

func TestAnAdapterThatIsNotDownloadedDoesNotPassItsTrial(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	var with plugins.HostOptions
	with.Download.PlainHTTP = []string{server.Listener.Addr().String()}
	h, err := plugins.NewHost(nil, with)
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	o := adapter.Defaults()
	o.Name, o.Plugin, o.SHA256 = "echo", server.URL+"/echo.wasm", strings.Repeat("0", 64)
	plan := h.PrepareNone()
	defer plan.Abandon()
	_, _, err = plan.Options([]adapter.Options{o})
	if want := "registry echo: download of " + o.Plugin; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%v, want %q", err, want)
	}
}
