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
)

// samples are requests that a managed filter has seen, on which a new version is tried.
// Half of the places are chosen by the attributes alone, so that a frequent value does not
// crowd out a rare one, and half also by the service. A request allocates only if it finds
// a place open, which a place is once between two calls of reopen.
type samples struct {
	slots  []slot // the attributes that are kept
	places [mostSamples]samplePlace
}

type samplePlace struct {
	taken  atomic.Uint64 // the hash of the request; 0: it is open
	sample atomic.Pointer[sample]
}

// claim takes one of the two places of a hash. It returns nil if the hash has one already,
// or none is open.
func claim(places []samplePlace, hash uint64) *samplePlace {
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

// A sample is a copy of a request. It implements [registry.TokenAttrs].
type sample struct {
	key    registry.Key
	values map[slot]string // the zone is under slotZone
	ip     netip.Addr
}

// sample offers a request to the samples. hash is that of the attributes which g reads.
func (g *generation) sample(hash key, attrs registry.Attrs, of registry.Key) {
	if len(g.slots) > 0 {
		g.samples.note(hash, attrs, of)
	}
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
		heard.note(hash, attrs, of)
	}
}

// note keeps a request if it finds a place. hash is that of its attributes. One without
// any needs none, since the trial of the names stands for it.
func (all *samples) note(hash key, attrs registry.Attrs, of registry.Key) {
	if !all.hasAny(attrs) {
		return
	}
	place := claim(all.places[:mostSamples/2], hash[0])
	named := claim(all.places[mostSamples/2:], hash.string(of.Name)[0])
	if place == nil && named == nil {
		return
	}
	s := &sample{key: of, values: map[slot]string{}}
	for _, at := range all.slots {
		if at.kind == slotZoneHash {
			at.kind = slotZone
		}
		if at.kind == slotIP {
			s.ip = attrs.ClientIP()
		} else if text, ok := at.text(attrs); ok {
			s.values[at] = strings.Clone(text[:min(len(text), maxAttr+1)]) // the guest gets no longer one either
		}
	}
	cmp.Or(place, named).sample.Store(s)
}

func (all *samples) hasAny(attrs registry.Attrs) bool {
	for _, at := range all.slots {
		if at.kind == slotIP {
			if attrs.ClientIP().IsValid() {
				return true
			}
		} else if _, ok := at.text(attrs); ok {
			return true
		}
	}
	return false
}

// reopen lets newer requests replace the samples.
func (all *samples) reopen() {
	for i := range all.places {
		all.places[i].taken.Store(0)
	}
}

// list returns the samples, each once. all may be nil.
func (all *samples) list() (list []*sample) {
	if all == nil {
		return nil
	}
	for i := range all.places {
		if s := all.places[i].sample.Load(); s != nil && !slices.ContainsFunc(list, s.equal) {
			list = append(list, s)
		}
	}
	return list
}

// samplesFor returns the requests on which a new version is tried. If that reads attributes
// which the running one does not, nobody has kept them, so it listens to requests for a while.
func (g *generation) samplesFor(ctx context.Context, next *generation) []*sample {
	list := g.samples.list()
	if g.samples != nil && slices.ContainsFunc(next.slots, func(s slot) bool { return !slices.Contains(g.slots, s) }) {
		heard := &samples{slots: slices.Concat(g.slots, next.slots)}
		g.listening.Store(heard)
		_ = retry.Sleep(ctx, listenFor) // the trial notices the end of ctx
		g.listening.Store(nil)
		if fresh := heard.list(); len(fresh) > 0 {
			list = fresh
		}
	}
	slices.SortStableFunc(list, func(a, b *sample) int {
		return cmp.Or(cmp.Compare(a.key.Name, b.key.Name), cmp.Compare(a.String(), b.String()))
	})
	return list
}

func (s *sample) equal(to *sample) bool {
	return s.key == to.key && s.ip == to.ip && maps.Equal(s.values, to.values)
}

// String names the attributes that the request had. Their values may be secret.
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
