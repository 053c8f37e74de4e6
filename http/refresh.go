package http

import (
	"context"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

const refreshTimeout = 30 * time.Second

// refresh answers POST /v1/refresh. The status is 202 if the refresh has not
// ended when the client's time is up.
func (s *Server) refresh(c *call) error {
	b := selectorBody{Timeout: refreshTimeout, anyKey: s.deps.Control.TakesAnyKey()}
	selectors, err := s.selectors(c, &b, b.fields())
	if err != nil {
		return err
	}
	for i, of := range selectors {
		if of.Key.Registry != "" && s.endsInSecret(of) { // a refresh leaves out the mirrors that it does not name
			selectors[i].Prefix = mirror.BeforeOpenSecret(of.Prefix)
		}
	}
	s.logChange(c, "refresh asked", "selectors", describe(selectors))
	wait, cancel := context.WithTimeout(s.base, b.Timeout)
	defer cancel()
	report, err := s.deps.Control.Refresh(wait, selectors)
	if err != nil && !timedOut(err) {
		return err
	}
	if err == nil && !report.Running {
		return writeReport(c, fasthttp.StatusOK, report)
	}
	report.Running = true
	c.ctx.Response.Header.Set(fasthttp.HeaderLocation, "/v1/report")
	return writeReport(c, fasthttp.StatusAccepted, report)
}

// report answers GET /v1/report.
func (s *Server) report(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	report, ok := s.deps.Control.Report()
	if !ok {
		return problem.NotFound.Because("nothing was loaded or refreshed yet")
	}
	return writeReport(c, fasthttp.StatusOK, report)
}

func writeReport(c *call, status int, r registry.Report) error {
	r.Services = orEmpty(slices.Clone(c.readable(r.Services)))
	for i, item := range r.Services {
		if hasSecret(item.Name) && c.port.server.reader.kindOf(item.Registry) == registry.KindResponse {
			r.Services[i].Name = mirror.Shown(item.Name)
		}
	}
	return writeJSON(c, status, r)
}
