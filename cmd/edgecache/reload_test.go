package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/client"
)

func TestAPluginReloadSaysThatADeployedVersionGoesOn(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"node": "b", "versions": [{"node": "a", "plugin": "q", "from": "deploy"},
			{"node": "b", "plugin": "p", "runs": "v2", "from": "deploy"}, {"node": "b", "plugin": "q", "from": "file"}]}`)
	}))
	defer node.Close()
	c, err := client.New(client.Options{Address: node.URL})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for name, want := range map[string]string{"p": "plugin p goes on with the deployed version v2", "q": "plugin q reloaded"} {
		if got := afterPluginReload(t.Context(), c, name); !strings.HasPrefix(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
