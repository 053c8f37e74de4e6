package consul

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/omitted"
	"github.com/edgecache/edgecache/registry"
)

// The reasons why an empty answer is not believed.
var (
	errFiltered = fault.Mark(fault.Credential, errors.New("the answer was emptied by Consul's ACLs: use a token with service:read and node:read"))
	errHidden   = fault.Mark(fault.Credential, errors.New("the service is listed, but its instances are hidden: use a token with node:read"))
	errNames    = fmt.Errorf("services %w: Consul's ACLs shortened the list", registry.ErrWithheld)
	errStale    = errors.New("a cache in between has only a stale answer without instances")
	errNothing  = fault.Mark(fault.Credential, errors.New("no service is listed, not even Consul's own: use a token with service:read and node:read"))
)

// settle makes a record of the answer to r, or returns nil if there is no such
// service.
func (s *Source) settle(ctx context.Context, r read, a *answer) (*registry.Record, error) {
	rec, err := s.record(ctx, r, a)
	if !errors.Is(err, errHidden) || registry.IsReadThrough(ctx) {
		return rec, err
	}
	// The service may have been registered between the answer and the list, or
	// the list may come from a server that lags. The leader knows.
	ctx = registry.ReadThrough(ctx)
	r.known, r.block = a.rev, false
	if a, err = s.ask(ctx, r); err != nil {
		return nil, err
	}
	return s.record(ctx, r, a)
}

func (s *Source) record(ctx context.Context, r read, a *answer) (*registry.Record, error) {
	rec, err := s.parse(a, r.name)
	if err != nil || len(rec.Instances) > 0 {
		return rec, err
	}
	if a.filtered {
		return nil, s.unreadableName(r.name, errFiltered)
	}
	if a.evidence.Stale {
		return nil, s.upstream(errStale)
	}
	listed, err := s.listed(ctx, r, a)
	if (errors.Is(err, errNothing) || errors.Is(err, errFiltered)) && s.extinct(ctx, r, a) {
		return nil, nil
	}
	if err != nil || !listed {
		return nil, err
	}
	if len(s.options.Tags) > 0 {
		if has, err := s.hasInstances(ctx, r); err != nil || has {
			return rec, err
		}
	}
	return nil, s.unreadableName(r.name, errHidden)
}

// extinct reports whether a known service was deregistered, for a token that sees no list
// of services. All names that do not exist share the index of the last deregistration of a
// service, whereas a hidden service keeps its own.
func (s *Source) extinct(ctx context.Context, r read, a *answer) bool {
	if r.known.Order == 0 || a.rev.Order <= r.known.Order {
		return false
	}
	probe := s.healthRead(probeName, registry.Revision{})
	probe.watch = r.watch
	b, err := s.ask(ctx, probe)
	return err == nil && b.rev.Order == a.rev.Order
}

// hasInstances reports whether a service has any instances, whatever their
// tags.
func (s *Source) hasInstances(ctx context.Context, r read) (bool, error) {
	a, err := s.ask(ctx, read{path: "/v1/catalog/service/" + url.PathEscape(r.name), name: r.name, watch: r.watch})
	if err != nil {
		return false, err
	}
	rows, err := parseRows(a.body)
	if err != nil {
		return false, s.unreadable(fmt.Errorf("catalog of service %q: %w", r.name, err))
	}
	return rows > 0, nil
}

const catalogPath = "/v1/catalog/services"

// A listing has the names of all services. Nobody changes it once it is made.
type listing struct {
	rev    registry.Revision
	names  []string
	tags   map[string][]string // of all instances, by name
	began  time.Time           // when the request was sent
	came   time.Time           // when the answer came
	leader bool                // the leader has answered
	hides  bool                // ACLs hide names from the token
	odd    omitted.Set         // the services whose names are unusable
}

// LeftOut returns how many services of the last list have an unusable name, and the first reason.
func (s *Source) LeftOut() (services int, first error) {
	l := cmp.Or(s.listing.Load(), &listing{})
	return l.odd.Len(), l.odd.First()
}

// Restricted implements [registry.RestrictedLister]. Consul says so from version
// 1.11 on, and only to requests with a token.
func (s *Source) Restricted() error {
	if l := s.listing.Load(); l != nil && l.hides {
		return errNames
	}
	return nil
}

// listed reports whether the list of services has the name, as of the answer a
// or later. If many names disappear together, they share one list.
func (s *Source) listed(ctx context.Context, r read, a *answer) (bool, error) {
	came := time.Now()
	proves := func(l *listing) bool {
		switch {
		case l == nil || l.rev.Epoch != a.rev.Epoch:
			return false
		case registry.IsReadThrough(ctx):
			return l.leader && l.began.After(came)
		}
		return l.rev.Order >= a.rev.Order || l.began.After(came)
	}
	l := s.listing.Load()
	if !proves(l) {
		if err := s.turn.acquire(ctx); err != nil {
			return false, s.busy(err)
		}
		defer s.turn.release()
		if l = s.listing.Load(); !proves(l) {
			began := time.Now()
			b, err := s.ask(ctx, read{path: catalogPath, watch: r.watch})
			if err != nil {
				return false, err
			}
			if l, err = s.list(ctx, b, began); err != nil {
				return false, err
			}
		}
	}
	return slices.ContainsFunc(l.names, func(n string) bool { return strings.EqualFold(n, r.name) }), nil
}

// list returns the names in a list, sorted, without those that nobody can ask
// for. Consul always lists its own service. So if the list is empty, the token
// may not see the names, unless the options narrow the list.
func (s *Source) list(ctx context.Context, a *answer, began time.Time) (*listing, error) {
	names, tags, err := parseNames(a.body)
	if err != nil {
		return nil, s.unreadable(fmt.Errorf("list of services: %w", err))
	}
	o := &s.options
	switch {
	case len(names) > 0:
	case a.filtered:
		return nil, s.unreadable(errFiltered)
	case len(o.NodeMeta) == 0 && o.Namespace == "" && o.Partition == "":
		return nil, s.unreadable(errNothing)
	}
	slices.Sort(names)
	var odd omitted.Set
	names = slices.DeleteFunc(names, func(name string) bool {
		err := registry.CheckName(name)
		if err != nil {
			odd.Add(name, fmt.Errorf("service %.100q: %w", name, err))
		}
		return err != nil
	})
	l := &listing{a.rev, names, tags, began, time.Now(), registry.IsReadThrough(ctx), a.filtered, odd}
	s.listing.Store(l)
	s.mu.Lock()
	defer s.mu.Unlock()
	if old := s.tagged; old == nil || cmp.Or(cmp.Compare(l.rev.Epoch, old.rev.Epoch), cmp.Compare(l.rev.Order, old.rev.Order)) >= 0 || began.After(old.came) {
		s.tagged = l
	}
	return l, nil
}

// ListedTags returns the tags of each service as the newest list has them, which
// nobody may change. With Options.Tags it returns nil, because that list also has
// the tags of instances that are left out.
func (s *Source) ListedTags() map[string][]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.tagged == nil || len(s.options.Tags) > 0 {
		return nil
	}
	return s.tagged.tags
}

// ListedRevision returns a hash of Consul's index of the newest list, or 0 if there is
// none. That index moves with every registration, even if names and tags stay.
func (s *Source) ListedRevision() uint32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.tagged == nil {
		return 0
	}
	return crc32.ChecksumIEEE(binary.BigEndian.AppendUint64(nil, s.tagged.rev.Order))
}
