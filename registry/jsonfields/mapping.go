package jsonfields

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/model/unmatched"
	"github.com/edgecache/edgecache/registry"
)

// A Mapping converts JSON into instances.
type Mapping struct {
	words map[string]string

	patterns    unmatched.Patterns[any] // are held against decoded instances
	hadInstance atomic.Bool

	id, address, port, protocol, tls, url, health, weight Pointer
	version, region, zone, node, tags, metadata           Pointer
}

// New returns the mapping for fields that [Fields.Validate] has accepted. health
// has the registry's words for a health with those of edgecache. The word *
// stands for all others.
func New(f Fields, health map[string]string) *Mapping {
	return &Mapping{
		words: health, patterns: f.patterns(health),
		id: MustPointer(f.ID), address: MustPointer(f.Address), port: MustPointer(f.Port), protocol: MustPointer(f.Protocol),
		tls: MustPointer(f.TLS), url: MustPointer(f.URL), health: MustPointer(f.Health), weight: MustPointer(f.Weight),
		version: MustPointer(f.Version), region: MustPointer(f.Region), zone: MustPointer(f.Zone), node: MustPointer(f.Node),
		tags: MustPointer(f.Tags), metadata: MustPointer(f.Metadata),
	}
}

// A fieldError is an error in a field of an instance.
type fieldError struct {
	field string
	at    Pointer
	err   error
}

func (e *fieldError) Error() string { return e.field + ": " + e.err.Error() }

func (e *fieldError) Unwrap() error { return e.err }

// DataError returns the data error for an instance that [Mapping.Instance] cannot read. where
// is the place of the instance.
func DataError(where string, err error) registry.DataError {
	if field, ok := errors.AsType[*fieldError](err); ok {
		where, err = where+"."+field.field, field.err
		if field.at != nil {
			where += fmt.Sprintf(" (%s)", field.at)
		}
	}
	return registry.DataError{Where: where, Err: err}
}

// A reader reads the fields of one instance, and keeps the first error.
type reader struct {
	v   any
	err error
}

// read converts a field and stores it in dst, unless the mapping has no pointer
// to the field.
func read[T any](r *reader, field string, p Pointer, dst *T, convert func(any) (T, error)) {
	if len(p) == 0 || r.err != nil {
		return
	}
	v, _ := p.Value(r.v)
	got, err := convert(v)
	if err != nil {
		r.err = &fieldError{field, p, err}
		return
	}
	*dst = got
}

// Instance converts one instance. Its errors begin with the name of the field.
func (m *Mapping) Instance(raw json.RawMessage) (registry.Instance, error) {
	dec := json.NewDecoder(bytes.NewReader(raw))
	dec.UseNumber()
	r := reader{}
	in := registry.Instance{Weight: registry.DefaultWeight}
	if err := dec.Decode(&r.v); err != nil {
		return in, err
	}
	switch r.v.(type) {
	case map[string]any, []any:
	default:
		return in, mismatch("an object", r.v)
	}
	m.patterns.Try(r.v)
	m.hadInstance.Store(true)
	e := registry.Endpoint{}
	read(&r, "id", m.id, &in.ID, text)
	read(&r, "address", m.address, &e.Address, text)
	read(&r, "port", m.port, &e.Port, port)
	read(&r, "protocol", m.protocol, &e.Protocol, text)
	read(&r, "tls", m.tls, &e.TLS, boolean)
	read(&r, "url", m.url, &e.URL, text)
	read(&r, "health", m.health, &in.Health, func(v any) (registry.Health, error) { return health(v, m.words) })
	read(&r, "weight", m.weight, &in.Weight, weight)
	read(&r, "version", m.version, &in.Version, text)
	read(&r, "region", m.region, &in.Region, text)
	read(&r, "zone", m.zone, &in.Zone, text)
	read(&r, "node", m.node, &in.Node, text)
	read(&r, "tags", m.tags, &in.Tags, tags)
	read(&r, "metadata", m.metadata, &in.Metadata, func(v any) (registry.Metadata, error) {
		text, _ := m.metadata.Raw(raw) // if it is missing, v is nil
		return metadata(v, text)
	})
	if r.err != nil {
		return in, r.err
	}
	if err := settle(&e, len(m.port) > 0); err != nil {
		return in, err
	}
	in.Endpoints = []registry.Endpoint{e}
	if in.ID == "" {
		in.ID = defaultID(e)
	}
	return in, nil
}

// settle sets fields of the endpoint that are missing and can be taken from its
// URL or from an address of the form host:port.
func settle(e *registry.Endpoint, portSaid bool) error {
	if e.URL != "" {
		if err := fromURL(e); err != nil {
			return err
		}
	}
	if host, digits, err := net.SplitHostPort(e.Address); err == nil && !portSaid && e.Protocol != "unix" {
		p, err := port(digits)
		if err != nil {
			return &fieldError{"address", nil, err}
		}
		e.Address, e.Port = host, p
	}
	if inner, ok := strings.CutPrefix(e.Address, "["); ok {
		e.Address, _ = strings.CutSuffix(inner, "]")
	}
	return nil
}

// fromURL sets the missing fields of the endpoint from its URL.
func fromURL(e *registry.Endpoint) error {
	u, err := url.Parse(e.URL)
	if err != nil || u.Scheme == "" {
		return &fieldError{"url", nil, fmt.Errorf("%q: an absolute URL expected", Short(e.URL))}
	}
	if e.Address != "" {
		return nil
	}
	e.Address = u.Hostname()
	if e.Protocol == "" {
		e.Protocol = u.Scheme
	}
	e.TLS = e.TLS || u.Scheme == "https"
	switch {
	case e.Port != 0:
	case u.Port() != "":
		if e.Port, err = port(u.Port()); err != nil {
			return &fieldError{"url", nil, err}
		}
	case u.Scheme == "http":
		e.Port = 80
	case u.Scheme == "https":
		e.Port = 443
	}
	return nil
}

func defaultID(e registry.Endpoint) string {
	switch {
	case e.URL != "":
		return e.URL
	case e.Port == 0:
		return e.Address
	}
	return net.JoinHostPort(e.Address, strconv.Itoa(int(e.Port)))
}
