package upstream

import (
	"context"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A copy is for all who have its cache key. So the filters choose the instance for a fetch by that key
// alone, and a client for whom they would choose otherwise neither makes nor gets a fresh copy.

// A sender implements [registry.Attrs].
type sender struct {
	mirror.Sender
	zone    string
	keyedBy *mirror.Options // only the headers that are in their cache key count; nil: all do
}

func (s *sender) Header(name string) (string, bool) {
	return s.Fields.Joined(func(f mirror.Field) bool { return strings.EqualFold(f.Name, name) && s.shows(f) })
}

func (s *sender) shows(f mirror.Field) bool {
	if s.keyedBy == nil {
		return true
	}
	role := s.keyedBy.RoleOf(f)
	return role == mirror.RoleVary || role == mirror.RoleHashed
}

func (s *sender) Query(name string) (string, bool) {
	_, query, _ := strings.Cut(s.Target, "?")
	values, _ := url.ParseQuery(query) // it returns those that it can read
	return values.Get(name), values.Has(name)
}

func (s *sender) ClientIP() netip.Addr { return s.Address }
func (s *sender) ClientZone() string   { return s.zone }
func (s *sender) ClientToken() string  { return s.Token }

// ofKey returns the sender that stands for all clients with the cache key of s.
func (s *sender) ofKey(o *mirror.Options) sender {
	return sender{Sender: mirror.Sender{Target: s.Target, Fields: s.Fields}, zone: s.zone, keyedBy: o}
}

type senderKey struct{}

// withSender returns a context that tells the filters of a service for whom a request is. Its
// header must not have the node's secrets yet. shared says that it is a fetch.
func (s *Source) withSender(ctx context.Context, r *mirror.Passed, shared bool) context.Context {
	service := s.reads.service
	if service == nil {
		return ctx
	}
	from := sender{Sender: mirror.Sender{Target: r.Target, Fields: slices.Clone(r.Fields), Token: r.Token}, zone: service.directory.Zone}
	from.Address, _ = netip.ParseAddr(r.Client) // the node itself has none
	if shared {
		from = from.ofKey(&s.options)
	}
	return context.WithValue(ctx, senderKey{}, &from)
}

func (s *service) senderIn(ctx context.Context) *sender {
	if from, ok := ctx.Value(senderKey{}).(*sender); ok {
		return from
	}
	return &sender{zone: s.directory.Zone}
}

// A comparison has the memory for one call of [Source.Steers].
type comparison struct {
	client, key     sender
	ofClient, ofKey filtering
}

var comparisons = sync.Pool{New: func() any { return new(comparison) }}

// Steers reports whether filters send a client's read to other instances than the fetch of its
// copy. The error is that of a filter which refuses the client. It does not allocate.
func (s *Source) Steers(ctx context.Context, naming *mirror.Options, client mirror.Sender) (bool, error) {
	service := s.reads.service
	if service == nil || !slices.ContainsFunc(service.directory.Filters(), service.isCoveredBy) {
		return false, nil
	}
	known := service.last.Load()
	if known == nil {
		known = service.held(ctx)
	}
	if known.record == nil {
		return false, nil
	}
	c := comparisons.Get().(*comparison)
	defer c.release()
	c.client = sender{Sender: client, zone: service.directory.Zone}
	c.key = c.client.ofKey(naming)
	c.ofClient.instances, c.ofKey.instances = known, known
	if err := service.filter(&c.ofClient, &c.client); err != nil {
		return false, err
	}
	if service.filter(&c.ofKey, &c.key) != nil {
		return true, nil //nolint:nilerr // only clients like this one may use the service
	}
	slices.Sort(c.ofClient.Selection.Picks)
	slices.Sort(c.ofKey.Selection.Picks)
	return !slices.Equal(c.ofClient.Selection.Picks, c.ofKey.Selection.Picks), nil
}

func (s *service) isCoveredBy(f registry.NamedFilter) bool {
	return registry.MatchAny(f.Services, s.Name) && (s.Registry == "" || registry.MatchAny(f.Registries, s.Registry))
}

func (c *comparison) release() {
	c.client, c.key = sender{}, sender{} // they alias the buffer of a connection
	comparisons.Put(c)
}
