package main

import (
	"bytes"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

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

func TestMistakesInTheFlagsOfAMirrorNameTheFlag(t *testing.T) {
	for args, want := range map[string]string{
		"--origin api.example":                           "--origin: registries[0].address: ",
		"--origin=":                                      "--origin is empty",
		"--listen 127.0.0.1:1":                           "--listen needs --origin",
		"--origin http://127.0.0.1:1 --listen 8081":      "--listen: registries[0].listen: ",
		"--origin http://me:s3cret-password@127.0.0.1:1": "it has a user",
	} {
		var errs bytes.Buffer
		code := run(t.Context(), strings.Fields("check "+args), io.Discard, &errs)
		if code == exitDone || !strings.Contains(errs.String(), want) || strings.Contains(errs.String(), "s3cret") {
			t.Errorf("%s: %d %s", args, code, &errs)
		}
	}
}
