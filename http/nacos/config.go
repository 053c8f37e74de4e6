package nacos

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

// These codes of Nacos say that there is no such configuration.
const (
	codeNoConfig   = 300 // over gRPC; in an ErrorResponse it says that the server is starting
	codeNoResource = 20004
)

// configSettling is how long the servers of Nacos may answer with a configuration that was replaced.
const configSettling = 2 * time.Second

// versionAbsent is the version of the answer that there is no such configuration.
const versionAbsent = "absent"

func versionWith(content string) string { return "content " + content }

// An askNacos sends a read to Nacos.
type askNacos func(ctx context.Context) (*reply, error)

func (c *call) overRPC(p *rpc.Payload) askNacos {
	return func(ctx context.Context) (*reply, error) {
		a, err := c.forward(ctx, p, access.Read)
		if err != nil {
			return nil, err
		}
		return &reply{Kind: a.Kind, Status: codeOf(a), Body: a.Body}, nil
	}
}

func (c *call) overHTTP(r *webRequest) askNacos {
	return func(ctx context.Context) (*reply, error) { return c.send(ctx, r) }
}

// readConfig always asks Nacos. It returns the copy if Nacos fails, or just before the client would
// give up. A late answer then replaces the copy.
func (c *call) readConfig(ctx context.Context, q configRequest, ask askNacos) (*reply, error) {
	key, ok := c.keyOf(q)
	if !ok {
		return ask(ctx)
	}
	fetched := c.server.detach(func(ctx context.Context) (*reply, error) { return c.fetchConfig(ctx, q, key, ask) })
	late := time.After(c.places.Proxy.fallbackTimeout(ctx))
	for {
		select {
		case <-ctx.Done():
			return nil, errUnanswered
		case <-late:
			if a := c.copyOf(key); a != nil {
				return a, nil
			}
		case r := <-fetched:
			if c.server.showsOutage(r) {
				if a := c.copyOf(key); a != nil {
					return a, nil
				}
			}
			c.noteKept(key)
			return r.reply, r.err
		}
	}
}

// noteKept tells the forecast of an outage that a read has a copy.
func (c *call) noteKept(key configKey) {
	if since, until, ok := c.server.kept.Span(key.Key); ok {
		c.tally.note(func(r *traffic.Request) { r.Details = &traffic.Details{KeptSince: since, KeptUntil: until} })
	}
}

func (c *call) copyOf(key configKey) *reply {
	data, age, ok := c.server.kept.Get(key.Key)
	var a reply
	if !ok || json.Unmarshal(data, &a) != nil {
		return nil
	}
	if a.Header != nil {
		a.Header.Set("Age", strconv.Itoa(int(age.Seconds())))
		a.Header.Del("Set-Cookie")
	}
	c.server.counts.fallbacks.Add(1)
	c.tally.note(func(r *traffic.Request) { r.Outcome = traffic.Stale })
	c.noteKept(key)
	return &a
}

// fetchConfig asks Nacos, and brings the copies up to date.
func (c *call) fetchConfig(ctx context.Context, q configRequest, key configKey, ask askNacos) (*reply, error) {
	store, asked := c.server.kept, time.Now()
	a, err := ask(ctx)
	if err != nil {
		return nil, err
	}
	if a.Status == http.StatusUnauthorized || a.Status == http.StatusForbidden {
		store.Delete(key.Key)
	}
	version, ok := versionIn(a, q.route)
	if !ok {
		return a, nil
	}
	if version == versionAbsent && q.isPlain() {
		store.Supersede(key.Subject, version, asked)
	}
	data, _ := json.Marshal(a) // it has only texts and numbers
	store.Put(key.Key, version, data, asked)
	for _, login := range key.logins {
		store.Confirm(login)
	}
	return a, nil
}

// A release is a configuration in an answer.
type release struct {
	Content, Tag string
	Beta         bool
}

// versionIn returns false for an answer that must not be kept. That includes a gray
// release, which Nacos chooses by the client's address or labels.
func versionIn(a *reply, route string) (version string, ok bool) {
	var r release
	var envelope struct {
		Code int
		Data json.RawMessage
	}
	var err error
	switch {
	case a.Kind == "ConfigQueryResponse" && a.Status == codeNoConfig:
		return versionAbsent, true
	case a.Status == http.StatusNotFound && bytes.Contains(a.Body, []byte("config data not exist")): // and not the route
		return versionAbsent, true
	case a.Kind != "":
		err = json.Unmarshal(a.Body, &r)
	case strings.HasPrefix(route, "/v1/"):
		r.Content = string(a.Body)
	case json.Unmarshal(a.Body, &envelope) != nil || envelope.Code != 0:
		return versionAbsent, envelope.Code == codeNoResource
	case strings.HasPrefix(route, "/v2/"):
		err = json.Unmarshal(envelope.Data, &r.Content)
	default:
		err = json.Unmarshal(envelope.Data, &r)
	}
	gray := r.Beta || r.Tag+a.Header.Get("Vipserver-Tag") != "" || a.Header.Get("isBeta") == "true"
	return versionWith(r.Content), a.Status == http.StatusOK && err == nil && !gray
}

// supersedeConfig erases everybody's copies of what a write has replaced or removed, on all members.
func (c *call) supersedeConfig(q configRequest, removes bool, began time.Time) {
	if c.server.kept == nil {
		return
	}
	version := versionWith(q.fields.Get("content"))
	if removes {
		version = versionAbsent
	}
	c.server.kept.Supersede(q.subject(), version, time.Now().Add(configSettling))
	c.await(began.Add(c.places.Proxy.timeout), func() { c.Replaced([]registry.Key{{Registry: c.places.Proxied, Name: q.subject()}}) })
}

// Invalidated erases the kept configurations that a hard invalidation covers. Other modes
// change nothing, because each read goes to Nacos anyway.
func (s *Server) Invalidated(inv *registry.Invalidation) {
	if s.kept == nil || inv.Mode != registry.ModeHard {
		return
	}
	for _, sel := range inv.Selectors {
		switch {
		case strings.HasPrefix(sel.Key.Name, configPrefix):
			s.kept.Supersede(sel.Key.Name, "", time.Now())
		case strings.HasPrefix(sel.Prefix, configPrefix), // the store has no names to compare
			sel.Prefix == "" && sel.Covers(registry.Key{Registry: s.places.Load().Proxied, Name: configPrefix}, nil):
			s.kept.Clear()
		}
	}
}
