package handler_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/handler"
	"github.com/edgecache/edgecache/registry"
)

// A site is a handler of testdata/handler in front of a mirror in memory. The paths of that say what it does.
type site struct {
	*handler.Handler
	t    testing.TB
	gate chan struct{} // closed to let /slow answer

	mu      sync.Mutex // protects the fields below
	fetched []*web.Request
	waiting int
}

func openSite(t testing.TB, module string, o handler.Options) *site {
	t.Helper()
	m, err := guest.Load("../../testdata/handler/"+module+".wasm", "", "")
	if err != nil {
		t.Fatal(err)
	}
	o.Name, o.Logger, o.Stats = module, slog.New(slog.DiscardHandler), &guest.Stats{}
	h, err := handler.New(m, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		h.Close()
		<-h.Done()
	})
	return &site{Handler: h, t: t, gate: make(chan struct{})}
}

func (s *site) status() (status registry.PluginStatus) {
	s.Report(&status)
	return status
}

func (s *site) counts() (fetched, waiting int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.fetched), s.waiting
}

func (s *site) wait(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting += n
}

// A visit is a client's request.
type visit struct {
	*site
	url    string
	header http.Header
	body   *web.Body
	client netip.Addr
}

// visit returns a request with the commands of obeys.h.
func (s *site) visit(commands string) *visit {
	return &visit{site: s, url: "http://site/a?token=x", header: http.Header{"X-Do": {commands}}}
}

func (v *visit) from(client, path string) *visit {
	v.client, v.url = netip.MustParseAddr(client), "http://site"+path
	return v
}

func (v *visit) Method() string              { return http.MethodGet }
func (v *visit) URL() string                 { return v.url }
func (v *visit) Header(name string) []string { return v.header[name] }
func (v *visit) Headers() http.Header        { return v.header }
func (v *visit) Body() *web.Body             { return v.body }
func (v *visit) Client() netip.Addr          { return v.client }
func (v *visit) Sample() web.Sample          { return nil }

var fourMiB = make([]byte, web.MostBytes)

func (v *visit) Fetch(ctx context.Context, r *web.Request) (*web.Response, error) {
	v.mu.Lock()
	v.fetched = append(v.fetched, r)
	v.mu.Unlock()
	body := web.StreamOf(io.NopCloser(strings.NewReader("of "+r.URL)), -1, false)
	switch r.URL {
	case "/denied":
		return nil, fmt.Errorf("%w: not in allow", web.ErrDenied)
	case "/large":
		body = web.BodyOf(fourMiB, false)
	case "/huge":
		body = web.StreamOf(io.NopCloser(strings.NewReader(string(fourMiB)+string(fourMiB)+"x")), -1, false)
	case "/stalls":
		stream, _ := io.Pipe()
		body = web.StreamOf(stream, -1, false)
	case "/slow":
		v.wait(1)
		defer v.wait(-1)
		select {
		case <-v.gate:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return &web.Response{Status: http.StatusOK, Header: http.Header{"A": {"1"}, "B": {"2"}, "C": {"3"}}, Body: body}, nil
}

// run returns the body of the result, or the error.
func (v *visit) run(ctx context.Context) string {
	result, err := v.Handle(ctx, v)
	if err != nil {
		return "error: " + err.Error()
	}
	body, _ := result.Body.Load()
	return strings.TrimSpace(string(body))
}

func (v *visit) expect(want string) {
	v.t.Helper()
	if got := v.run(v.t.Context()); !strings.Contains(got, want) {
		v.t.Errorf("%.80q: %q, want %q", v.header["X-Do"], got, want)
	}
}
