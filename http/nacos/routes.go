package nacos

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"net/netip"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/internal/netio/headers"
)

// contextPath is the beginning of all paths.
const contextPath = "/nacos"

// accessToken is the header or the parameter with what the login gave.
const accessToken = "accessToken"

// routes has what the node answers over HTTP, by method and path. The parameters
// are in r.Form. What a handler returns is the body, as JSON.
var routes = map[string]func(c *call, r *http.Request) (any, error){
	"POST /v1/auth/login":       (*call).login,
	"POST /v1/auth/users/login": (*call).login,
	"POST /v3/auth/user/login":  (*call).login,

	"GET /v1/ns/instance/list":        (*call).instancesV1,
	"GET /v2/ns/instance/list":        (*call).instancesV2,
	"GET /v3/client/ns/instance/list": (*call).instancesV3,
	"GET /v1/ns/service/list":         (*call).servicesV1,
	"GET /v2/ns/service/list":         (*call).servicesV2,
	"GET /v1/ns/operator/metrics":     func(*call, *http.Request) (any, error) { return fields{"status": "UP"}, nil },

	"GET /v3/admin/ai/mcp":      (*call).adminServer,
	"GET /v3/admin/ai/mcp/list": (*call).adminList,
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, t := withTally(r.Context())
	err := s.serveHTTP(w, r.WithContext(ctx))
	if err == nil {
		s.count(ctx, t, codeSuccess)
		return
	}
	code, message := s.explain(err)
	s.count(ctx, t, code)
	status := httpStatus(code)
	if own, ok := errors.AsType[*adminError](err); ok {
		code = own.code
	}
	_ = writeJSON(w, status, fields{"code": code, "message": message}) // numbers and texts are JSON
}

// httpStatus returns the status for the code of an error, which may be one of Nacos.
func httpStatus(code int) int {
	if code < 400 || code > 599 {
		return http.StatusInternalServerError
	}
	return code
}

func (s *Server) serveHTTP(w http.ResponseWriter, r *http.Request) (err error) {
	defer s.guard(&err)
	if site := r.Header.Get("Sec-Fetch-Site"); r.Header.Get("Origin") != "" || site != "" && site != "none" {
		return refuse(http.StatusForbidden, "a web page sent this request, and this port is for programs")
	}
	path := strings.TrimPrefix(r.URL.Path, contextPath)
	serve, scope := routes[r.Method+" "+path], access.Read
	if serve == nil {
		scope = scopeOf(r.Method + " " + path)
	}
	if scope == "" {
		return refuse(http.StatusNotImplemented, "%.10s %.100s is not served; send it to Nacos itself", r.Method, r.URL.Path)
	}
	r.Body = http.MaxBytesReader(w, r.Body, int64(s.mostBody()))
	if r.ParseForm() != nil { // the error may quote a password
		return refuse(http.StatusBadRequest, "the parameters cannot be read; a form of at most %d bytes expected", s.mostBody())
	}
	if serve == nil {
		return s.passHTTP(w, r, path, scope)
	}
	c, err := s.admit(r.Context(), asked(r, access.Read), secretOf(r))
	if err != nil {
		return err
	}
	body, err := serve(c, r)
	if c.leavesToNacos(err) {
		_, err = c.relay(w, r, path, scope)
		return err
	}
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, body)
}

func asked(r *http.Request, scope string) access.Request {
	asks := access.Request{From: addrOf(r.RemoteAddr), Scope: scope, Host: r.Host, Headers: map[string]string{}}
	for name, values := range r.Header {
		forFilters(asks.Headers, name, headers.Join(name, values))
	}
	return asks
}

// secretOf returns the password or the access token of a request, wherever clients
// put that.
func secretOf(r *http.Request) string {
	bearer, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	return cmp.Or(r.Form.Get("password"), r.Header.Get(accessToken), r.Form.Get(accessToken), bearer, r.Header.Get("password"))
}

func addrOf(hostPort string) netip.Addr {
	at, _ := netip.ParseAddrPort(hostPort) // it is that of a TCP connection
	return at.Addr().Unmap().WithZone("")
}

// inData wraps an answer as the APIs v2 and v3 do.
func inData(data any) fields { return fields{"code": 0, "message": "success", "data": data} }

func writeJSON(w http.ResponseWriter, status int, value any) error {
	body, err := json.Marshal(value)
	if err != nil {
		return err
	}
	h := w.Header()
	h.Set("Content-Type", "application/json;charset=UTF-8")
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	_, _ = w.Write(body) // the client may be gone
	return nil
}
