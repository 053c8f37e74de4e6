package cache

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A variant is a response that may answer a request, see [mirror.Negotiation].
type variant struct {
	rec       *registry.Record
	confirmed time.Duration
	fit       mirror.Fit
	entry     *entry // nil: a peer has it
	offer     *offer // that peer's copy
}

// variants collect the responses that may answer one request, from memory, the disk and the peers.
type variants struct {
	*mirrors
	request *mirror.Negotiation
	up      *upstream
	key     registry.Key
	found   []variant

	siblings bool // the responses for each selection count, see [mirror.Negotiation.FitOfSibling]
	brief    bool // see [registry.Ask]
	cutShort bool // the disk or a peer has not answered in time
}

// variantsOf returns an empty collection for the request whose ticket is in ctx.
func (ms *mirrors) variantsOf(ctx context.Context, u *upstream, name string) *variants {
	return &variants{mirrors: ms, request: mirror.Negotiate(ctx, name, u.naming()), up: u, key: registry.Key{Registry: u.Name, Name: name}}
}

// siblingsOf is variantsOf for the responses that a withdrawal concerns.
func (ms *mirrors) siblingsOf(ctx context.Context, u *upstream, name string) *variants {
	vs := ms.variantsOf(ctx, u, name)
	vs.siblings = true
	return vs
}

// add takes an entry that fits and may be served. e may be nil.
func (vs *variants) add(e *entry) {
	if e.record() == nil || slices.ContainsFunc(vs.found, func(v variant) bool { return v.entry == e }) {
		return
	}
	fit := vs.request.Fit(e.rec)
	if vs.siblings && fit == mirror.FitNone {
		fit = vs.request.FitOfSibling(e.rec)
	}
	if fit > mirror.FitNone && vs.evaluate(vs.up, e, vs.now()).Servable() {
		vs.found = append(vs.found, variant{rec: e.rec, confirmed: e.confirmedAt(), fit: fit, entry: e})
	}
}

// mayHaveAppeared reports whether e, which may be nil, is a 404 from before a purge of tags. It lacks the tags of a page
// that has been published since, and the purge may have erased the only copies of that page.
func (ms *mirrors) mayHaveAppeared(e *entry) bool {
	if e == nil || mirror.Status(e.rec) != http.StatusNotFound {
		return false
	}
	ms.order.Lock()
	defer ms.order.Unlock()
	return ms.gens.AnyTagModeSince(e.key.Registry, e.asOf) == registry.ModeHard
}

// addSpelled adds the entries that get finds for the request with one spelling.
func (vs *variants) addSpelled(spelling string, get func(name string) *entry) {
	vs.request.Visit(spelling, func(name string) *registry.Record {
		e := get(name)
		vs.add(e)
		return e.record()
	})
}

func (vs *variants) searchMemory() {
	get := func(name string) *entry { return vs.mem.peek(registry.Key{Registry: vs.up.Name, Name: name}) }
	vs.add(get(vs.key.Name))
	for _, shown := range vs.shown.all(vs.siblings) {
		for _, url := range vs.request.URLs() {
			vs.addSpelled(url+shown, get)
		}
	}
}

// searchArriving finds the responses whose bodies are still arriving.
func (vs *variants) searchArriving() {
	get := func(name string) *entry { return vs.arriving(registry.Key{Registry: vs.up.Name, Name: name}) }
	for _, shown := range vs.shown.all(false) {
		vs.addSpelled(vs.request.URLs()[0]+shown, get)
	}
}

// searchDisk also brings what it finds into memory.
func (vs *variants) searchDisk(ctx context.Context, until time.Duration) {
	own, _ := vs.disk.lookup(ctx, vs.up, vs.key.Name, true, until) // it may still wait to be written
	vs.add(own)
	get := func(name string) *entry {
		if name == vs.key.Name {
			return own
		}
		e, _ := vs.disk.lookup(ctx, vs.up, name, true, until)
		return e
	}
	for _, url := range vs.request.URLs() {
		for _, spelling := range vs.disk.spellingsOf(ctx, vs.up, url, vs.siblings, until) {
			vs.shown.note(spelling)
			vs.addSpelled(spelling, get)
		}
	}
	vs.cutShort = vs.cutShort || vs.now() >= until
}

// ranked returns the variants that may be served, the best first. That is the newest, unless the
// request's own entry has the same version. A response to an equal request shows which type the
// origin chooses, and rules out the others. If it withdraws, it rules out all older ones instead.
func (vs *variants) ranked() []variant {
	list := slices.SortedStableFunc(slices.Values(vs.found), func(a, b variant) int { return cmp.Compare(b.confirmed, a.confirmed) })
	if at := slices.IndexFunc(list, func(v variant) bool { return v.fit == mirror.FitExactly }); at >= 0 {
		if chosen := list[at].rec; mirror.Withdraws(chosen) {
			list = list[:at+1]
		} else {
			list = slices.DeleteFunc(list, func(v variant) bool { return v.fit < mirror.FitExactly && !mirror.SameType(v.rec, chosen) })
		}
	}
	list = slices.DeleteFunc(list, func(v variant) bool { return vs.mayHaveAppeared(v.entry) })
	own := slices.IndexFunc(list, func(v variant) bool { return v.entry != nil && v.entry.key == vs.key })
	if own > 0 && mirror.SameVersion(list[own].rec, list[0].rec) {
		return list[own:]
	}
	return list
}

// moveAside keeps the variant that a flight's response displaces, under the name of its own selection. Otherwise a peer
// that knows no response of a URL, or a leaf that has another variant under that name, would cost this node a copy by asking in another language.
// A large body belongs to its name, and cannot move.
func (ms *mirrors) moveAside(ctx context.Context, f *flight, arriving *registry.Record) {
	u, held := f.up, ms.mem.peek(f.key)
	if u.personal(f.key.Name) || u.naming() == nil || !mirror.Displaces(arriving, held.record()) {
		return
	}
	name := mirror.Negotiate(ctx, f.key.Name, u.naming()).SelectedName(held.rec)
	cp, servable := ms.copyOf(u, held)
	if !servable || registry.CheckName(name) != nil || mirror.BodyOf(held.rec).ID != "" {
		return
	}
	cp.Key.Name, cp.Record = name, mirror.WithDocument(held.rec, held.rec.Document)
	cp.Record.Key = cp.Key
	cp.Record.Seal(held.rec.Index)
	r := ms.peers.replyFromCopy(u, cp)
	r.evidence.Stale = false // as in addCopy
	if r.err == nil {
		ms.takeOffer(u, name, &offer{u, r, held.asOf})
	}
}

// mostShown bounds the list in shownHeaders, which clients can fill.
const mostShown = 64

// shownHeaders have what the names of responses have lately shown of their headers. Clients spell
// those in few ways, so trying each finds the variants of a URL in memory without an index.
type shownHeaders struct {
	mu       sync.Mutex // protects the lists, which have the most recent last
	list     []string
	selected []string // each with a selection
}

func (s *shownHeaders) note(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = withRecent(s.list, mirror.Spelling(name))
	if selected := mirror.UpToSelection(name); selected != "" {
		s.selected = withRecent(s.selected, selected)
	}
}

func withRecent(list []string, spelling string) []string {
	_, shown, _ := strings.Cut(spelling, "#")
	if at := slices.Index(list, shown); at >= 0 || len(list) == mostShown {
		list = slices.Delete(list, max(at, 0), max(at, 0)+1)
	}
	return append(list, shown)
}

func (s *shownHeaders) all(withSelections bool) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if withSelections {
		return slices.Concat(s.list, s.selected)
	}
	return slices.Clone(s.list)
}
