package filter

import (
	"cmp"
	"context"
	"encoding/binary"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

const (
	mostSamples = 128
	listenFor   = 2 * time.Second // for requests with attributes that only a new version reads
	sampleLife  = time.Hour       // a sample no longer counts once another one is so much newer
)

// samples are requests that a filter has seen, on which a new version is tried.
// Half of the places are chosen by the attributes alone, so that a frequent value does not
// crowd out a rare one, and half also by the service. A request allocates only if it finds
// a place open, which a place is once between two calls of reopen.
type samples [mostSamples]samplePlace[sample]

// A listener takes samples with the attributes that either of two versions reads.
type listener struct {
	samples
	slots []slot
}

type samplePlace[T any] struct {
	taken  atomic.Uint64 // the hash of the request; 0: it is open
	sample atomic.Pointer[T]
}

// claim takes one of the two places of a hash. It returns nil if the hash has one already,
// or none is open.
func claim[T any](places []samplePlace[T], hash uint64) *samplePlace[T] {
	for i := range uint64(2) {
		p := &places[(hash+i)%uint64(len(places))]
		switch taken := p.taken.Load(); {
		case taken == hash|1:
			return nil
		case taken == 0 && p.taken.CompareAndSwap(0, hash|1):
			return p
		}
	}
	return nil
}

// A sample is a copy of a request. It implements [registry.Attrs].
type sample struct {
	key     registry.Key
	values  map[slot]string // the zone is under slotZone
	ip      netip.Addr
	headers []string // the names of all its headers, since a new version may read more of them
	at      time.Time
	mirror  bool // it went to a mirror, whose filters see only the key
}

// sample offers a request to the samples. hash is that of the attributes which g reads.
func (g *generation) sample(hash key, attrs registry.Attrs, of *registry.Record) {
	g.samples.note(hash, attrs, of, g.slots)
	if heard := g.listening.Load(); heard != nil {
		for i := range heard.slots {
			if s := &heard.slots[i]; s.kind == slotIP {
				ip := attrs.ClientIP().As16()
				hash = hash.mix(binary.LittleEndian.Uint64(ip[8:]))
			} else {
				text, _ := s.text(attrs)
				hash = hash.string(text)
			}
		}
		heard.note(hash, attrs, of, heard.slots)
	}
}

// clientSlots say who the client is. Every sample has them, whatever its filter reads.
var clientSlots = []slot{{kind: slotZone}, {kind: slotIP}, {kind: slotToken}}

// note keeps some attributes of a request if it finds a place. hash is that of these attributes.
func (all *samples) note(hash key, attrs registry.Attrs, of *registry.Record, slots []slot) {
	place := claim(all[:mostSamples/2], hash[0])
	named := claim(all[mostSamples/2:], hash.string(of.Key.Name)[0])
	if place == nil && named == nil {
		return
	}
	s := copyOf(attrs, of.Key, slices.Concat(slots, clientSlots))
	if listed, ok := attrs.(registry.ListedAttrs); ok {
		s.headers = listed.HeaderNames()
	}
	s.at, s.mirror = time.Now(), of.Kind == registry.KindResponse
	cmp.Or(place, named).sample.Store(s)
	cmp.Or(named, place).sample.Store(s)
}

func copyOf(attrs registry.Attrs, of registry.Key, slots []slot) *sample {
	s := &sample{key: registry.Key{Registry: strings.Clone(of.Registry), Name: strings.Clone(of.Name)}, values: map[slot]string{}}
	for _, at := range slots {
		if at.kind == slotZoneHash {
			at.kind = slotZone
		}
		if at.kind == slotIP {
			s.ip = attrs.ClientIP()
		} else if text, ok := at.text(attrs); ok {
			s.values[at] = strings.Clone(text[:min(len(text), maxAttr+1)]) // the guest gets no longer one either
		}
	}
	return s
}

// reopen lets newer requests replace the samples.
func reopen[T any](all []samplePlace[T]) {
	for i := range all {
		all[i].taken.Store(0)
	}
}

// samplesIn returns the samples. Some are in it twice.
func samplesIn[T any](all []samplePlace[T]) (list []*T) {
	for i := range all {
		if s := all[i].sample.Load(); s != nil {
			list = append(list, s)
		}
	}
	return list
}

// samplesFor returns the requests on which a new version is tried, with the attributes that
// either version reads. If the new one reads further attributes, the samples may lack their
// values or their variety, so it also listens to requests for a while.
func (g *generation) samplesFor(ctx context.Context, next *generation) (list []*sample) {
	seen, slots := samplesIn(g.samples[:]), slices.Concat(g.slots, next.slots)
	if len(seen) == 0 {
		return nil
	}
	if slices.ContainsFunc(next.slots, func(s slot) bool { return !slices.Contains(g.slots, s) }) {
		heard := &listener{slots: slots}
		g.listening.Store(heard)
		_ = retry.Sleep(ctx, listenFor) // the trial notices the end of ctx
		g.listening.Store(nil)
		seen = append(seen, samplesIn(heard.samples[:])...)
	}
	newest := slices.MaxFunc(seen, func(a, b *sample) int { return a.at.Compare(b.at) }).at
	for _, s := range seen {
		if newest.Sub(s.at) > sampleLife || slices.ContainsFunc(slots, s.lacks) {
			continue
		}
		if read := copyOf(s, s.key, slots); !slices.ContainsFunc(list, read.equal) {
			read.mirror, read.headers, list = s.mirror, s.headers, append(list, read)
		}
	}
	slices.SortStableFunc(list, func(a, b *sample) int {
		return cmp.Or(cmp.Compare(a.key.Name, b.key.Name), cmp.Compare(a.String(), b.String()))
	})
	return list
}

// madeUp returns a request that has a value for each attribute.
func madeUp(slots []slot) *sample {
	s := &sample{values: map[slot]string{{kind: slotZone}: "trial"}, ip: netip.AddrFrom4([4]byte{192, 0, 2, 1})}
	for _, at := range slots {
		s.values[at] = "trial"
	}
	return s
}

// lacks reports whether the request had a header whose value was not kept.
func (s *sample) lacks(at slot) bool {
	_, kept := s.values[at]
	return at.kind == slotHeader && !kept && slices.Contains(s.headers, strings.ToLower(at.name))
}

func (s *sample) equal(to *sample) bool {
	return s.key == to.key && s.ip == to.ip && maps.Equal(s.values, to.values)
}

// String names the attributes that the request had, or is "". Their values may be secret.
func (s *sample) String() string {
	var names []string
	for at := range s.values {
		names = append(names, [...]string{slotHeader: "header ", slotQuery: "parameter ", slotZone: "zone", slotToken: "token"}[at.kind]+at.name)
	}
	if s.ip.IsValid() {
		names = append(names, "address")
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

func (s *sample) Header(name string) (string, bool) {
	text, ok := s.values[slot{slotHeader, name}]
	return text, ok
}

func (s *sample) Query(name string) (string, bool) {
	text, ok := s.values[slot{slotQuery, name}]
	return text, ok
}

func (s *sample) ClientIP() netip.Addr { return s.ip }
func (s *sample) ClientZone() string   { return s.values[slot{kind: slotZone}] }
func (s *sample) ClientToken() string  { return s.values[slot{kind: slotToken}] }
