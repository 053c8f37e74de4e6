package kubernetes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// Lookup implements [registry.Source].
func (s *Source) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	namespace, service, ok := s.split(name)
	if !ok {
		return nil, s.notFound(name)
	}
	if m := s.copy(ctx, &s.full); m != nil {
		return s.answer(ctx, m, name, have)
	}
	if s.crowd.tooMany(s.names.size()) {
		m, err := s.everything(ctx)
		if err != nil {
			return nil, err
		}
		return s.answer(ctx, m, name, have)
	}
	m, err := s.ask(ctx, namespace, service)
	if err == nil {
		return s.record(m, name, have)
	}
	// A copy whose watch has failed is better than nothing, if the caller sees how
	// old it is. It proves no absence, and may be older than what the caller has.
	// It may also be that of a former login, so it does not undo the API's refusal.
	old := s.full.mirror.Load()
	hasName := old != nil && old.state(name) != nil
	takesOld := have == nil && !registry.IsReadThrough(ctx) && ctx.Err() == nil && statusOf(err) != http.StatusForbidden
	if !hasName || !takesOld || !registry.AgedSince(ctx, old.confirmedAt()) {
		return nil, err
	}
	return s.record(old, name, have)
}

// Excludes implements [registry.Excluder].
func (s *Source) Excludes(name string) bool {
	_, _, ok := s.split(name)
	return !ok
}

// split returns the namespace and the service in a name. ok is false if the
// source can have no such service.
func (s *Source) split(name string) (namespace, service string, ok bool) {
	namespace, service, _ = strings.Cut(name, "/")
	ok = namespaceForm.MatchString(namespace) && namespaceForm.MatchString(service) &&
		(len(s.o.Namespaces) == 0 || slices.Contains(s.o.Namespaces, namespace))
	return namespace, service, ok
}

func (s *Source) notFound(name string) error {
	return fmt.Errorf("registry %s: service %q: %w", s.o.Name, name, registry.ErrNotFound)
}

// copy returns a copy that may answer the caller, or nil.
func (s *Source) copy(ctx context.Context, seats ...*seat) *mirror {
	since := registry.WantedSince(ctx)
	for _, seat := range seats {
		if m := seat.mirror.Load(); m != nil && m.suits(since, 2*s.Can().Interval) {
			return m
		}
	}
	return nil
}

// answer returns the record of a name from a copy that is current.
func (s *Source) answer(ctx context.Context, m *mirror, name string, have *registry.Record) (*registry.Record, error) {
	registry.AgedSince(ctx, m.confirmedAt())
	registry.Spare(ctx)
	return s.record(m, name, have)
}

func (s *Source) record(m *mirror, name string, have *registry.Record) (*registry.Record, error) {
	st := m.state(name)
	switch {
	case st == nil:
		return nil, s.notFound(name)
	case have != nil && have.Revision == st.revision():
		return nil, registry.ErrNotModified
	}
	rec, err := st.record(name, s.o.Documents)
	if err != nil {
		return nil, &registry.UpstreamError{Registry: s.o.Name, Status: http.StatusOK, NameOnly: true, Err: fmt.Errorf("service %q: %w", name, err)}
	}
	return rec, nil
}

// ask asks the API for one service.
func (s *Source) ask(ctx context.Context, namespace, service string) (*mirror, error) {
	m := newMirror()
	blind := s.rights.blind(namespace)
	m.see(namespace, !blind)
	var requests sync.WaitGroup
	var errs [3]error
	get := func(r *resource, q url.Values, err *error) {
		objects, _, failed := s.page(ctx, r, namespace, q, false)
		for _, o := range objects {
			m.put(r, o, 0)
		}
		*err = failed
	}
	if !blind {
		requests.Go(func() {
			q := url.Values{"fieldSelector": {"metadata.name=" + service}}
			if s.o.Selector != "" {
				q.Set("labelSelector", s.o.Selector)
			}
			get(services(), q, &errs[1])
		})
	}
	if !blind && s.o.Selector != "" {
		requests.Go(func() {
			get(customSlices(), url.Values{"labelSelector": {joined(notManaged, "kubernetes.io/service-name="+service)}}, &errs[2])
		})
	}
	get(endpointSlices(), url.Values{"labelSelector": {joined(s.o.Selector, "kubernetes.io/service-name="+service)}}, &errs[0])
	requests.Wait()
	if statusOf(errs[1]) == http.StatusForbidden {
		m.see(namespace, false)
		errs[1] = nil
	}
	err := cmp.Or(errs[:]...)
	if up, ok := errors.AsType[*registry.UpstreamError](err); ok && up.Status == http.StatusForbidden {
		hidden := *up // the account may read other namespaces
		hidden.NameOnly = true
		err = &hidden
	}
	return m, err
}

// accept returns the form in which objects are wanted: as a whole, or only their
// metadata.
func accept(kind string, bare bool) string {
	if bare {
		return "application/json;as=" + kind + ";v=v1;g=meta.k8s.io"
	}
	return "application/json"
}

// page asks for one page of a list.
func (s *Source) page(ctx context.Context, r *resource, namespace string, q url.Values, bare bool) (objects []*object, head listHead, err error) {
	body, err := s.api.get(ctx, r.path(namespace), q, accept("PartialObjectMetadataList", bare))
	if err != nil {
		return nil, head, err
	}
	defer body.Close()
	head, err = newDecoder(body).page(func(raw json.RawMessage) {
		if o := s.parse(r, raw, bare); o != nil {
			objects = append(objects, o)
		}
	})
	if err != nil {
		return nil, head, s.api.failed(fmt.Errorf("the list of %s: %w", r.plural, err))
	}
	return objects, head, nil
}

// errStuck means that the API server accepts a request and does not answer. If
// its store has failed, that takes a minute.
var errStuck = errors.New("the API server does not answer")

// pageWithin is page with a time limit, for callers without one.
func (s *Source) pageWithin(ctx context.Context, most time.Duration, r *resource, namespace string, q url.Values, bare bool) ([]*object, listHead, error) {
	return s.pageUntil(ctx, min(most, 10*s.o.Window), r, namespace, q, bare)
}

// pageUntil gives the API server a certain time for a page. A credential plugin has
// a limit of its own.
func (s *Source) pageUntil(ctx context.Context, most time.Duration, r *resource, namespace string, q url.Values, bare bool) ([]*object, listHead, error) {
	access, client, err := s.api.login(ctx)
	if err != nil {
		return nil, listHead{}, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, most, errStuck)
	defer cancel()
	asked := client.Servers().First()
	objects, head, err := s.page(ctx, r, namespace, q, bare)
	if err != nil && errors.Is(context.Cause(ctx), errStuck) {
		client.Servers().Leave(asked)
		s.api.replace(client, access) // HTTP/2 would go on using the silent connection
		err = &registry.UpstreamError{Registry: s.o.Name, Timeout: true, Err: fmt.Errorf("%w for a list of %s; perhaps its store has failed", errStuck, r.plural)}
	}
	return objects, head, err
}

// parse reads an object. It returns nil for one of which not even the name can be
// read.
func (s *Source) parse(r *resource, raw []byte, bare bool) *object {
	o, err := r.parse(raw, bare)
	if err != nil {
		s.o.Logger.Warn("kubernetes: an object cannot be read", "registry", s.o.Name, "resource", r.plural, "error", err)
	}
	return o
}

// List implements [registry.Lister].
func (s *Source) List(ctx context.Context) ([]string, error) {
	m := s.copy(ctx, &s.names, &s.full)
	if f := s.names.coming.Load(); m == nil && f != nil && !registry.IsReadThrough(ctx) {
		f.wait(ctx)
		m = s.copy(ctx, &s.names)
	}
	if m == nil {
		var err error
		if m, err = s.gather(ctx, true); err != nil {
			return nil, err
		}
	}
	registry.AgedSince(ctx, m.confirmedAt())
	return slices.Clone(m.list()), nil
}
