package http

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/http/internal/readers"
	"github.com/edgecache/edgecache/internal/base/units"
	"github.com/edgecache/edgecache/registry"
)

// These are the default and the bounds of the parameter for of GET /v1/readers.
const (
	defaultSample = 2 * time.Second
	minSample     = 10 * time.Millisecond
	maxSample     = 10 * time.Second
)

// noteReading notes which service the client has looked up, if somebody asks.
func (c *call) noteReading() {
	if c.port.server.readers.Sampling() {
		c.noteReadings([]registry.Key{c.answered()})
	}
}

// answered returns the name that was looked up, with the registry that answered.
func (c *call) answered() registry.Key {
	from := c.query.Registry
	if rec := c.result.Record; rec != nil {
		from = rec.Key.Registry
	}
	return registry.Key{Registry: from, Name: c.query.Name}
}

// noteReadings does the same for the services of one request. Clients of the admin port
// do not count.
func (c *call) noteReadings(keys []registry.Key) {
	t := &c.port.server.readers
	if !t.Sampling() || c.port == c.port.server.admin || c.waited {
		return
	}
	if connOf(c.ctx).repeats() {
		return // noted when the request came
	}
	r := c.reader()
	for _, k := range keys {
		t.Note(r, k)
	}
}

// Read notes that a client of another server has looked up a service, if
// somebody asks. way names its protocol. The key may change after the call.
func (s *Server) Read(way string, client netip.Addr, service registry.Key) {
	if s.readers.Sampling() {
		s.readers.Note(readers.Client{Address: client.Unmap().WithZone(""), Way: way}, service)
	}
}

// reader returns who reads, and in which way.
func (c *call) reader() readers.Client {
	r := readers.Client{Address: c.senderIP(), Token: c.ClientToken(), Way: classNames[c.class]}
	switch {
	case c.class == classFace:
		r.Way = c.protocol
	case c.hasIndex:
		r.Way = "blocking"
	}
	return r
}

// waits notes that the client waits for changes, until done is called.
func (c *call) waits(to registry.Subscribe) (done func()) {
	if to.Lists || c.port == c.port.server.admin {
		return func() {}
	}
	return c.port.server.readers.Wait(c.reader(), to)
}

var readersParameters = parameterSet{once: []string{"service", "registry", "address", "token", "for"}}

// readersQuery reads the parameters. The strings of the query stay valid after the
// call.
func (s *Server) readersQuery(c *call) (q readers.Query, wait time.Duration, err error) {
	if err := c.parse(&readersParameters); err != nil {
		return q, 0, err
	}
	wait = defaultSample
	for _, p := range c.params {
		switch value := strings.Clone(p.value); p.key {
		case "service":
			q.Service, err = s.nameOf(value)
		case "registry":
			if q.Registry = value; !slices.Contains(s.deps.RegistryNames(), value) {
				err = errors.New(unknownRegistry(value, s.deps.RegistryNames()))
			}
		case "token":
			q.Token = value
		case "address":
			if q.Address, err = netip.ParseAddr(value); err != nil {
				err = fmt.Errorf("%q: an IP address expected", value)
			}
			q.Address = q.Address.Unmap()
		case "for":
			if wait, err = units.ParseDuration(value); err != nil || wait < minSample || wait > maxSample {
				err = fmt.Errorf("%q: a duration from %s to %s expected, as in 2s", value, minSample, maxSample)
			}
		}
		if err != nil {
			return q, 0, problem.BadRequest(p.key, "%s: %v", p.key, err)
		}
	}
	if q.Service == "" && q.Token == "" && !q.Address.IsValid() {
		return q, 0, problem.BadRequest("service", "whose readers? give service=, or address= or token= of a client; GET /v1/busiest lists them")
	}
	return q, wait, nil
}

// listReaders answers GET /v1/readers. It takes as long as the lookups are
// counted.
func (s *Server) listReaders(c *call) error {
	q, wait, err := s.readersQuery(c)
	if err != nil {
		return err
	}
	var report readers.Report
	err = c.whileAllowed(func(ctx context.Context) (err error) {
		if report, err = s.readers.Sample(q, func() { s.settle(ctx, wait) }); err != nil {
			return problem.RateLimited.Because("%v", err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return writeJSON(c, fasthttp.StatusOK, report)
}
