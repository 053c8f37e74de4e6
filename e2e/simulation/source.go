package simulation

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A Kind is a type of source, with the way in which nodes follow it.
type Kind struct {
	name   string
	can    registry.Capabilities
	spares bool // the nodes keep a spare copy of each listed name
}

func (k Kind) String() string { return k.name }

// Kinds are the kinds that the seeds take in turn.
var Kinds = []Kind{
	{name: "polled"},
	{name: "polled, believed at once", can: registry.Capabilities{PushEmpty: true}},
	{name: "polled, with spare copies", can: registry.Capabilities{List: true, Ordered: true}, spares: true},
	{name: "watched by name", can: registry.Capabilities{Watch: true, Ordered: true}},
	{name: "watched by name, with spare copies", can: registry.Capabilities{Watch: true, List: true, WatchList: true, Ordered: true}, spares: true},
	{name: "watched as a whole", can: registry.Capabilities{Watch: true, WatchAll: true}},
	mirrored,
}

var mirrored = Kind{name: "mirrored", can: registry.Capabilities{Exact: true}}

const sourceName = "r"

// names are also valid for the responses of a mirror, which end with a hash sign.
var names = []string{"a#", "b#", "c#"}

// A source is the registry or the origin that all members ask. Each change of a name gives it a
// new version, which is a number.
type source struct {
	Kind
	*registrytest.Fake
	ttl        time.Duration // of an origin's responses; 0: 10 s
	shortLived string        // the responses whose names begin with this are too old to be served after a minute; "": none
	padding    string        // makes each record larger
	fetches    atomic.Int64  // of an origin
}

func newSource(k Kind, padding int) *source {
	s := &source{Kind: k, Fake: registrytest.NewFake(sourceName), padding: strings.Repeat("x", padding)}
	s.Caps, s.Early = k.can, true
	s.Caps.Interval = 2 * s.Alive
	return s
}

func (s *source) put(name string, version int) {
	s.Put(name, registry.Instance{ID: strconv.Itoa(version) + " " + s.padding, Health: registry.HealthPassing, Weight: registry.DefaultWeight,
		Endpoints: []registry.Endpoint{{Address: "192.0.2.1", Port: 80}}})
}

// versionOf returns the version that a record has, or absent. rec may be nil.
func versionOf(rec *registry.Record) int {
	if rec == nil {
		return absent
	}
	content := string(rec.Document[:min(len(rec.Document), 16)])
	if len(rec.Instances) > 0 {
		content = rec.Instances[0].ID
	}
	number, _, _ := strings.Cut(content, " ")
	version, _ := strconv.Atoi(number) // a response with status 404 has no body
	return version
}

// configured returns the source as a member's configuration has it.
func (s *source) configured() cache.Registry {
	r := cache.Registry{Name: sourceName, Type: "fake", Kind: registry.KindService, Source: s.Fake, Watch: s.can.Watch, KeepSource: true}
	if s.spares {
		r.WarmUpTo = len(names)
	}
	if s.can.Exact {
		r.Kind, r.Source = registry.KindResponse, origin{s}
	}
	return r
}

func (s *source) query(name string, maxAge time.Duration) *registry.Query {
	return &registry.Query{Registry: sourceName, Kind: s.configured().Kind, Name: name, MaxAge: maxAge, Timeout: 5 * time.Second}
}

// An origin gives the records of a registry as HTTP responses.
type origin struct{ of *source }

func (o origin) Can() registry.Capabilities { return o.of.Can() }

func (o origin) Lookup(ctx context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	o.of.fetches.Add(1)
	status, body := http.StatusNotFound, ""
	rec, err := o.of.Lookup(ctx, name, nil)
	switch {
	case err == nil:
		status, body = http.StatusOK, rec.Instances[0].ID
	case !errors.Is(err, registry.ErrNotFound):
		return nil, err
	}
	rec = new(mirror.Options).NewRecord(name, status, http.Header{}, []byte(body), 0)
	rec.Wishes = registry.Freshness{TTL: cmp.Or(o.of.ttl, 10*time.Second), StaleIfError: registry.Unsaid}
	if o.of.shortLived != "" && strings.HasPrefix(name, o.of.shortLived) {
		rec.Wishes = registry.Freshness{TTL: time.Second, StaleIfError: time.Minute}
	}
	return rec, nil
}
