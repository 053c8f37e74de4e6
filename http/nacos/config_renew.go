package nacos

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"strings"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

// mostRenewals is how many listeners have their copies renewed at the same time. The
// others get their turn when they listen again.
const mostRenewals = 16

// A renewal reads a configuration again for a client that listens to it. A running program reads only
// what changes, so its copies would be too old on the day when a new process needs them.
type renewal struct {
	request configRequest
	ask     askNacos
}

func (c *call) renewalsOfRPC(listen *rpc.Payload) (all []renewal) {
	var q struct {
		Listen               bool
		ConfigListenContexts []struct{ Tenant, Group, DataID string }
	}
	if json.Unmarshal(listen.Body, &q) != nil || !q.Listen {
		return nil
	}
	for _, to := range q.ConfigListenContexts {
		p := payload("ConfigQueryRequest", fields{"tenant": to.Tenant, "group": to.Group, "dataId": to.DataID})
		p.Headers, p.ClientIP = listen.Headers, listen.ClientIP
		all = append(all, renewal{configOfRPC(forNacos(p, c.theirs)), c.overRPC(p)})
	}
	return all
}

// renewalsOfHTTP reads lines of the ID, the group, the MD5 and, unless it is the default, the namespace.
func (c *call) renewalsOfHTTP(listen *webRequest) (all []renewal) {
	const field, lineEnd, wordEnd = "Listening-Configs", "\x01", "\x02"
	others := configOfHTTP(listen).fields
	lines := others.Get(field)
	others.Del(field)
	for line := range strings.SplitSeq(lines, lineEnd) {
		if words := strings.Split(line+wordEnd, wordEnd); len(words) > 3 {
			r := &webRequest{method: http.MethodGet, path: "/v1/cs/configs", header: listen.header, query: maps.Clone(others)}
			r.query["dataId"], r.query["group"], r.query["tenant"] = words[:1], words[1:2], words[3:4]
			all = append(all, renewal{configOfHTTP(r), c.overHTTP(r)})
		}
	}
	return all
}

// renew reads the configurations whose copies are due, in the background.
func (c *call) renew(renewals func() []renewal) {
	s := c.server
	if s.kept == nil {
		return
	}
	s.spawn(func() {
		if retry.Sleep(s.base, settling) != nil { // after a write, its invalidation may follow Nacos's push
			return
		}
		defer s.renewing.Add(-1)
		if s.renewing.Add(1) > mostRenewals {
			return
		}
		ctx, cancel := context.WithTimeout(s.base, passTimeout)
		defer cancel()
		for _, r := range renewals() {
			if key, ok := c.keyOf(r.request); ok && s.kept.Due(key.Key) {
				if _, err := c.fetchConfig(ctx, r.request, key, r.ask); err != nil {
					return
				}
			}
		}
	})
}
