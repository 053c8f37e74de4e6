package nacos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"strings"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/access"
)

// A call is one request whose token was checked.
type call struct {
	access.Caller
	ctx    context.Context
	server *Server
	places *Places
	tally  *tally
	client *client // nil over HTTP
	ours   string  // the part of the client's secret that is a token of the node
	theirs string  // the part of the client's secret that is for Nacos
}

// fields are those of an answer in JSON.
type fields map[string]any

// A refusal is an error that the client gets as it is.
type refusal struct {
	code    int // a status of HTTP, or a code of Nacos
	message string
}

func (r *refusal) Error() string { return r.message }

func refuse(code int, format string, args ...any) error {
	return &refusal{code, fmt.Sprintf(format, args...)}
}

// decode reads the body of a request.
func decode(body []byte, into any) error {
	if err := json.Unmarshal(body, into); err != nil {
		return refuse(http.StatusBadRequest, "the request cannot be read: %.200s", err)
	}
	return nil
}

// secretEnd is between the token of the node and what is for Nacos, in a password
// and in an access token.
const secretEnd = ":"

// admit checks the secret of a request, which is a password or an access token.
func (s *Server) admit(ctx context.Context, r access.Request, secret string) (*call, error) {
	c := &call{ctx: ctx, server: s, places: s.places.Load(), theirs: secret, tally: ctx.Value(tallyKey{}).(*tally)}
	if s.control.Guarded() {
		c.ours, c.theirs, _ = strings.Cut(secret, secretEnd)
	}
	if r.Token = c.ours; r.Scope == access.Write {
		r.Registry = c.places.Proxied
	}
	var err error
	c.Caller, err = s.control.Admit(r)
	c.tally.request = traffic.Request{Client: traffic.Client{Address: r.From, Way: "nacos"}, Writes: r.Scope == access.Write}
	if err == nil {
		c.tally.request.Token = c.ClientToken()
	}
	return c, err
}

// forFilters adds a header to those that filters may read, unless it has a secret.
func forFilters(headers map[string]string, name, value string) {
	if !isSecret(name) {
		headers[strings.ToLower(name)] = value
	}
}

// isSecret reports whether a header or a parameter may have the node's token.
func isSecret(name string) bool {
	return strings.EqualFold(name, accessToken) || strings.EqualFold(name, "Authorization") || strings.EqualFold(name, "password")
}

// explain returns the code and the words that a client gets for an error.
func (s *Server) explain(err error) (code int, message string) {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r.code, "edgecache: " + r.message
	}
	code, message = s.control.Explain(err)
	if code == http.StatusUnauthorized { // clients log in again only after 403
		return http.StatusForbidden, "edgecache: a valid token of the node is needed: log in with any user, and the password TOKEN or TOKEN:NACOS_PASSWORD"
	}
	return code, "edgecache: " + message
}

// isOutage reports whether an error is that of a registry or of the node, and not of the request.
func (s *Server) isOutage(err error) bool {
	code, _ := s.explain(err)
	return code >= http.StatusInternalServerError
}

// guard must be deferred by whatever works for a client. It turns a panic into an error.
func (s *Server) guard(err *error) {
	if cause := recover(); cause != nil {
		s.log.Error("handler panicked", "panic", cause, "stack", string(debug.Stack()))
		*err = refuse(http.StatusInternalServerError, "the error is in the log")
	}
}
