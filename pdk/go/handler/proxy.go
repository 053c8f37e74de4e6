package handler

import (
	"net/http"
	"net/http/httputil"
)

// Proxy returns a handler that works like p, but leaves both bodies outside the module
// unless p's functions read or replace them. A ReverseProxy by itself copies each body
// through the module, and so fails beyond the limit for a whole body.
//
// If p is nil, or has no Rewrite and no Director, the request goes to the handler's own mirror as it is.
// Behind middleware that wraps the ResponseWriter, the response's body enters the module.
func Proxy(p *httputil.ReverseProxy) http.Handler {
	if p == nil {
		p = &httputil.ReverseProxy{}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		own := *p
		//lint:ignore SA1019 NewSingleHostReverseProxy still sets it
		if p.Rewrite == nil && p.Director == nil { //nolint:staticcheck // as above
			r = r.WithContext(r.Context())
			r.RemoteAddr = "" // p would put it into X-Forwarded-For, and so into the cache key
		}
		passRequest(&own, r)
		if w, ok := w.(*writer); ok {
			passResponse(&own, w)
		}
		own.ServeHTTP(w, r)
	})
}

// passRequest undoes the wrapper that p puts around the client's body.
func passRequest(p *httputil.ReverseProxy, in *http.Request) {
	if rewrite := p.Rewrite; rewrite != nil {
		p.Rewrite = func(r *httputil.ProxyRequest) {
			r.Out.Body = in.Body
			rewrite(r)
		}
		return
	}
	//lint:ignore SA1019 NewSingleHostReverseProxy still sets it
	director := &p.Director //nolint:staticcheck // as above
	direct := *director
	*director = func(out *http.Request) {
		out.Body = in.Body
		if direct != nil {
			direct(out)
		}
	}
}

func passResponse(p *httputil.ReverseProxy, w *writer) {
	modify := p.ModifyResponse
	p.ModifyResponse = func(r *http.Response) error {
		if modify != nil {
			if err := modify(r); err != nil {
				return err
			}
		}
		if w.pass(r.Body) {
			r.Body, r.ContentLength = http.NoBody, 0
		}
		return nil
	}
}
