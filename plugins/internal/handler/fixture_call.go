package handler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
)

// A fixtureCall plays the client and the mirrors of a case. It implements [web.Call].
type fixtureCall struct {
	fixture *Fixture
	of      *Case
	header  http.Header
	body    *web.Body

	mu      sync.Mutex // protects the fields below
	fetches []string
	faults  []error
}

func newFixtureCall(f *Fixture, of *Case) *fixtureCall {
	c := &fixtureCall{fixture: f, of: of, header: headerOfFixture(of.Headers)}
	c.header.Del(web.HeaderClient)
	c.header.Del(web.HeaderToken)
	if of.Body != nil {
		c.body = web.BodyOf([]byte(*of.Body), false)
	}
	return c
}

func headerOfFixture(values map[string]string) http.Header {
	h := http.Header{}
	for name, value := range values {
		h.Set(name, value)
	}
	return h
}

func (c *fixtureCall) Method() string {
	if c.of.method == http.MethodHead {
		return http.MethodGet
	}
	return c.of.method
}

func (c *fixtureCall) Header(name string) []string {
	switch {
	case name == web.HeaderClient:
		return []string{cmp.Or(c.of.IP, "127.0.0.1")}
	case name == web.HeaderToken && c.of.Token != "":
		return []string{c.of.Token}
	}
	return c.header[name]
}

func (c *fixtureCall) URL() string          { return c.of.url.String() }
func (c *fixtureCall) Headers() http.Header { return c.header }
func (c *fixtureCall) Body() *web.Body      { return c.body }
func (c *fixtureCall) Client() netip.Addr   { return netip.Addr{} }
func (c *fixtureCall) Sample() web.Sample   { return nil }

func (c *fixtureCall) Fetch(_ context.Context, r *web.Request) (*web.Response, error) {
	target, err := c.target(r.URL)
	switch said := r.Caching; {
	case said == nil:
	case said.Cache != "", said.Binding != "" && strings.HasPrefix(r.URL, "/?"):
		return c.withoutMirror(r)
	case said.Binding != "":
		u, _ := url.Parse(r.URL) // the kit has made it
		target, err = "http://"+said.Binding+cmp.Or(u, &url.URL{}).RequestURI(), nil
	}
	if err != nil {
		return nil, err
	}
	line := r.Method + " " + target
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.fetches) >= web.MostFetches {
		return nil, fmt.Errorf("%w: at most %d fetches for one request", web.ErrTooMany, web.MostFetches)
	}
	e := c.exchangeLocked(line)
	c.fetches = append(c.fetches, line)
	if e == nil {
		err = fmt.Errorf("it fetches %s, which exchanges does not have", line)
		c.faults = append(c.faults, err)
		return nil, err
	}
	if err := e.check(c.sent(r), r.Body); err != nil {
		c.faults = append(c.faults, fmt.Errorf("%s: %w", line, err))
	}
	return &web.Response{Status: cmp.Or(e.Status, http.StatusOK), Header: headerOfFixture(e.AnswerHeaders), Body: web.BodyOf([]byte(e.Answer), false)}, nil
}

// withoutMirror plays the bindings, and a cache that drops all that is put into it.
func (c *fixtureCall) withoutMirror(r *web.Request) (*web.Response, error) {
	values, bound := c.fixture.Bindings[r.Caching.Binding]
	key, _ := url.PathUnescape(strings.TrimPrefix(r.URL, "/?")) // no value has a wrong one
	value, found := values[key]
	status := http.StatusOK
	switch {
	case r.Caching.Cache != "":
		status = web.StatusNoEntry
	case !bound:
		return nil, fmt.Errorf("%w: the fixture has no binding %s", web.ErrDenied, r.Caching.Binding)
	case !found:
		status = http.StatusNotFound
	}
	return &web.Response{Status: status, Header: http.Header{}, Body: web.BodyOf([]byte(value), false)}, nil
}

// target returns a URL as exchanges name it: a path for the handler's own mirror.
func (c *fixtureCall) target(text string) (string, error) {
	if strings.HasPrefix(text, "/") {
		return text, nil
	}
	switch u, err := url.Parse(text); {
	case err != nil:
		return "", fmt.Errorf("%w: %w", web.ErrInvalid, err)
	case u.Host == c.of.url.Host:
		return u.RequestURI(), nil
	case slices.Contains(c.fixture.Allow, u.Host):
		return "http://" + u.Host + u.RequestURI(), nil
	default:
		return "", fmt.Errorf("%w: the fixture's allow does not have the mirror %s", web.ErrDenied, u.Host)
	}
}

// exchangeLocked returns the exchange for the next fetch with this request line, or nil.
func (c *fixtureCall) exchangeLocked(line string) (found *Exchange) {
	earlier := 0
	for _, made := range c.fetches {
		if made == line {
			earlier++
		}
	}
	for _, list := range [][]Exchange{c.of.Exchanges, c.fixture.Exchanges} {
		for i := range list {
			if list[i].Request == line && earlier >= 0 {
				found, earlier = &list[i], earlier-1
			}
		}
		if found != nil {
			break
		}
	}
	return found
}

// sent returns the headers of a fetch, with those that it inherits.
func (c *fixtureCall) sent(r *web.Request) http.Header {
	h := http.Header{}
	if r.Inherits {
		maps.Copy(h, c.header)
	}
	maps.Copy(h, r.Header)
	return h
}

// admitted returns what a node makes of a verdict.
func (c *fixtureCall) admitted(r *web.Result) *outcome {
	promised, now := !r.Verdict.Until.IsZero(), cmp.Or(c.of.now, time.Now().UnixMilli())
	if promised && r.Verdict.Until.UnixMilli() <= now {
		return &outcome{status: http.StatusForbidden}
	}
	sawBody := c.body != nil && c.body.Touched()
	header := c.sent(&web.Request{Inherits: true, Header: r.Header})
	return &outcome{verdict: r.Verdict, header: header, cacheable: promised && !r.Volatile && !sawBody}
}

func (e *Exchange) check(header http.Header, body *web.Body) (err error) {
	var sent []byte
	if body != nil {
		if sent, err = body.Load(); err != nil {
			return err
		}
	}
	if e.Body != nil {
		err = judgeBody(sent, *e.Body)
	}
	return errors.Join(judgeHeaders(header, e.Headers), err)
}

// end returns the sorted fetches, and what was wrong with them.
func (c *fixtureCall) end() ([]string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(slices.Values(c.fetches)), errors.Join(c.faults...)
}
