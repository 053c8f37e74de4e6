package cache

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// A storedVariant is a stored response that may answer a request, see [mirror.Negotiation].
type storedVariant struct {
	rec       *registry.Record
	confirmed time.Duration
	fit       variant.Fit
	fresh     bool
	use       variant.Use // only [variants.ranked] sets it
	entry     *entry      // nil: a peer has it
	offer     *offer      // that peer's copy
}

// variants collect the responses that may answer one request, from memory, the disk and the peers.
type variants struct {
	*mirrors
	request *mirror.Negotiation
	up      *upstream
	key     registry.Key
	visit   mirror.Visit
	found   []storedVariant

	strangers    string          // the name of the stranger's copy, if the search is for that too
	forStrangers context.Context // has the ticket of that name

	siblings bool // the responses for each selection count, see [mirror.Negotiation.FitOfSibling]
	brief    bool // see [registry.Ask]
	cutShort bool // the disk or a peer has not answered in time
}

// variantsOf returns an empty collection for the request whose ticket is in ctx.
func (ms *mirrors) variantsOf(ctx context.Context, u *upstream, name string) *variants {
	return &variants{mirrors: ms, request: mirror.Negotiate(ctx, name, u.naming()), up: u, key: registry.Key{Registry: u.Name, Name: name}, visit: mirror.VisitOf(ctx, name)}
}

// fallbacksOf is variantsOf for an outage, in which a visitor of a web site may take the stranger's copy too.
func (ms *mirrors) fallbacksOf(ctx context.Context, u *upstream, name string) *variants {
	vs := ms.variantsOf(ctx, u, name)
	vs.forStrangers, vs.strangers, _ = vs.request.AddStrangers(ctx)
	return vs
}

// siblingsOf is variantsOf for the responses that a withdrawal concerns.
func (ms *mirrors) siblingsOf(ctx context.Context, u *upstream, name string) *variants {
	vs := ms.variantsOf(ctx, u, name)
	vs.siblings = true
	return vs
}

// withSelections reports whether a response for other values of the headers in its Vary may count.
func (vs *variants) withSelections() bool { return vs.siblings || vs.request.TakesOtherAgents() }

// add takes an entry that fits and may be served. e may be nil.
func (vs *variants) add(e *entry) {
	if e.record() == nil || slices.ContainsFunc(vs.found, func(v storedVariant) bool { return v.entry == e }) {
		return
	}
	fit := vs.request.Fit(e.rec)
	if vs.siblings && fit == variant.FitNone {
		fit = vs.request.FitOfSibling(e.rec)
	}
	if fit == variant.FitNone {
		return
	}
	if v := vs.evaluate(vs.up, e, vs.now()); v.Servable() && !e.outlivesOutage(v.Age) {
		vs.found = append(vs.found, storedVariant{rec: e.rec, confirmed: e.confirmedAt(), fit: fit, fresh: v.State == freshness.Fresh, entry: e})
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
	if vs.strangers != "" {
		vs.add(get(vs.strangers))
	}
	for _, url := range vs.request.URLs() {
		for _, shown := range vs.shown.of(url, vs.withSelections()) {
			vs.addSpelled(url+shown, get)
		}
	}
}

// searchArriving finds the responses whose bodies are still arriving.
func (vs *variants) searchArriving() {
	get := func(name string) *entry { return vs.arriving(registry.Key{Registry: vs.up.Name, Name: name}) }
	url := vs.request.URLs()[0]
	for _, shown := range vs.shown.of(url, false) {
		vs.addSpelled(url+shown, get)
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
	if vs.strangers != "" {
		vs.add(get(vs.strangers))
	}
	for _, url := range vs.request.URLs() {
		for _, spelling := range vs.disk.spellingsOf(ctx, vs.up, url, vs.withSelections(), until) {
			vs.shown.note(spelling)
			vs.addSpelled(spelling, get)
		}
	}
	vs.cutShort = vs.cutShort || vs.now() >= until
}

// ranked returns what [variant.Select] chooses, the best first.
func (vs *variants) ranked() (list []storedVariant) {
	all, now := make([]variant.Stored, len(vs.found)), vs.now()
	isOwn := func(c storedVariant) bool { return c.entry != nil && c.entry.key == vs.key }
	own := slices.IndexFunc(vs.found, isOwn)
	for i, c := range vs.found {
		all[i] = variant.Stored{Traits: vs.request.TraitsOf(c.rec), Fit: c.fit, Age: now - c.confirmed, Fresh: c.fresh,
			Type: mirror.TypeOf(c.rec), Preference: vs.request.Preference(c.rec), Own: isOwn(c), Unsure: vs.mayHaveAppeared(c.entry)}
		all[i].LikeOwn = own >= 0 && own != i && mirror.SameVersion(vs.found[own].rec, c.rec)
	}
	for _, choice := range variant.Select(vs.visit.Request, all) {
		c := vs.found[choice.At]
		c.use = choice.Use
		list = append(list, c)
	}
	return list
}

// moveAside keeps the variant that a flight's response displaces, under the name of its own selection. Otherwise a peer
// that knows no response of a URL, or a leaf that has another variant under that name, would cost this node a copy by asking in another language.
// A large body belongs to its name, and cannot move.
func (ms *mirrors) moveAside(ctx context.Context, f *flight, arriving *registry.Record, held *entry) {
	u := f.up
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
