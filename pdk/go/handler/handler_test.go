package handler_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/pdk/go/handler"
)

// echo answers with the request's body, and tells the rest in headers.
func echo(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Asked", r.Method+" "+r.URL.String())
	w.Header().Set("Got", fmt.Sprint(r.Header))
	w.Header()["Set-Cookie"] = []string{"a=1", "b=2"}
	_, _ = io.Copy(w, r.Body)
}

// serve sends a POST with three headers, of which the handler is shown two.
func serve(h http.Handler, body string) (*handler.Answer, error) {
	handler.Handle(nil, h)
	r := httptest.NewRequest(http.MethodPost, "http://shop/a%2Fb?c=d", strings.NewReader(body))
	r.Header = http.Header{"One": {"1"}, "Two": {"2"}, "User-Agent": {"hidden"}}
	return handler.Host{Headers: []string{"one", "two"}, Origin: http.HandlerFunc(echo)}.Serve(r)
}

// forward returns a handler that edits the request, sends it on, and appends a text to the response.
func forward(edit func(*http.Request), appended string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		edit(r)
		response, err := handler.Client.Do(r)
		if err != nil {
			panic(err)
		}
		defer response.Body.Close()
		w.Header().Set("Got", response.Header.Get("Got"))
		_, _ = io.Copy(w, response.Body)
		_, _ = io.WriteString(w, appended)
	}
}

func unchanged(*http.Request) {}

func TestAForwardedRequestKeepsTheHeadersThatWereNotShown(t *testing.T) {
	for want, edit := range map[string]func(*http.Request){
		"map[One:[1] Two:[2] User-Agent:[hidden]]":   unchanged,
		"map[One:[1 x] Two:[2] User-Agent:[hidden]]": func(r *http.Request) { r.Header.Add("One", "x") },
		"map[One:[1] User-Agent:[hidden]]":           func(r *http.Request) { r.Header.Del("Two") },
		"map[One:[1] Two:[2] User-Agent:[own]]":      func(r *http.Request) { r.Header.Set("User-Agent", "own") },
		"map[One:[1] Two:[2]]":                       func(r *http.Request) { r.Header["user-agent"] = nil },
		"map[Own:[x]]":                               func(r *http.Request) { r.Header = http.Header{"Own": {"x"}} },
	} {
		if a, err := serve(forward(edit, ""), ""); err != nil || a.Header.Get("Got") != want {
			t.Errorf("%+v, %v; want %s", a, err, want)
		}
	}
}

func TestUnreadBodiesStayOutsideTheModule(t *testing.T) {
	large := strings.Repeat("x", 33<<20)
	next := &url.URL{Scheme: "http", Host: "next"}
	for name, h := range map[string]http.Handler{
		"io.Copy":  forward(unchanged, ""),
		"Proxy":    handler.Proxy(nil),
		"Director": handler.Proxy(httputil.NewSingleHostReverseProxy(next)),
		"Rewrite":  handler.Proxy(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(next) }}),
	} {
		if a, err := serve(h, large); err != nil || !a.Passed || a.Body != large {
			t.Errorf("%s has not passed the body on: %v", name, err)
		}
	}
}

func TestAWriteFollowsACopiedBody(t *testing.T) {
	if a, err := serve(forward(unchanged, " and more"), "body"); err != nil || a.Body != "body and more" {
		t.Errorf("%+v, %v", a, err)
	}
}

func TestAPlainReverseProxyWorksBehindAServeMux(t *testing.T) {
	mux := http.NewServeMux()
	mux.Handle("POST /{name}", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "next"}))
	a, err := serve(mux, "body")
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(a.Body, a.Header["Asked"], a.Header["Got"], a.Header["Set-Cookie"], a.Cacheable)
	if want := "body[POST http://next/a%2Fb?c=d] [map[One:[1] Two:[2] User-Agent:[hidden]]] [a=1 b=2] false"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestProxySendsTheBodyThatModifyResponseHasMade(t *testing.T) {
	a, err := serve(handler.Proxy(&httputil.ReverseProxy{ModifyResponse: func(r *http.Response) error {
		r.Body = io.NopCloser(io.LimitReader(r.Body, 2))
		handler.Cacheable()
		return nil
	}}), "body")
	if err != nil || a.Body != "bo" || !a.Cacheable {
		t.Errorf("%+v, %v", a, err)
	}
}

func TestWhatCannotBeSentWholeFailsTheRequest(t *testing.T) {
	large := strings.Repeat("x", 33<<20)
	fetchLarge := func(r *http.Request) { r.Body = io.NopCloser(strings.NewReader(large)) }
	for want, h := range map[string]http.HandlerFunc{
		"panic: oops":          func(http.ResponseWriter, *http.Request) { panic("oops") },
		"X has a line break":   func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("X", "a\n:body: 1") },
		"not the name":         func(w http.ResponseWriter, _ *http.Request) { w.Header().Set(":body", "1") },
		`b: c" has a line`:     forward(func(r *http.Request) { r.URL.RawQuery = "a\nb: c" }, ""),
		"reads a body of":      forward(unchanged, "more"),
		"makes a body of":      func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, large) },
		"pass a larger one on": forward(fetchLarge, ""),
		"abort Handler":        (&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.Out.Body = r.In.Body }}).ServeHTTP,
	} {
		if _, err := serve(h, large); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestStartJudgesTheConfiguration(t *testing.T) {
	handler.Handle(func() error {
		greeting, _ := handler.Config("/greeting")
		return errors.New(greeting + " is rude")
	}, http.NotFoundHandler())
	_, err := handler.Host{Config: map[string]string{"/greeting": "oi"}}.Serve(httptest.NewRequest(http.MethodGet, "/", nil))
	if err == nil || err.Error() != "oi is rude" {
		t.Error(err)
	}
}
