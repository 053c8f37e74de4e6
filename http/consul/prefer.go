package consul

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

// preferConsul lets Consul answer a read that the node knows only in part. If it
// reports false, the node's own answer stands in.
//
// A client that has Consul's whole answer gets Consul's failure too. It keeps that answer
// after an error, but would delete what the node's lacks.
func (a *api) preferConsul(c face.Call, q *query) (answered bool, err error) {
	u := a.upstream()
	if u == nil || !a.hasAllThatTheNodeHas(c, u) {
		return false, nil
	}
	try := &attempt{Call: c, final: q.hasConsulsAnswer()}
	if seemsDown(c, u) {
		try.hurried = !try.final
	}
	if err := a.forward(try, u); err == nil || try.final && try.sent {
		return true, err
	}
	if try.sent && !try.refused {
		q.wait = min(q.wait, pollPause) // so that the client soon notices that Consul is back
	}
	return false, nil
}

// seemsDown reports whether the node lacks a current list of Consul's services.
func seemsDown(c face.Call, u *Upstream) bool {
	list, err := c.Names(&registry.NamesQuery{Registry: u.Registry, Kind: registry.KindService, Limit: 1})
	return err != nil || list.Lags()
}

// hasConsulsAnswer reports whether the client's index comes from Consul. Some clients
// begin with 1.
func (q *query) hasConsulsAnswer() bool { return q.index > 1 && q.index < leastOwnIndex }

// hasAllThatTheNodeHas reports whether Consul's answer may take the place of the node's.
// Consul knows nothing of other registries and of filters. Its ACLs may hide from a client
// without a token what the node reads with its own, and it would not say so.
func (a *api) hasAllThatTheNodeHas(c face.Call, u *Upstream) bool {
	if dc := byDatacenter.of(c); !u.Sole || dc != "" && dc != a.Datacenters().Of(u.Registry) {
		return false
	}
	if c.Audience().Filtered {
		return false
	}
	header, _ := c.Header("X-Consul-Token")
	parameter, _ := c.Query("token")
	own, err := u.token()
	clientHasToken, nodeHasNone := header != "" || parameter != "", own == "" && err == nil
	return clientHasToken || nodeHasNone
}

// An attempt is a call that passes on Consul's answer only if that is a success.
type attempt struct {
	face.Call
	final   bool // it passes on any answer
	hurried bool // Consul seems to be down, and gets only [selfTimeout]

	sent    bool // the caller may use the proxy
	refused bool // Consul works, but does not take the request
}

var errNoSuccess = errors.New("no success")

// Forward implements [face.Call].
func (t *attempt) Forward(send func(*http.Request) (*http.Response, error)) error {
	return t.Call.Forward(func(req *http.Request) (*http.Response, error) {
		t.sent = true
		if t.hurried {
			ctx, cancel := context.WithCancelCause(req.Context())
			defer time.AfterFunc(selfTimeout, func() { cancel(errSlow) }).Stop()
			req = req.WithContext(ctx)
		}
		resp, err := send(req)
		if err != nil || t.final || resp.StatusCode == http.StatusOK {
			return resp, err
		}
		t.refused = !overwhelmed(resp)
		return nil, errors.Join(errNoSuccess, resp.Body.Close())
	})
}
