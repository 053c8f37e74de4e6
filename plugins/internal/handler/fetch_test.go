package handler_test

import (
	"context"
	"errors"
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
)

// A hitClient has only /hit in memory, and nothing else to give.
type hitClient struct{ scriptClient }

func (c *hitClient) Begin(r *web.Request) (*web.Response, web.Rest) {
	if r.URL == "/hit" {
		return &web.Response{Status: http.StatusOK, Header: http.Header{}, Body: web.BodyOf([]byte("hit"), false)}, nil
	}
	return nil, func(context.Context) (*web.Response, error) { return nil, errors.New("no hit") }
}

func TestAScriptGetsAHitWithoutTheRestOfAFetch(t *testing.T) {
	h := mustScript(t, `export default { async fetch() {
	  const all = await Promise.all(["/hit", "/miss", "/hit"].map((path) => fetch(path).then((r) => r.text(), (error) => error.message)));
	  return new Response(all.join());
	} };`)
	result, err := h.Handle(t.Context(), &hitClient{})
	if err != nil {
		t.Fatal(err)
	}
	if got := bodyText(result.Body); got != "hit,GET /miss: no hit,hit" {
		t.Error(got)
	}
}
