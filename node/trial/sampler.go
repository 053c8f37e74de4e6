package trial

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/sampling"
	"github.com/edgecache/edgecache/internal/base/seeded"
	"github.com/edgecache/edgecache/registry"
)

// listenFor is how long a trial waits for requests with attributes that only a new version reads.
const listenFor = 2 * time.Second

// A sampler keeps recent requests in memory. Of their headers and parameters, it keeps only
// those that a filter reads.
type sampler struct {
	table  sampling.Table[sample]
	hasher seeded.Hasher
	wanted atomic.Pointer[attributes] // nil: the node has neither adapters nor filters, and takes no samples

	mu        sync.Mutex  // protects the fields below, and changes of wanted
	running   *attributes // that the running filters read
	listeners []*attributes
}

// A sample is a copy of a request.
type sample struct {
	question
	kept    *attributes
	headers []string // the names of all its headers, since a new version may read more of them
}

// note offers a request that has found a record. It allocates only if the request is kept.
func (s *sampler) note(q *registry.Query, rec *registry.Record) {
	wanted := s.wanted.Load()
	if wanted == nil || q.Attrs == nil {
		return
	}
	kind := s.kindOf(q, rec, wanted)
	s.table.Offer(kind, s.mix(kind, q.Name), func() *sample {
		asked := question{Form: formRequest, Registry: strings.Clone(q.Registry), Name: strings.Clone(q.Name), Kind: registry.Kind(strings.Clone(string(q.Kind)))}
		if rec.Kind == registry.KindResponse {
			asked.Kind = rec.Kind
		}
		asked.Selectors = selectorsOf(&q.Select)
		asked.Client = clientOf(q.Attrs, wanted.and(attributes{Zone: true, Address: true, Token: true}))
		kept := &sample{question: asked, kept: wanted}
		if listed, ok := q.Attrs.(registry.ListedAttrs); ok {
			kept.headers = listed.HeaderNames()
		}
		return kept
	})
}

// kindOf returns a hash of all that decides an answer, apart from the name.
func (s *sampler) kindOf(q *registry.Query, rec *registry.Record, wanted *attributes) uint64 {
	hash := s.mix(uint64(len(q.Registry))<<8|uint64(q.Select.Health), rec.Key.Registry)
	hash = s.mix(s.mix(s.mix(hash, q.Select.Version), q.Select.Zone), q.Select.Port)
	for _, tag := range q.Select.Tags {
		hash = s.mix(hash, tag)
	}
	for _, tag := range q.Select.LaterTags {
		hash = s.mix(hash+1, tag)
	}
	if q.Select.Expr != nil {
		hash = s.mix(hash, q.Select.Expr.Text())
	}
	for _, name := range wanted.Headers {
		value, _ := q.Attrs.Header(name)
		hash = s.mix(hash, value)
	}
	for _, name := range wanted.Query {
		value, _ := q.Attrs.Query(name)
		hash = s.mix(hash, value)
	}
	if wanted.Zone {
		hash = s.mix(hash, q.Attrs.ClientZone())
	}
	if wanted.Token {
		hash = s.mix(hash, q.Attrs.ClientToken())
	}
	if wanted.Address {
		address := q.Attrs.ClientIP().As16()
		hash += s.hasher.Bytes(address[:])
	}
	return hash
}

func (s *sampler) mix(hash uint64, text string) uint64 {
	hash = (hash + 1) * 0x9e3779b97f4a7c15
	if text == "" {
		return hash
	}
	return hash ^ s.hasher.String(text)
}

// follow takes what the running filters read; nil: no plugin runs.
func (s *sampler) follow(running *attributes) {
	s.change(func() { s.running = running })
}

// change reports whether the samples now keep other attributes.
func (s *sampler) change(apply func()) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	apply()
	var all *attributes
	for _, a := range append([]*attributes{s.running}, s.listeners...) {
		if a != nil {
			all = new(a.and(*cmp.Or(all, a)))
		}
	}
	if reflect.DeepEqual(all, s.wanted.Load()) {
		return false
	}
	s.wanted.Store(all)
	s.table.Reopen()
	return true
}

// listen makes the samples keep further attributes until stop is called. isNew says that the present
// samples may lack their values or their variety.
func (s *sampler) listen(to attributes) (stop func(), isNew bool) {
	isNew = s.change(func() { s.listeners = append(s.listeners, &to) })
	return func() {
		s.change(func() { s.listeners = slices.DeleteFunc(s.listeners, func(a *attributes) bool { return a == &to }) })
	}, isNew
}

// await is listen for a caller that needs the samples now. If the node has clients, it waits for new ones.
func (s *sampler) await(ctx context.Context, to attributes) (stop func()) {
	stop, isNew := s.listen(to)
	if isNew && len(s.table.Recent()) > 0 {
		_ = retry.Sleep(ctx, listenFor) // the caller notices the end of ctx
	}
	return stop
}

// requests returns the samples that know the wanted attributes, reduced to those.
func (s *sampler) requests(wanted attributes) (list []question) {
	for _, kept := range s.table.Recent() {
		if kept.knows(wanted) {
			q := kept.question
			q.Client = clientOf(kept.Client, wanted)
			list = append(list, q)
		}
	}
	slices.SortFunc(list, func(a, b question) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.shape(), b.shape())) })
	return list
}

func (s *sample) knows(wanted attributes) bool {
	for _, name := range wanted.Headers {
		if !slices.Contains(s.kept.Headers, name) && slices.Contains(s.headers, name) {
			return false
		}
	}
	return !slices.ContainsFunc(wanted.Query, func(name string) bool { return !slices.Contains(s.kept.Query, name) })
}
