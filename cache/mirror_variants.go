package cache

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// One URL may have several responses. They are searched for in memory, on disk and on other nodes.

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

// siblingsOf is variantsOf for the responses that an implicit purge concerns.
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

// betterCopyWithin is how long a search goes on that has a copy already, so a disk or a peer that
// hangs costs no more.
const betterCopyWithin = 300 * time.Millisecond

// variantTimeout is how long such a search waits for a copy that a peer has announced. That may be a
// large record which only its disk has.
const variantTimeout = time.Second

// patience returns how long the search goes on for a better copy than those that it has. The visitor's
// own language is worth the wait for a busy peer.
func (vs *variants) patience() time.Duration {
	if best := vs.ranked(); len(best) > 0 && best[0].fit == variant.FitOtherLanguage {
		return variantTimeout
	}
	return betterCopyWithin
}

// searchPeers asks each peer for its best variant and for the stranger's copy, unless this node has one that is
// as new. The search ends early when needless is closed.
func (vs *variants) searchPeers(ctx context.Context, needless <-chan struct{}) {
	u := vs.up
	if vs.peers.alone || u.private() || u.local(vs.key.Name) {
		return
	}
	questions, hasCopy := vs.questions(ctx), len(vs.ranked()) > 0
	client := ctx
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), u.Timeout+maxLookup)
	defer cancel()
	go cancelOn(ctx, needless, cancel)
	timeout := vs.patience()
	if !hasCopy {
		defer vs.awaitTurn(client, needless)()
		timeout = min(promisedWithin, max(u.Timeout, variantTimeout))
	}
	enough := time.AfterFunc(timeout, cancel)
	defer enough.Stop()
	var mu sync.Mutex // protects vs and hasCopy while the peers are asked
	ask := func(a registry.Ask) {
		for cp, asOf := range vs.opts.Members.EachCopy(ctx, a) {
			mu.Lock()
			switch isComing := cp.Key.Name == ""; {
			case isComing && hasCopy:
				enough.Reset(variantTimeout)
			case isComing:
				enough.Reset(promisedWithin)
			case vs.addCopy(cp, asOf):
				hasCopy = true
				vs.peerFetchedAt.Store(int64(vs.now()))
				enough.Reset(vs.patience())
			}
			mu.Unlock()
		}
	}
	var asking sync.WaitGroup
	for _, a := range questions {
		asking.Go(func() { ask(a) })
	}
	asking.Wait()
	vs.cutShort = vs.cutShort || ctx.Err() != nil
}

// questions returns those for the peers. The first is for the request's own name.
func (vs *variants) questions(ctx context.Context) []registry.Ask {
	question := func(ctx context.Context, name string, isAsGood func(storedVariant) bool) registry.Ask {
		a := registry.Ask{Key: registry.Key{Registry: vs.up.Name, Name: name}, Source: vs.up.fingerprint, Younger: -1, Any: true, Brief: vs.brief}
		a.Headers = vs.up.tellOfSilence(mirror.Relayed(ctx, name), vs.now())
		if best := vs.ranked(); len(best) > 0 && isAsGood(best[0]) {
			a.Younger = vs.now() - best[0].confirmed
		}
		return a
	}
	all := []registry.Ask{question(ctx, vs.key.Name, func(v storedVariant) bool { return v.fit == variant.FitExactly })}
	if vs.strangers != "" {
		// A browser prefers an older page to newer data.
		isAsGood := func(v storedVariant) bool { return v.fit == variant.FitExactly || mirror.KindOf(v.rec) != variant.Data }
		all = append(all, question(vs.forStrangers, vs.strangers, isAsGood))
	}
	return all
}

// cancelOn calls cancel when needless is closed, unless ctx ends first.
func cancelOn(ctx context.Context, needless <-chan struct{}, cancel func()) {
	select {
	case <-needless:
		cancel()
	case <-ctx.Done():
	}
}

// searchParent is searchPeers at a leaf. It asks for the stranger's copy, and with ownToo for one of the request's own name.
func (vs *variants) searchParent(ctx context.Context, ownToo bool, until time.Duration, needless <-chan struct{}) {
	var asked []*flight
	ask := func(ctx context.Context, name string) {
		f, _, _ := vs.join(ctx, vs.up, name, wanted{notBefore: max(vs.now(), 1), until: until, seen: mustFetch, own: true, hidden: true, insists: true})
		asked = append(asked, f)
	}
	if ownToo {
		ask(vs.request.OnlyCopy(ctx), vs.key.Name)
	}
	if vs.strangers != "" {
		ask(vs.forStrangers, vs.strangers)
	}
	if len(vs.ranked()) > 0 {
		until = min(until, vs.now()+variantTimeout+vs.afterParent(vs.up))
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go cancelOn(ctx, needless, cancel)
	for _, f := range asked {
		if vs.await(ctx, f, until) {
			vs.add(f.out.entry)
		} else {
			vs.cutShort = true
		}
		vs.leave(f)
	}
}

// maxPeerFetches bounds the requests without a copy that ask the peers at once. In a burst, all their
// copies would come too late, or leave a peer's memory before they are sent.
const maxPeerFetches = 8

// promisedWithin is how long a request without a copy waits for a peer's next word.
const promisedWithin = 2 * mirror.LeastFallbackTimeout

// awaitTurn waits only while peers deliver, so that one that hangs causes no long queue.
func (vs *variants) awaitTurn(ctx context.Context, needless <-chan struct{}) (done func()) {
	for began := vs.now(); ctx.Err() == nil; {
		select {
		case vs.peerFetches <- struct{}{}:
			return func() { <-vs.peerFetches }
		case <-time.After(variantTimeout):
		case <-needless:
			return func() {}
		case <-ctx.Done():
		}
		now, peerFetched := vs.now(), time.Duration(vs.peerFetchedAt.Load())
		if now-max(peerFetched, began) > promisedWithin || now-began > vs.up.Timeout {
			break
		}
	}
	return func() {}
}

// addCopy reports whether a peer's copy fits, and may be served here.
func (vs *variants) addCopy(cp registry.Copy, asOf registry.Position) bool {
	if cp.Record == nil || cp.Key.Registry != vs.up.Name {
		return false
	}
	r := vs.peers.replyFromCopy(vs.up, cp)
	fit := vs.request.Fit(cp.Record)
	usable := r.err == nil && vs.up.takes(&r, true) && vs.mayUsePeerCopy(vs.up, cp.Key, &r, asOf)
	if !usable || fit == variant.FitNone {
		return false
	}
	r.evidence.Stale = false // its age tells that, and the mark would count as a failure of the origin
	vs.found = append(vs.found, storedVariant{rec: r.rec, confirmed: r.confirmedAt(), fit: fit, offer: &offer{vs.up, r, asOf}})
	return true
}

// A recalled entry waits to be sent to a peer. A full memory admits no entry that was used only once.
type recalled struct {
	*entry
	readAt registry.Position
	askers int
}

// recallVariant reads from the disk what copyOfVariant needs.
func (ms *mirrors) recallVariant(ctx context.Context, u *upstream, a registry.Ask) {
	timeout, position := u.Timeout, ms.position()
	vs := ms.variantsOf(mirror.WithRelayed(ctx, a.Name, a.Headers), u, a.Name)
	vs.searchMemory()
	if len(vs.found) > 0 { // that copy must be in time if the disk hangs
		timeout = variantTimeout / 2
	}
	vs.searchDisk(ctx, ms.now()+timeout)
	if ranked := vs.ranked(); len(ranked) > 0 {
		ms.keepRecalled(ctx, a, ranked[0].entry, position)
	}
}

// keepRecalled keeps an entry, which may be nil, for the answer to a question, until ctx ends.
func (ms *mirrors) keepRecalled(ctx context.Context, a registry.Ask, e *entry, readAt registry.Position) {
	ms.order.Lock()
	defer ms.order.Unlock()
	ms.recalled[a] = recalled{entry: e, readAt: readAt, askers: ms.recalled[a].askers + 1}
	context.AfterFunc(ctx, func() {
		ms.order.Lock()
		defer ms.order.Unlock()
		r := ms.recalled[a]
		r.askers--
		ms.recalled[a] = r
		if r.askers == 0 {
			delete(ms.recalled, a)
		}
	})
}

// recalledFor returns the entry that was read for a question, or the one that memory has instead, or nil.
func (ms *mirrors) recalledFor(a registry.Ask) *entry {
	ms.order.Lock()
	defer ms.order.Unlock()
	r := ms.recalled[a]
	if r.entry == nil {
		return nil
	}
	if held := ms.mem.peek(r.key); held.known() {
		return held
	}
	r.raise(ms.gens.WorstModeSince(r.key, r.rec.Tags, r.readAt))
	return r.entry
}

// copyOfVariant returns the best variant in memory for a peer's request that the origin does not answer.
func (ms *mirrors) copyOfVariant(u *upstream, a registry.Ask) (cp registry.Copy, ok bool) {
	u.hearOfSilence(a.Headers, ms.now())
	vs := ms.variantsOf(mirror.WithRelayed(ms.ctx, a.Name, a.Headers), u, a.Name)
	vs.add(ms.recalledFor(a))
	vs.searchMemory()
	ranked := vs.ranked()
	if len(ranked) == 0 {
		return cp, false
	}
	e := u.forOtherNodes(ranked[0].entry)
	cp.Entry, cp.Age = registry.Entry{Key: e.key, Record: e.rec, Mode: e.mode()}, ms.now()-e.confirmedAt()
	if cp.HeldFor = ms.now() - e.since; u.reshaped(e) || e.calledStale {
		cp.Mode = max(cp.Mode, registry.ModeVerify)
	}
	return cp, a.Younger < 0 || cp.Age < a.Younger
}

// copyForReplica is copyOf for an entry that another member may keep for long. u and e may be nil.
func (ms *mirrors) copyForReplica(u *upstream, e *entry) (cp registry.Copy, ok bool) {
	if !u.travels(e.record()) || ms.mayHaveAppeared(e) {
		return cp, false
	}
	return ms.copyOf(u, e)
}

// copyAtReplica answers a question with [registry.Ask.Replica].
func (ms *mirrors) copyAtReplica(u *upstream, a registry.Ask) (registry.Copy, bool) {
	e := ms.recalledFor(a)
	if e == nil {
		e = ms.mem.peek(a.Key)
	}
	return ms.copyForReplica(u, e)
}

// recallAtReplica reads from the disk what copyAtReplica needs. A full memory does not get it.
func (ms *mirrors) recallAtReplica(ctx context.Context, u *upstream, a registry.Ask) {
	position := ms.position()
	var e *entry
	if forAReplica := a.Any && ms.replicator != nil; forAReplica { // that is no use of the response
		e = ms.replicator.whole(ms.replicator.find(u, a.Key, nil))
	} else {
		e, _ = ms.disk.await(ctx, u, a.Name, true, ms.now()+u.Timeout, true)
	}
	if e.record() != nil {
		ms.keepRecalled(ctx, a, e, position)
	}
}
