package upstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/deploydetect"
	"github.com/edgecache/edgecache/registry"
)

// recheckAge is the age up to which a list of instances is believed when none of them will do,
// and also how long a request then waits for a newer list.
const recheckAge = time.Second

// errOfRequest marks the errors that say nothing of the origin's health.
var errOfRequest = errors.New("other requests may succeed")

// loopHeader has a mark of each service that a request was sent to (RFC 8586). A registry may list the
// mirror itself, or other members, and the request would go round until the node runs out of sockets.
const loopHeader = "Cdn-Loop"

// A service keeps the origin's list of servers equal to the instances of a [mirror.Service]. It stores
// nothing itself: the cache watches the name, and has its copy when the registry or the node has died.
type service struct {
	*mirror.Service
	directory *mirror.Directory
	mark      string // in [loopHeader]; no other has it
	timeout   time.Duration
	log       *slog.Logger
	list      *outbound.Servers
	open      func(base *url.URL) http.RoundTripper
	tracker   atomic.Pointer[deploydetect.Tracker] // nil: nobody follows its deploys

	replacing sync.Mutex                // makes list and last change together
	last      atomic.Pointer[instances] // nil: there was no lookup
}

// instances are the result of one lookup.
type instances struct {
	record  *registry.Record   // nil: the lookup has failed
	servers []*outbound.Server // for each instance of record; nil: it can get no request
	listed  []deploydetect.Instance
	problem error // why none can; nil: one can
}

// held returns the instances for a request. It waits for the registry only if the cache has no
// copy or knows of a change, so that a silent registry delays nobody.
func (s *service) held(ctx context.Context) *instances {
	a, err := s.ask(ctx, registry.Query{MaxAge: -1, Timeout: s.timeout, OnlyCached: true})
	if err != nil || a.Details&registry.DetailInvalidated != 0 {
		return s.lookUp(ctx)
	}
	return s.note(a.Record)
}

// lookUp returns the instances as any client of the node would get them.
func (s *service) lookUp(ctx context.Context) *instances {
	a, err := s.ask(ctx, registry.Query{MaxAge: -1, Timeout: s.timeout})
	switch {
	case err == nil:
		return s.note(a.Record)
	case ctx.Err() != nil: // that says nothing of the service
		return &instances{problem: s.explain(err)}
	}
	return s.replace(&instances{problem: s.explain(err)}, nil)
}

// recheck returns newer instances if the registry has any. One that is polled may have replaced
// them all since the last poll.
func (s *service) recheck(ctx context.Context, known *instances) *instances {
	if _, err := s.ask(ctx, registry.Query{MaxAge: recheckAge, Timeout: recheckAge}); err != nil {
		return known
	}
	if a, err := s.ask(ctx, registry.Query{MaxAge: -1, OnlyCached: true}); err == nil { // what any client would get now
		return s.note(a.Record)
	}
	return known
}

func (s *service) ask(ctx context.Context, q registry.Query) (registry.Answer, error) {
	q.Registry, q.Name, q.Kind = s.Registry, s.Name, registry.KindService
	return s.directory.Lookup(withoutValues{ctx}, &q)
}

// withoutValues hides what the cache has put into the context of a mirror's fetch, such as its
// rate limiter. A lookup in another registry would take that for its own.
type withoutValues struct{ context.Context }

func (withoutValues) Value(any) any { return nil }

// explain returns an error that clients may read, with a cause that only operators get.
func (s *service) explain(err error) error {
	if !errors.Is(err, registry.ErrNotFound) {
		return fmt.Errorf("%w: %w", s.notSent("has no known instances, because its registry does not answer"), err)
	}
	if s.Registry != "" {
		return s.notSent("is not in the registry " + s.Registry)
	}
	return s.notSent("is in no registry")
}

func (s *service) notSent(predicate string) error {
	return mirror.NotSentError("the service " + s.Name + " " + predicate)
}

// refuseLoop returns an error for a request that this service has sent before.
func (s *service) refuseLoop(h mirror.Fields) error {
	if !slices.ContainsFunc(h.Values(loopHeader), func(marks string) bool { return strings.Contains(marks, s.mark) }) {
		return nil
	}
	return fmt.Errorf("%w: %w", s.notSent("has an instance that leads back to this mirror; register only the application's servers"), errOfRequest)
}

// note returns the instances of a record, and makes them the origin's servers.
func (s *service) note(rec *registry.Record) *instances {
	if last := s.last.Load(); last != nil && last.record == rec {
		return last
	}
	selected := s.selectedIn(rec, registry.HealthWarning)
	bases := map[int32]*url.URL{}
	for _, at := range selected {
		if base := s.baseOf(&rec.Instances[at]); base != nil {
			bases[at] = base
		}
	}
	next := &instances{record: rec, servers: make([]*outbound.Server, len(rec.Instances)), listed: s.listedIn(rec)}
	if len(bases) == 0 {
		next.problem = s.notSent(s.lack(rec, len(selected)))
	}
	return s.replace(next, bases)
}

// selectedIn returns the positions of the instances that the address selects, down to this health.
func (s *service) selectedIn(rec *registry.Record, worst registry.Health) []int32 {
	var selection registry.Selection
	selected := s.Select
	selected.Health = worst
	selected.Apply(rec, &selection)
	selection.Expand(rec)
	return selection.Picks
}

// lack says why no instance of a record can get requests, although so many are selected.
func (s *service) lack(rec *registry.Record, selected int) string {
	isHealthy := func(in registry.Instance) bool { return in.Health.Within(registry.HealthWarning) }
	switch {
	case len(rec.Instances) == 0:
		return "has no instances"
	case !slices.ContainsFunc(rec.Instances, isHealthy):
		return "has no healthy instance"
	case selected == 0:
		return "has no healthy instance with the tag, version, zone or named port that the mirror's address demands"
	}
	return "has no healthy instance with a weight above 0 and a TCP port"
}

// replace completes next with a server for each of bases, which are by the position of their instance.
func (s *service) replace(next *instances, bases map[int32]*url.URL) *instances {
	positions := slices.Sorted(maps.Keys(bases))
	var urls []*url.URL
	for _, at := range positions {
		urls = append(urls, bases[at])
	}
	s.replacing.Lock()
	defer s.replacing.Unlock()
	for i, server := range s.list.Set(urls, s.open) {
		next.servers[positions[i]] = server
	}
	if last := s.last.Swap(next); next.problem != nil && (last == nil || last.problem == nil) {
		s.log.Warn("the mirror can serve only from its cache", "err", outbound.Redact(next.problem.Error()))
	}
	s.observeLocked()
	return next
}

// baseOf returns the base URL of a selected instance, or nil if it takes no requests.
func (s *service) baseOf(in *registry.Instance) *url.URL {
	e := in.Main()
	if s.Select.Port != "" {
		e = in.Endpoints[in.Endpoint(s.Select.Port)]
	}
	e = addresses.FromURL(e)
	if in.Weight == 0 || e.Address == "" || slices.Contains([]string{"unix", "udp", "sctp"}, e.Protocol) {
		return nil
	}
	base, _ := url.Parse(s.Base) // it is valid
	if e.TLS || e.Protocol == "https" || strings.HasPrefix(e.URL, "https://") {
		base.Scheme = "https"
	}
	port := strconv.Itoa(int(e.Port))
	if e.Port == 0 {
		port = map[string]string{"http": "80", "https": "443"}[base.Scheme]
	}
	base.Host = net.JoinHostPort(e.Address, port)
	return base
}

// choice returns the [outbound.Choice] for one request.
func (s *service) choice(ctx context.Context, from *sender) outbound.Choice {
	var rechecked *instances
	return func(usable func(*outbound.Server) bool) ([]outbound.Candidate, error) {
		if rechecked != nil {
			return s.candidates(rechecked, from, usable)
		}
		known := s.held(ctx)
		found, err := s.candidates(known, from, usable)
		if len(found) > 0 || known.record == nil {
			return found, err
		}
		rechecked = s.recheck(ctx, known)
		return s.candidates(rechecked, from, usable)
	}
}

func (s *service) candidates(among *instances, from *sender, usable func(*outbound.Server) bool) (found []outbound.Candidate, _ error) {
	if among.problem != nil {
		return nil, among.problem
	}
	f := filtering{instances: among, usable: usable}
	if err := s.filter(&f, from); err != nil {
		return nil, fmt.Errorf("%w: %w: %w", s.notSent("has a filter that refuses this request"), errOfRequest, err)
	}
	for _, at := range f.Selection.Picks {
		found = append(found, outbound.Candidate{Server: among.servers[at], Weight: float64(f.Record.Instances[at].Weight)})
	}
	if found == nil {
		return nil, fmt.Errorf("%w: %w", s.notSent("has no instance that its filters allow for this request"), errOfRequest)
	}
	return found, nil
}

// A filtering is the choice among instances for one sender. Filters see only the instances
// that the request can use, so a filter for zones turns to another zone when its own have failed.
type filtering struct {
	*instances
	usable func(*outbound.Server) bool // nil: all are
	query  registry.Select
	registry.Result
}

// Match implements [registry.Expr].
func (f *filtering) Match(_ *registry.Record, at int) bool {
	return f.servers[at] != nil && (f.usable == nil || f.usable(f.servers[at]))
}

// Text implements [registry.Expr].
func (*filtering) Text() string { return "" }

// filter puts the instances for a sender into f.Selection.Picks, and their weights into f.Record. Those that warn count only if none passes.
func (s *service) filter(f *filtering, from *sender) error {
	f.query = s.Select
	f.query.Expr = f
	if f.query.Apply(f.record, &f.Selection); f.Selection.Len(f.record) == 0 {
		f.query.Health = registry.HealthWarning
	}
	if err := registry.Judge(s.directory.Filters(), from, f.record, &f.query, &f.Result); err != nil {
		return err
	}
	f.Selection.DropStandbys(f.Record)
	addresses.DropRepeats(f.Record, &f.Selection)
	f.Selection.Expand(f.Record)
	f.Selection.Picks = slices.DeleteFunc(f.Selection.Picks, func(at int32) bool { return f.Record.Instances[at].Weight == 0 })
	return nil
}

// Follow looks up the origin's service, if it is one. Regular calls renew a stale copy, and keep the
// name in use while all requests are hits, so that its copy is recent when the registry fails.
func (s *Source) Follow(ctx context.Context) {
	if service := s.reads.service; service != nil {
		service.lookUp(ctx)
		service.replacing.Lock()
		defer service.replacing.Unlock()
		service.observeLocked()
	}
}

// NoInstance returns why the last lookup of the origin's service has left it without a server, or nil.
func (s *Source) NoInstance() error {
	if s.reads.service == nil {
		return nil
	}
	return cmp.Or(s.reads.service.last.Load(), &instances{}).problem
}
