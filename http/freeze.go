package http

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/registry"
)

// Freezes are the history of services, and the commands that serve them as they were. An error
// that the caller can mend matches [registry.ErrBadFreeze].
type Freezes interface {
	ServiceHistory(scope registry.FreezeScope) (registry.ServiceHistory, error)
	Freeze(ctx context.Context, r registry.FreezeRequest) (registry.FreezeReport, error)
	Unfreeze(ctx context.Context, r registry.FreezeRequest) (registry.FreezeReport, error)
}

var serviceHistoryParameters = parameterSet{once: []string{"registry", "service"}}

var errNoFreezes = problem.BadRequest("", "this node has no history of services")

// serviceHistory answers GET /v1/service-history.
func (s *Server) serviceHistory(c *call) error {
	if err := c.parse(&serviceHistoryParameters); err != nil {
		return err
	}
	if s.deps.Freezes == nil {
		return errNoFreezes
	}
	var scope registry.FreezeScope
	for _, p := range c.params {
		if p.key == "service" {
			scope.Service = p.value
		} else {
			scope.Registry = p.value
		}
	}
	history, err := s.deps.Freezes.ServiceHistory(scope)
	if err != nil {
		return freezeProblem(err)
	}
	return writeJSON(c, fasthttp.StatusOK, history)
}

// freeze answers POST /v1/freeze.
func (s *Server) freeze(c *call) error {
	var r registry.FreezeRequest
	return s.changeFreezes(c, &r, Freezes.Freeze, map[string]fieldDecoder{
		"at": decodeVia(func(text string) (err error) {
			if r.At, err = time.Parse(time.RFC3339, text); err != nil {
				return fmt.Errorf("%.40q: a time such as 2027-01-04T12:02:00Z expected", text)
			}
			return nil
		}),
		"for": decodeDuration(&r.For, registry.LongestFreeze), "extend": decodeBool(&r.Extend), "force": decodeBool(&r.Force),
	})
}

// unfreeze answers POST /v1/unfreeze.
func (s *Server) unfreeze(c *call) error {
	return s.changeFreezes(c, &registry.FreezeRequest{}, Freezes.Unfreeze, map[string]fieldDecoder{})
}

// changeFreezes reads r with the fields that both commands have. The status is 202 if a node has not confirmed in time.
func (s *Server) changeFreezes(c *call, r *registry.FreezeRequest, do func(Freezes, context.Context, registry.FreezeRequest) (registry.FreezeReport, error), fields map[string]fieldDecoder) error {
	fields["registry"], fields["prefix"], fields["service"] = decodeString(&r.Registry), decodeString(&r.Prefix), decodeString(&r.Service)
	fields["wait"], fields["timeout"], fields["dry_run"] = decodeLevel(&r.Wait), decodeDuration(&r.Timeout, leaseTimeout), decodeBool(&r.DryRun)
	if err := noParameters(c); err != nil {
		return err
	}
	body, err := jsonBody(c)
	if err == nil {
		err = decodeObject(body, "", fields)
	}
	if err != nil {
		return err
	}
	selectors := []registry.Selector{r.Selector()}
	c.tell().Selectors, c.tell().Wait, r.By = audit.Selectors(selectors), string(r.Wait), c.author()
	if err := c.token.Reaches(selectors); err != nil {
		return problem.Forbidden.Because("%v", err)
	}
	if s.deps.Freezes == nil {
		return errNoFreezes
	}
	// The command does not depend on the request's connection, because the other nodes must hear of it.
	ctx, cancel := context.WithTimeout(s.base, cmp.Or(r.Timeout, freezeTimeout(r.Wait)))
	defer cancel()
	report, err := do(s.deps.Freezes, ctx, *r)
	if err != nil {
		return freezeProblem(err)
	}
	if f := report.Freeze; r.DryRun {
		c.tell().Detail = "a dry run"
	} else if f != nil {
		c.tell().Detail = fmt.Sprintf("as of %s until %s", f.At.Format(time.RFC3339), f.Until.Format(time.RFC3339))
	}
	report.Changes, report.Confirmed, report.Fenced = orEmpty(report.Changes), orEmpty(slices.Sorted(slices.Values(report.Confirmed))), orEmpty(report.Fenced)
	report.Pending, report.Older = orEmpty(report.Pending), orEmpty(report.Older)
	if !report.Done {
		return writeJSON(c, fasthttp.StatusAccepted, report)
	}
	return writeJSON(c, fasthttp.StatusOK, report)
}

func freezeTimeout(wait registry.Level) time.Duration {
	if wait == registry.LevelFleet {
		return leaseTimeout
	}
	return 30 * time.Second // a large snapshot has to be built and to travel
}

func freezeProblem(err error) error {
	if errors.Is(err, registry.ErrBadFreeze) {
		return problem.BadRequest("", "%v", err)
	}
	return err
}
