package consul

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// families are the first segments of Consul's paths below /v1/. The node has
// paths of its own there, which must never get to Consul.
var families = []string{
	"acl", "agent", "catalog", "config", "connect", "coordinate", "discovery-chain", "event", "exported-services", "health",
	"imported-services", "internal", "kv", "namespace", "namespaces", "operator", "partition", "partitions", "peering", "peerings",
	"query", "session", "snapshot", "status", "txn",
}

// rest answers the requests of Consul's API that the node does not answer
// itself.
func (a *api) rest(c face.Call) error {
	family, _, _ := strings.Cut(c.Name(), "/")
	u := a.upstream()
	reads := c.Method() == http.MethodGet || c.Method() == http.MethodHead || c.Method() == http.MethodOptions
	if family == "kv" {
		if q, cached := a.cachedKeys(c); cached {
			return a.keyOrForward(c, &q, u)
		}
	}
	switch {
	case !slices.Contains(families, family):
		return face.ErrNoRoute
	case u != nil:
		return a.forward(c, u)
	case a.Leaf && (!reads || a.Datacenters().HasConsul()):
		return refuse(http.StatusForbidden, "Endpoint is blocked by agent configuration: a leaf only reads services, and the cached keys that its own token allows; "+
			"send this to Consul, or to a member with consul.proxy")
	case !reads:
		return needsProxy("this node only reads")
	case a.Datacenters().HasConsul() && family == "kv":
		return notCached(c) // Spring Cloud Consul takes a status from 500 on for "no keys", but not this
	case a.Datacenters().HasConsul():
		return needsProxy("this node only reads services")
	case family == "kv":
		return a.noKey(c)
	}
	// Clients take this for a feature that does not exist.
	return fmt.Errorf("%w, because this node only reads services; to let it pass this on to Consul, set consul.proxy", face.ErrNoRoute)
}

// needsProxy refuses a request that only Consul can answer.
func needsProxy(why string) error {
	return refuse(http.StatusForbidden, "Endpoint is blocked by agent configuration: %s; to let it pass this on to Consul, set consul.proxy", why)
}

// noKey answers for a key if there is no Consul. As in Consul, the answer has no
// body, which Spring Cloud Consul would try to read as keys. Clients that follow the
// key wait. For them, a missing key is no error, so without an index and the wait
// they would ask again at once, thousands of times a second.
func (a *api) noKey(c face.Call) error {
	var q query
	if err := q.block(c); err != nil {
		return err
	}
	if wait := q.patience(1); wait > 0 {
		if err := c.Await(registry.Subscribe{}, wait, func() (changed bool, err error) { return false, nil }); err != nil {
			return err
		}
	}
	contact(c, 1, nil)
	return refuse(http.StatusNotFound, "")
}

func (a *api) upstream() *Upstream {
	if a.Upstream == nil {
		return nil
	}
	return a.Upstream()
}

// orForward returns a handler that lets Consul answer what serve cannot: requests
// that want the leader's answer, or that of a datacenter that no registry covers.
func (a *api) orForward(serve func(face.Call) error) func(face.Call) error {
	return func(c face.Call) error {
		if u := a.upstream(); u != nil && a.beyond(c, u) {
			return a.forward(c, u)
		}
		return serve(c)
	}
}

// agentOr returns a handler that lets the agent behind the node describe itself and
// its cluster. Programs that use the node in place of this agent look for its name
// in the catalog, and for its ports and version. own answers if the agent does not,
// or if no registry covers its datacenter: clients then name that in their lookups,
// which the node could no longer answer.
//
// But the node never takes the place of an agent that is down. Some programs ask
// once and believe the answer until they end: Nomad would go on taking the node's
// version for Consul's, and place no jobs.
func (a *api) agentOr(own func(face.Call) error) func(face.Call) error {
	return func(c face.Call) error {
		u := a.upstream()
		if u == nil {
			return own(c)
		}
		err := c.Forward(func(req *http.Request) (*http.Response, error) { return u.describe(req, a.Datacenters()) })
		if err == nil {
			return nil
		}
		if silent, ok := errors.AsType[silentError](err); ok {
			return refuse(http.StatusInternalServerError, "Consul does not answer: %v", silent)
		}
		return own(c)
	}
}

// beyond reports whether a request wants more than the node can know. Under filters, the
// node answers a consistent read itself, by reading through.
func (a *api) beyond(c face.Call, u *Upstream) bool {
	leaders := a.consistent(c, staleServices) && a.screenOf(c, u).level == registry.ScreensNothing
	return leaders || a.registriesOf(c, byDatacenter.of(c)) == nil || foreignPartition(c) != ""
}

// forward lets Consul answer.
func (a *api) forward(c face.Call, u *Upstream) error {
	filters := a.screenOf(c, u)
	writes := c.Method() != http.MethodGet && c.Method() != http.MethodHead
	if writes {
		c.Audit(c.Method() + " /v1/" + withoutSecrets(c.Name()))
	}
	return c.Forward(func(req *http.Request) (*http.Response, error) {
		if slices.Contains(strings.Split(req.URL.Path, "/"), "..") {
			return nil, refuse(http.StatusBadRequest, "path: a path without .. expected")
		}
		if err := u.checkWrite(c); writes && err != nil {
			return nil, err
		}
		if err := filters.checkRequest(req); err != nil {
			return nil, err
		}
		forgetOwnIndex(req)
		wait, blocks := waits(req)
		switch {
		case !blocks:
		case u.waiting.Add(1) <= u.most:
			context.AfterFunc(req.Context(), func() { u.waiting.Add(-1) })
		default:
			u.waiting.Add(-1)
			if wait == 0 {
				return nil, refuse(http.StatusTooManyRequests, "%d requests wait for changes in Consul already, no more can; retry later", u.most)
			}
			if err := waitHere(req, min(wait, pollPause)); err != nil {
				return nil, err
			}
			wait = 0
		}
		changed := append(u.changedBy(req), keysChangedBy(req, u.KeyStores)...)
		if err := filters.checkChanges(changed); err != nil {
			return nil, err
		}
		resp, err := u.ask(req, wait)
		if len(changed) == 0 && err == nil && resp.StatusCode < 400 && isHeartbeat(c.Name()) {
			c.Audit("")
		}
		if len(changed) > 0 {
			u.invalidate(c, req, changed, resp, err)
		}
		if err != nil {
			return nil, down(req, err)
		}
		return filters.sift(req, resp)
	})
}

// invalidate tells the nodes of a write that has ended with this response or error. The old
// answers stay for an outage only if they may still be true.
func (u *Upstream) invalidate(c face.Call, req *http.Request, changed []registry.Selector, resp *http.Response, err error) {
	switch outcome := outbound.OutcomeOf(resp, err); {
	case outcome == outbound.Done && u.certain(req, changed):
		c.Replaced(changed)
	case outcome == outbound.Done, outcome == outbound.Unknown:
		c.Invalidate(changed)
	}
}

// A downError refuses a request that Consul has not answered.
type downError struct{ error }

func (e downError) Unwrap() error { return e.error }

// down returns the refusal of a request that Consul has not answered. A read of keys
// gets the status of [keyFailure], unless it is consistent: the holder of a lock reads
// so, and tries again only after status 500.
func down(req *http.Request, why error) error {
	err := refuse(http.StatusInternalServerError, "Consul does not answer: %v", why)
	if req.Method == http.MethodGet && strings.HasPrefix(req.URL.Path, "/v1/kv/") && !req.URL.Query().Has("consistent") {
		err = keyFailure(err)
	}
	return downError{err}
}

// withoutSecrets returns a path below /v1/ without the tokens that old clients
// write there.
func withoutSecrets(path string) string {
	if parts := strings.Split(path, "/"); parts[0] == "acl" && len(parts) > 2 {
		return strings.Join(parts[:2], "/") + "/…"
	}
	return path
}

// isHeartbeat reports whether a path below /v1/ only says that somebody is still
// there. Such requests come every few seconds from each instance of a service.
func isHeartbeat(path string) bool {
	for _, begin := range []string{"agent/check/pass/", "agent/check/warn/", "agent/check/fail/", "agent/check/update/", "session/renew/"} {
		if strings.HasPrefix(path, begin) {
			return true
		}
	}
	return false
}

// pollPause is how late a client may hear of a change if too many wait in Consul.
const pollPause = 5 * time.Second

// waitHere holds a blocking query back, and makes it one that Consul answers at
// once. Clients know that such a query may end without a change, and ask again. An
// error would be worse: Nomad ends a task whose template meets too many of them.
func waitHere(req *http.Request, pause time.Duration) error {
	select {
	case <-req.Context().Done():
		return context.Cause(req.Context())
	case <-time.After(pause):
	}
	q := req.URL.Query()
	for _, key := range []string{"index", "hash", "wait"} {
		q.Del(key)
	}
	req.URL.RawQuery = q.Encode()
	return nil
}

// forgetOwnIndex removes an index that comes from a node's own answer. Consul counts
// its changes, and would wait until there are as many.
func forgetOwnIndex(req *http.Request) {
	q := req.URL.Query()
	if index, _, ok := parseIndex(q.Get("index")); ok && index >= leastOwnIndex {
		q.Del("index")
		req.URL.RawQuery = q.Encode()
	}
}

// waits returns whether Consul may delay its answer, or never end it, and how long
// it may wait before it begins one.
func waits(req *http.Request) (wait time.Duration, blocks bool) {
	q := req.URL.Query()
	if !q.Has("index") && !q.Has("hash") {
		return 0, req.URL.Path == "/v1/agent/monitor" || req.URL.Path == "/v1/agent/metrics/stream"
	}
	wait, err := time.ParseDuration(q.Get("wait"))
	if err != nil || wait <= 0 {
		wait = defaultWait
	}
	wait = min(wait, maxWait)
	return wait + wait/16, true
}
