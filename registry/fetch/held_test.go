package fetch_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry/fetch"
)

func TestAParentWithoutItsRegistryGivesWhatItHolds(t *testing.T) {
	parent := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Cache-Control") != "" {
			w.WriteHeader(http.StatusGatewayTimeout)
			fmt.Fprintf(w, `{"type":"urn:edgecache:%s"}`, r.URL.Path[1:])
			return
		}
		w.Header().Set("Age", "60")
	})
	c := client(t, fetch.Options{Address: []string{parent.URL}})
	latest := http.Header{"Cache-Control": {"no-cache"}}
	if resp, err := get(t, c, fetch.Request{Path: "/too-old", Header: latest}); err != nil || resp.Evidence.Age() < time.Minute {
		t.Errorf("%+v, %v; want the answer with its age", resp, err)
	}
	resp, err := get(t, c, fetch.Request{Path: "/registry-timeout", Header: latest})
	if up := upstream(t, resp, err); up.Status != http.StatusGatewayTimeout {
		t.Errorf("%v; want the failure of a parent that holds nothing", err)
	}
}
