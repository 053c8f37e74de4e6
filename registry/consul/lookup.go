package consul

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// Lookup returns the record of a name, as [registry.Source] says.
func (s *Source) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	var known registry.Revision
	if have != nil {
		known = have.Revision
		s.adopt(known)
	}
	r := s.healthRead(name, known)
	a, err := s.ask(ctx, r)
	if err != nil {
		if a == nil || have != nil {
			return nil, err
		}
		return s.lastResort(ctx, a, name, err)
	}
	registry.Attest(ctx, a.evidence)
	if have != nil && len(have.Instances) > 0 && a.rev == known {
		return nil, registry.ErrNotModified
	}
	rec, err := s.settle(ctx, r, a)
	if err != nil {
		return nil, err
	}
	if rec != nil {
		return rec, nil
	}
	absence := registry.ErrNotFound
	if s.deregistered(ctx, r, a, have) {
		absence = registry.ErrDeleted
	}
	return nil, fmt.Errorf("registry %s: service %q: %w", s.options.Name, name, absence)
}

// lastResort makes a record of an answer that may be old, for callers that have
// nothing else. Such an answer never proves that a name does not exist.
func (s *Source) lastResort(ctx context.Context, a *answer, name string, err error) (*registry.Record, error) {
	rec, bad := s.parse(a, name)
	if bad != nil || len(rec.Instances) == 0 || a.lag >= neverLed {
		return nil, err
	}
	registry.Attest(ctx, a.evidence)
	rec.Wishes.NoStore = true
	return rec, nil
}

func (s *Source) healthRead(name string, known registry.Revision) read {
	q := url.Values{}
	if len(s.options.Tags) > 0 {
		q["tag"] = s.options.Tags
	}
	if s.options.Near != "" {
		q.Set("near", s.options.Near)
	}
	return read{path: "/v1/health/service/" + url.PathEscape(name), name: name, query: q, known: known}
}

// parse makes a record of the answer. If that is [], the record has no
// instances.
func (s *Source) parse(a *answer, name string) (*registry.Record, error) {
	rec, err := parseHealth(a.body, name)
	if _, odd := errors.AsType[*unreadableError](err); odd {
		return nil, s.unreadableName(name, err)
	}
	if err != nil {
		return nil, s.unreadable(fmt.Errorf("service %q: %w", name, err))
	}
	rec.Revision = a.rev
	if s.options.Documents {
		rec.Document, rec.MediaType = slices.Clone(a.body), "application/json"
	} else {
		for i := range rec.Instances {
			rec.Instances[i].Raw = registry.Span{}
		}
	}
	return rec, nil
}

// List returns the names of all services, whatever Options.Tags says.
func (s *Source) List(ctx context.Context) ([]string, error) {
	began := time.Now()
	a, err := s.ask(ctx, read{path: catalogPath})
	if err != nil {
		return nil, err
	}
	l, err := s.list(ctx, a, began)
	if err != nil {
		return nil, err
	}
	registry.Attest(ctx, a.evidence)
	return slices.Clone(l.names), nil // the caller owns it
}
