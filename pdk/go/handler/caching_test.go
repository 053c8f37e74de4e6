package handler_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/edgecache/edgecache/pdk/go/handler"
)

func TestAFetchSaysHowItIsCachedAndABindingHasValues(t *testing.T) {
	handler.Handle(nil, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := handler.Caching{TTL: time.Minute, StatusTTL: map[int]time.Duration{404: -1}, Key: "a\nb", Tags: []string{"x", "y"}, Post: true}
		response, err := handler.Client.Do(handler.WithCaching(r, c))
		if err != nil {
			panic(err)
		}
		said, _ := io.ReadAll(response.Body)
		on, _, _ := handler.Value("FLAGS", "a b")
		_, found, _ := handler.Value("FLAGS", "other")
		_, _, err = handler.Value("OTHER", "a")
		fmt.Fprintf(w, "%s %s %t %t", said, on, found, err != nil)
		handler.Expiring()
	}))
	origin := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Header) })
	got, err := handler.Host{Origin: origin, Bindings: map[string]map[string]string{"FLAGS": {"a b": "on"}}}.Serve(httptest.NewRequest(http.MethodGet, "/", nil))
	if want := "map[:key:[a%0Ab] :post:[read] :tag:[x y] :ttl:[404=-1 200-299=60]] on false true"; err != nil || got.Body != want || !got.Cacheable || !got.Expiring {
		t.Errorf("%+v, %v", got, err)
	}
}
