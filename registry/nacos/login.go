package nacos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
)

const (
	// loginPause is the least time between two logins that the server refuses,
	// between two that come from a refused token, and between two attempts to
	// renew a valid one.
	loginPause = 10 * time.Second

	defaultTokenLife = 5 * time.Hour // of a server that does not say how long a token lives
)

// loginPaths are the places of the login: since Nacos 3, and before.
var loginPaths = []string{"/v3/auth/user/login", "/v1/auth/login"}

// A session is a successful login.
type session struct {
	token  string
	renew  time.Time // from then on, the next call logs in anew
	expiry time.Time
}

// authorize adds the token to a request over HTTP.
func (c *client) authorize(h http.Header) {
	if s := c.session.Load(); s != nil {
		h.Set("Authorization", "Bearer "+s.token)
	}
}

// loggedIn calls do with a token, or with "" if there is no user. If the server
// does not accept the token any more, it logs in and calls do once more. Nacos
// answers 403 to a token that has ended, and also to a user without rights.
func (c *client) loggedIn(ctx context.Context, do func(token string) error) error {
	for first := true; ; first = false {
		s, err := c.login(ctx)
		if err != nil {
			return err
		}
		err = do(s.token)
		if !isForbidden(err) {
			return err
		}
		if c.options.Username == "" {
			return c.denied(err, "the server wants a login; username and password expected")
		}
		if !first || !c.forget(ctx, s) {
			return c.denied(err, fmt.Sprintf("the user %q has no right to read this in the namespace %q", c.options.Username, c.options.Namespace))
		}
	}
}

// forget ends a session that the server does not accept any more, and reports
// whether another login may help.
func (c *client) forget(ctx context.Context, s *session) bool {
	if c.logins.take(ctx) != nil {
		return false
	}
	defer c.logins.give()
	if c.session.Load() != s { // somebody else has logged in anew
		return true
	}
	if time.Since(c.forgot) < loginPause {
		return false
	}
	c.forgot = time.Now()
	c.session.Store(nil)
	return true
}

func isForbidden(err error) bool {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r.code == codeForbidden
	}
	up, ok := errors.AsType[*registry.UpstreamError](err)
	return ok && (up.Status == http.StatusForbidden || up.Status == http.StatusUnauthorized)
}

func (c *client) denied(err error, why string) error {
	return &registry.UpstreamError{Registry: c.options.Name, Status: http.StatusForbidden, Err: fmt.Errorf("%s: %w", why, reason(err))}
}

// reason returns what an UpstreamError wraps, so that its registry is not named
// twice.
func reason(err error) error {
	if up, ok := errors.AsType[*registry.UpstreamError](err); ok {
		return up.Err
	}
	return err
}

// login returns the present session, and begins one if there is none or if its
// token ends soon. Without a user, the session is empty.
func (c *client) login(ctx context.Context) (*session, error) {
	if c.options.Username == "" {
		return &session{}, nil
	}
	if s := c.session.Load(); s != nil && time.Now().Before(s.renew) {
		return s, nil
	}
	if err := c.logins.take(ctx); err != nil {
		return nil, c.upstream(ctx, fmt.Errorf("waiting for a login: %w", err))
	}
	defer c.logins.give()
	old := c.session.Load()
	if old != nil && time.Now().Before(old.renew) {
		return old, nil
	}
	valid := old != nil && time.Now().Before(old.expiry)
	if valid { // leave some time for the call itself
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, outbound.Share(ctx, 2, dialTimeout))
		defer cancel()
	}
	err := c.refused.since(time.Now().Add(-loginPause))
	if err == nil {
		var s *session
		if s, err = c.newSession(ctx); err == nil {
			c.session.Store(s)
			return s, nil
		}
		if up, ok := errors.AsType[*registry.UpstreamError](err); ok && refusesLogin(up.Status) {
			c.refused = failure{err, time.Now()}
		}
	}
	if valid {
		kept := &session{token: old.token, renew: time.Now().Add(loginPause), expiry: old.expiry}
		c.session.Store(kept)
		return kept, nil
	}
	return nil, err
}

// newSession sends the password to the first login that the server has.
func (c *client) newSession(ctx context.Context) (*session, error) {
	password, err := c.options.password().Get()
	if err != nil {
		return nil, &registry.UpstreamError{Registry: c.options.Name, Err: err}
	}
	form := url.Values{"username": {c.options.Username}, "password": {password}}
	began := time.Now()
	for _, path := range loginPaths {
		var resp *fetch.Response
		resp, err = c.door.Get(ctx, fetch.Request{Path: path, Form: form, Timeout: c.options.Timeout})
		if errors.Is(err, registry.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, c.refusedBy(err)
		}
		return c.readSession(resp.Body, began)
	}
	return nil, &registry.UpstreamError{Registry: c.options.Name, Status: http.StatusNotFound,
		Err: errors.New("the server has no login; an address like http://10.0.0.1:8848/nacos expected")}
}

// refusesLogin reports whether a login with this status was refused, and would
// be again. Nacos answers a wrong password with the status 500.
func refusesLogin(status int) bool {
	switch status {
	case http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusInternalServerError:
		return true
	}
	return false
}

// refusedBy says what a failed login means.
func (c *client) refusedBy(err error) error {
	up, ok := errors.AsType[*registry.UpstreamError](err)
	if !ok || !refusesLogin(up.Status) {
		return err
	}
	refused := *up
	if refused.Status != http.StatusUnauthorized { // any other status would count against the name that was asked for
		refused.Status = http.StatusForbidden
	}
	refused.Err = fmt.Errorf("the login of the user %q is refused; its right username and password expected: %w", c.options.Username, up.Err)
	return &refused
}

func (c *client) readSession(body []byte, began time.Time) (*session, error) {
	var said struct {
		AccessToken string
		TokenTTL    int64 // seconds
	}
	err := json.Unmarshal(body, &said)
	if err == nil && said.AccessToken == "" {
		err = errors.New("the answer has no accessToken")
	}
	if err != nil {
		return nil, &registry.UpstreamError{Registry: c.options.Name, Status: http.StatusOK, Err: fmt.Errorf("login: %w", err)}
	}
	life := defaultTokenLife
	if said.TokenTTL > 0 {
		life = min(time.Duration(min(said.TokenTTL, 1<<31))*time.Second, 365*24*time.Hour)
	}
	return &session{token: said.AccessToken, renew: began.Add(life * 9 / 10), expiry: began.Add(life)}, nil
}
