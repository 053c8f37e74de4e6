package nacos

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// These say after how many seconds a client logs in again.
const (
	tokenLife = 18000
	shortLife = 10 // if Nacos has given no token
)

// A session is the answer to a login.
type session struct {
	AccessToken string `json:"accessToken"`
	TokenTTL    int64  `json:"tokenTtl"`
	GlobalAdmin bool   `json:"globalAdmin"`
	Username    string `json:"username"`
}

// login answers with an access token. That has the client's token for the node as it
// is, because nothing else is valid on every node and after a restart. If Nacos gives
// no token of its own, the client can read all the same, and soon logs in again.
func (c *call) login(r *http.Request) (any, error) {
	s, guarded := session{TokenTTL: tokenLife, Username: r.Form.Get("username")}, c.server.control.Guarded()
	if _, err := c.proxy(); err == nil && c.theirs != "" {
		switch a := c.awaitLogin(strings.TrimPrefix(r.URL.Path, contextPath), s.Username); {
		case a == nil:
			c.places.Proxy.failed.Store(time.Now().UnixNano())
			s.AccessToken, s.TokenTTL = c.lastLogin(s.Username).Token, shortLife
			if s.AccessToken == "" && !guarded && !needsSession(r) {
				return nil, refuse(http.StatusServiceUnavailable, "Nacos does not answer the login")
			}
		case a.Status == http.StatusOK:
			_ = json.Unmarshal(a.Body, &s) // logIn has read it
		case lacksLogin(a): // the client tries an older path
			return nil, refuse(a.Status, "Nacos has no login at this path")
		case !guarded:
			return nil, refuse(a.Status, "Nacos refuses the login; its right user and password expected")
		default:
			s.TokenTTL = shortLife
		}
	} else if !guarded {
		s.AccessToken = "none"
	}
	if guarded {
		s.AccessToken = strings.TrimSuffix(c.ours+secretEnd+s.AccessToken, secretEnd)
	}
	return s, nil
}

// needsSession reports whether a client would not start after a failed login, and so gets a session
// without a token. The Python clients raise an error before each request until a login succeeds.
// Those for Java and Go read on and try again.
func needsSession(r *http.Request) bool {
	return strings.Contains(r.URL.Path, "/v1/") && strings.Contains(r.UserAgent(), "Python")
}

func lacksLogin(a *reply) bool {
	return a.Status == http.StatusNotFound || a.Status == http.StatusGone || a.Status == http.StatusNotImplemented
}

// awaitLogin returns Nacos's answer to a login, or nil if there is none. It is impatient
// only if it has a valid token, or if an earlier client has waited in vain.
func (c *call) awaitLogin(path, user string) *reply {
	u, began := c.places.Proxy, time.Now()
	patient := !u.silent.Load() && began.After(c.lastLogin(user).End)
	timeout := u.timeout
	if patient {
		timeout *= silentAfter
	}
	select {
	case r := <-c.server.detach(func(ctx context.Context) (*reply, error) { return c.logIn(ctx, path, user) }):
		return r.reply
	case <-time.After(timeout):
	case <-c.ctx.Done():
	}
	if patient && time.Since(began) >= u.timeout {
		u.silent.Store(true)
	}
	return nil
}

func (c *call) logIn(ctx context.Context, path, user string) (*reply, error) {
	asked := time.Now()
	a, err := c.send(ctx, &webRequest{method: http.MethodPost, path: path,
		header: http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, form: url.Values{"username": {user}, "password": {c.theirs}}})
	if c.server.showsOutage(result{a, err}) {
		return nil, errUnanswered
	}
	c.places.Proxy.silent.Store(false)
	switch s := (session{TokenTTL: tokenLife}); {
	case lacksLogin(a):
	case a.Status != http.StatusOK:
		c.keepLogin(user, nil, asked)
	case json.Unmarshal(a.Body, &s) != nil || s.AccessToken == "":
		return nil, errUnanswered
	default:
		c.keepLogin(user, &s, asked)
	}
	return a, nil
}
