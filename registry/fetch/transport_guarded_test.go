package fetch_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry/fetch"
)

func TestAGuardedTransportAsksBeforeEachConnection(t *testing.T) {
	var told string
	end := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		told = r.Header.Get("Authorization") + r.Header.Get("Referer")
		_, _ = w.Write([]byte("here"))
	}))
	defer end.Close()
	begin := httptest.NewServer(http.RedirectHandler(end.URL+"/x", http.StatusFound))
	defer begin.Close()
	denied := ""
	var asked []string
	guarded := fetch.Guarded(2, nil, func(host, address string) error {
		asked = append(asked, host+" "+address)
		if "http://"+address == denied {
			return errors.New("not there")
		}
		return nil
	})
	get := func() (*fetch.Response, error) {
		defer guarded.CloseIdleConnections()
		c, err := fetch.New(fetch.Options{Address: []string{strings.Replace(begin.URL, "://", "://me:secret@", 1)}, Transport: guarded})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		return c.Get(t.Context(), fetch.Request{Path: "/"})
	}
	if resp, err := get(); err != nil || string(resp.Body) != "here" || resp.URL != end.URL+"/x" || told != "" {
		t.Errorf("%+v, %v; another origin is told %q", resp, err, told)
	}
	at := strings.TrimPrefix(end.URL, "http://")
	if len(asked) != 2 || asked[1] != at+" "+at {
		t.Errorf("asked for %q", asked)
	}
	denied = end.URL
	if resp, err := get(); err == nil || !strings.Contains(err.Error(), "not there") {
		t.Errorf("%+v, %v; want the reason of the denial", resp, err)
	}
}
