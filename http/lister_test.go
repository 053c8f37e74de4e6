package http_test

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/registry"
)

func TestAListThatAFilterGivesUpFailsAndAsksNoFurther(t *testing.T) {
	var asked atomic.Int32
	givesUp := func(attrs registry.Attrs, rec *registry.Record, _ *registry.Selection) error {
		if rec.Key.Name == "a" {
			return nil
		}
		asked.Add(1)
		attrs.(registry.SurveyAttrs).Survey().End()
		return errors.New("a malformed header")
	}
	n := &denyingNode{Node: facetest.Serve(t, []face.Face{consul.New(consul.Defaults())}, func(_ *cache.Options, _ *http.Options, a *registry.Answerer) {
		a.Filters = func() []registry.NamedFilter {
			return []registry.NamedFilter{{Name: "f", Filter: registry.FilterFunc(givesUp), FailClosed: true}}
		}
	})}
	n.put("a", "a")
	for i := range 100 {
		n.put(fmt.Sprint("s", i), "a")
	}
	for _, path := range []string{"/v1/services?kind=service", "/v1/catalog/services"} {
		r := get(t, strings.TrimPrefix(n.URL, "http://"), path)
		if got := asked.Swap(0); r.status < 500 || !strings.Contains(r.body, "filter failed") || got > 32 {
			t.Errorf("%s: %d %s after %d calls", path, r.status, r.body, got)
		}
	}
}
