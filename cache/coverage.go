package cache

import (
	"context"
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cache/coverage"
	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// These bound the cost of a forecast. If memory lacks more keys of a registry, a sample stands for them.
const (
	maxDiskChecks = 256
	maxPeerChecks = 128 // each is a question to all
	checkTimeout  = 2 * time.Second
)

// A tier is a place where a lookup in an outage looks for a copy.
type tier uint8

const (
	tierMemory tier = iota
	tierDisk
	tierPeers
)

// A forecast judges the copies of one registry. It asks no source, and neither stores nor uses an entry.
type forecast struct {
	*core
	disk    *disk // nil: no store
	peers   *peers
	mirrors *mirrors
	u       *upstream
	naming  *mirror.Options // nil: u is no mirror, or has no port here
	moment  time.Duration   // the cache time at which the outage would have begun
	visit   variant.Request // of the read that is being judged
}

// Coverage forecasts for each registry what its last reads would have got in an outage. sample returns
// those, and naming the options of a mirror's port, or nil. For a merge, all parts fail.
func (c *Cache) Coverage(ctx context.Context, sample func(source string) traffic.Sample, naming func(source string) *mirror.Options) (list []registry.Coverage) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	all, samples := c.ups.Load().all, map[*upstream]traffic.Sample{}
	for _, u := range all {
		samples[u] = sample(u.Name)
	}
	for _, u := range all {
		own, others := []traffic.Sample{samples[u]}, []traffic.Sample(nil)
		for _, other := range all {
			if other.has(u) {
				own = append(own, samples[other])
			} else if other != u && other.can.Exact && u.can.Exact {
				others = append(others, samples[other])
			}
		}
		outage := coverage.LookBack(u.Name, time.Now(), own, others)
		outage.OfLeaf, outage.Real = u.parentSource != nil, u.parentSource == nil && !u.merges() && !u.reaches()
		f := forecast{core: &c.core, disk: c.disk, peers: c.peers, mirrors: c.mirrors, u: u, naming: naming(u.Name), moment: c.times.at(outage.Moment)}
		outage.Mirror = f.naming
		f.judgeAll(ctx, outage)
		summary := outage.Summarize()
		summary.Names = f.heldNames(ctx)
		list = append(list, summary)
	}
	return list
}

// judgeAll sets the copies of the keys.
func (f forecast) judgeAll(ctx context.Context, o *coverage.Outage) {
	o.LacksRoom = f.lacksRoom()
	f.judgeIn(ctx, tierMemory, o.Open(math.MaxInt, func(*coverage.Key) bool { return true }))
	if f.disk != nil {
		f.judgeIn(ctx, tierDisk, o.Open(maxDiskChecks, func(k *coverage.Key) bool { return f.goesOn(tierDisk, k) }))
	}
	if f.opts.Members != nil { // a parent would pass a leaf's question on to the source
		f.judgeIn(ctx, tierPeers, o.Open(maxPeerChecks, func(k *coverage.Key) bool { return f.goesOn(tierPeers, k) }))
	}
}

// goesOn reports whether a lookup in the outage would have gone on to a tier. A record has only one
// copy on this node, but a response may have variants.
func (f forecast) goesOn(to tier, k *coverage.Key) bool {
	switch k.Cause {
	case coverage.Missing:
		return true
	case coverage.New:
		return to == tierPeers || f.u.can.Exact
	case coverage.Purged, coverage.TooOld, coverage.Forbidden, coverage.OtherLogin:
		return f.u.can.Exact
	case "", coverage.Absent, coverage.Unsynced, coverage.Unchecked:
		return false
	}
	return k.StrangersCopy != "" // its own name has only a marker
}

// judgeIn keeps what an earlier tier has found, unless this one has an answer or that one had nothing.
func (f forecast) judgeIn(ctx context.Context, in tier, keys []*coverage.Key) {
	for _, k := range keys {
		if found := f.judge(ctx, in, k); in == tierMemory || found.Cause == "" || k.Cause == coverage.Missing {
			k.Copy = found
		}
	}
}

func (f forecast) lacksRoom() bool {
	_, diskFull := f.disk.headroom()
	return diskFull && !f.mem.hasRoom(0)
}

// heldNames counts the listed names of which this node has a copy for an outage.
func (f forecast) heldNames(ctx context.Context) *registry.HeldNames {
	f.moment = forever
	list := f.u.list.newest.Load()
	if list == nil || len(list.names) == 0 {
		return nil
	}
	n := &registry.HeldNames{Listed: len(list.names)}
	var evicted []string
	for _, name := range list.names {
		e := f.find(ctx, tierMemory, name)
		switch cause := f.judgeEntry(e, -1).Cause; {
		case cause == coverage.Absent: // it was deleted after the list came
			n.Listed--
		case !e.known():
			evicted = append(evicted, name)
		case cause == "":
			n.Held++
		}
	}
	if n.Listed == 0 {
		return nil
	}
	checks, found := min(len(evicted), maxDiskChecks), 0
	for i := range checks {
		e := f.find(ctx, tierDisk, evicted[i*len(evicted)/checks])
		if f.judgeEntry(e, -1).Cause == "" {
			found++
		}
	}
	if found > 0 {
		n.Held += found * len(evicted) / checks
	}
	n.Estimated = found > 0 && checks < len(evicted) || ctx.Err() != nil
	if found < checks {
		n.Remedy = coverage.Remedy(f.settingsForNames())
	}
	return n
}

func (f forecast) settingsForNames() traffic.Settings {
	u := f.u
	copies, failed := u.warm.counts()
	census := u.warm.census.Load()
	sweeping := census != nil && copies >= u.WarmUpTo && copies+failed < census.names
	switch {
	case f.lacksRoom():
		return traffic.Memory
	case u.parentSource != nil: // the cause may lie with any node above
		return 0
	case !u.keepsAll():
		return traffic.WarmAuto
	case u.sparesAll() && sweeping:
		return traffic.WarmRate
	}
	return 0
}

// judge returns what a read would find in one tier.
func (f forecast) judge(ctx context.Context, in tier, k *coverage.Key) (found coverage.Copy) {
	if k.Follows {
		f.moment = forever
	}
	switch since, until := k.Kept(); {
	case !until.IsZero():
		if found.Left = time.Until(until); found.Left <= 0 {
			found.Cause = coverage.Ended
		} else if f.times.at(since) > f.moment {
			found.Cause = coverage.New
		}
	case f.refuses():
		found.Cause = coverage.Unsynced
	case in > tierMemory && ctx.Err() != nil:
		found.Cause = coverage.Unchecked
	case f.u.merges():
		found = f.judgeMerged(ctx, in, k)
	case k.Name == "":
		found = f.judgeList()
	case f.u.can.Exact:
		found = f.judgeRead(ctx, in, k)
	default:
		found = f.judgeRecord(ctx, in, k)
	}
	if found.Cause == coverage.Missing && in > tierMemory && ctx.Err() != nil {
		found.Cause = coverage.Unchecked
	}
	return found
}

// judgeMerged returns the best copy of any part.
func (f forecast) judgeMerged(ctx context.Context, in tier, k *coverage.Key) coverage.Copy {
	best := coverage.Copy{Cause: coverage.Absent}
	for _, part := range f.u.parts {
		f.u = part
		found := f.judge(ctx, in, k)
		lastsLonger := found.Cause == "" && found.Left >= best.Left
		if best.Cause == coverage.Absent || lastsLonger {
			best = found
		}
	}
	return best
}

func (f forecast) judgeList() coverage.Copy {
	list, age, _ := f.u.servableList(f.now())
	if list == nil && f.u.can.List { // otherwise the names are those of the entries
		return coverage.Copy{Cause: coverage.Missing}
	}
	return coverage.Copy{Left: max(f.u.policy.StaleIfError-age, 0)}
}

func (f forecast) judgeRecord(ctx context.Context, in tier, k *coverage.Key) coverage.Copy {
	u := f.u
	if in == tierPeers {
		return f.judgePeerCopy(ctx, k)
	}
	found := f.judgeEntry(f.find(ctx, in, k.Name), k.MaxAge)
	absent := k.WasAbsent() || !u.covers("", k.Name) || u.lacks(k.Name, f.now())
	if found.Cause == coverage.Missing && absent {
		found.Cause = coverage.Absent
	}
	return found
}

func (f forecast) judgePeerCopy(ctx context.Context, k *coverage.Key) coverage.Copy {
	u, key := f.u, registry.Key{Registry: f.u.Name, Name: k.Name}
	missing := coverage.Copy{Cause: coverage.Missing}
	if u.private() {
		return missing
	}
	ctx, cancel := context.WithTimeout(ctx, anyCopyTimeout)
	defer cancel()
	cp, asOf, ok := f.opts.Members.Fetch(ctx, registry.Ask{Key: key, Source: u.fingerprint, Younger: -1, Any: true})
	if !ok || cp.Record == nil {
		return missing
	}
	r := f.peers.replyFromCopy(u, cp)
	r.via = precedence.Peer
	if r.err != nil || !f.mayUsePeerCopy(u, key, &r, asOf) {
		return missing
	}
	return f.judgeCopy(&r, k.MaxAge)
}

// judgeCopy takes the copy of a peer.
func (f forecast) judgeCopy(r *reply, maxAge time.Duration) coverage.Copy {
	return f.judgeFacts(r.rec, f.u.factsOfCopy(r), r.received-r.heldFor, false, maxAge)
}

// judgeResponse also looks at the variants that a lookup would fall back on. A client's max-age
// does not count in an outage.
func (f forecast) judgeResponse(ctx context.Context, in tier, name string, h traffic.Headers) coverage.Copy {
	own := f.judgeEntry(f.find(ctx, in, name), -1)
	if own.Cause == "" || own.Cause == coverage.Absent {
		return own
	}
	ctx = f.withTicket(ctx, name, h)
	vs := f.mirrors.variantsOf(ctx, f.u, name)
	switch vs.brief = true; in {
	case tierMemory:
		vs.searchMemory()
	case tierDisk:
		for _, spelling := range f.disk.spellingsOf(ctx, f.u, vs.request.URLs()[0], vs.withSelections(), f.now()+checkTimeout) {
			vs.addSpelled(spelling, func(name string) *entry { return f.find(ctx, in, name) })
		}
	case tierPeers:
		vs.searchPeers(ctx, ctx.Done())
	}
	best := own
	for i, v := range vs.ranked() { // an older one would have answered in place of one that is too new
		var found coverage.Copy
		if v.entry != nil {
			found = f.judgeEntry(v.entry, -1)
		} else {
			found = f.judgeCopy(&v.offer.reply, -1)
		}
		if found.Cause != coverage.New {
			return found
		}
		if i == 0 && own.Cause == coverage.Missing {
			best = found
		}
	}
	return best
}

// withTicket returns the context in which the port would look a read up, apart from its credential.
func (f forecast) withTicket(ctx context.Context, name string, h traffic.Headers) context.Context {
	switch {
	case f.naming == nil:
	case h.Known():
		var fields mirror.Fields
		for header, value := range h.All() {
			fields = append(fields, mirror.Field{Name: header, Value: value})
		}
		ctx, _ = f.naming.NewTicket(ctx, name, fields) // no fetch gives it anything to take
	default:
		ctx, _ = f.naming.WithTicketOfName(ctx, name)
	}
	return ctx
}

// judgeEntry takes an entry of this node, or nil.
func (f forecast) judgeEntry(e *entry, maxAge time.Duration) coverage.Copy {
	switch {
	case e == nil || !e.answered() || f.u.lacksBody(e.rec):
		return coverage.Copy{Cause: coverage.Missing}
	case !e.known():
		return coverage.Copy{Cause: coverage.NoStore}
	case e.rec == nil:
		return coverage.Copy{Cause: coverage.Absent}
	}
	f.updateMark(f.u, e)
	return f.judgeFacts(e.rec, f.u.factsOf(e, f.now()), e.since, e.flags.Load()&lapsed != 0, maxAge)
}

// judgeFacts takes a record whose key has had a copy since a cache time. hadLapsed says that an earlier one had become too old.
func (f forecast) judgeFacts(rec *registry.Record, facts freshness.Facts, since time.Duration, hadLapsed bool, maxAge time.Duration) (found coverage.Copy) {
	isResponse, isNew := f.u.can.Exact, since > f.moment
	if isResponse {
		found.Cause = f.whyNoContent(rec)
	}
	v := f.u.freshness.Evaluate(facts.InOutage())
	servedUpTo, by := f.u.freshness.ServedUpTo(facts.Windows)
	ofStranger := isResponse && mirror.IsStrangersCopy(rec)
	if ofStranger {
		servedUpTo = min(servedUpTo, strangersCopyLasts(facts.Windows))
	}
	if maxAge >= 0 {
		servedUpTo = min(servedUpTo, maxAge)
	}
	switch servable := v.Servable() && !isNew; {
	case found.Cause != "":
	case isNew && !hadLapsed && !staysInMemory(rec):
		found.Cause = coverage.New
	case ofStranger && v.Age > servedUpTo:
		found.Cause = coverage.TooOld
	case servable && v.Within(maxAge):
		if found.Left = max(servedUpTo-v.Age, 0); isResponse {
			found.Status, found.TTL, found.Expires = mirror.Status(rec), facts.Fresh, f.onlyExpires(rec, &facts)
		}
	case servable:
		found.Cause = coverage.MaxAge
	case facts.Invalidated == registry.ModeHard:
		found.Cause = coverage.Purged
	case by == "expiry":
		found.Cause = coverage.Ended
	case isResponse && mirror.AudienceOf(rec) == mirror.ForOneRequest:
		found.Cause = coverage.Ticket
	case isResponse && mirror.AudienceOf(rec) == mirror.ForRevalidation:
		found.Cause = coverage.Unshared
	case isResponse && f.u.disowns(rec):
		found.Cause = coverage.OtherLogin
	case isResponse && rec.Wishes.StaleIfError >= 0:
		found.Cause = coverage.Forbidden
	default:
		found.Cause = coverage.TooOld
	}
	return found
}

// onlyExpires is [coverage.Copy.Expires].
func (f forecast) onlyExpires(rec *registry.Record, facts *freshness.Facts) bool {
	f.order.Lock()
	invalidated := f.u.invalidations.newest() > f.moment
	f.order.Unlock()
	waits := facts.Fresh > 0 && facts.Revalidate <= facts.Fresh && !mirror.IsNegative(rec)
	return waits && !invalidated && !f.u.personal(rec.Key.Name) && f.synced()
}

// whyNoContent returns "" for a response that a client can use.
func (f forecast) whyNoContent(rec *registry.Record) coverage.Cause {
	switch status := mirror.Status(rec); {
	case !f.isSelected(rec):
		return coverage.Missing
	case status == http.StatusNotFound, status == http.StatusGone:
		return coverage.Absent
	case mirror.IsFailure(status):
		return coverage.Failed
	case status == 0:
		return coverage.Cause(mirror.Why(rec))
	case f.naming != nil:
		return coverage.Cause(f.naming.Head(rec).Why)
	}
	return ""
}

// find returns this node's entry of a name, or nil.
func (f forecast) find(ctx context.Context, in tier, name string) *entry {
	key := registry.Key{Registry: f.u.Name, Name: name}
	if in == tierDisk {
		return f.disk.peek(ctx, f.u, key)
	}
	return f.mem.peek(key)
}

// judgeRead returns what the read of a mirror would find: a response of its own name, or else the stranger's copy.
func (f forecast) judgeRead(ctx context.Context, in tier, k *coverage.Key) coverage.Copy {
	own := coverage.Copy{Cause: coverage.Missing}
	f.visit = variant.Request{Cookie: k.PassedForCredentials()}
	if k.UsesName() {
		own = f.judgeResponse(ctx, in, k.Name, k.Headers)
	}
	if k.StrangersCopy == "" || own.Cause == coverage.Absent {
		return own
	}
	switch spare := f.judgeResponse(ctx, in, k.StrangersCopy, traffic.Headers{}); {
	case spare.Cause == "":
		own.Cause, own.Left = "", max(own.Left, spare.Left)
	case own.Cause != "" && (spare.Cause == coverage.New || spare.Cause == coverage.TooOld):
		own.Cause = spare.Cause
	}
	return own
}

// isSelected reports whether a record that fits may answer the read of a web site.
func (f forecast) isSelected(rec *registry.Record) bool {
	if !f.visit.Cookie && !mirror.IsStrangersCopy(rec) {
		return true // what else is wrong with it names a better cause
	}
	if f.naming == nil {
		return false
	}
	return variant.UseOf(f.visit, &variant.Stored{Traits: mirror.TraitsOf(rec, f.naming.Head(rec)), Fit: variant.FitExactly}) != variant.Never
}

// strangersCopyLasts returns the age up to which a stranger's copy is served. Its TTL only says when it is renewed.
func strangersCopyLasts(w freshness.Windows) time.Duration { return w.Serve - w.Fresh }

// reserveWalk bounds the entries that Reserves looks at, because a dashboard asks every two seconds.
const reserveWalk = 20_000

// A Reserve says how the lookups of a registry fare while this node does not reach it, or gets errors.
type Reserve struct {
	Records     int       // in memory, that may still be served
	First, Last time.Time // when the first and the last of them expires
	TooOld      int       // in memory, that only their age keeps from being served
	OtherLogin  int       // in memory, that another login of the node has fetched
	Uncounted   bool      // memory has too many entries, so the fields above say nothing

	Peer  bool   // another member fetches for this node, and has reported no failure; it may not have tried yet
	Merge string // a merge that has the registry as a part
	Next  bool   // a lookup that fails here goes on to another registry

	Status     int   // only of a mirror: the origin has failed the last request with this; 0: it has not
	Unanswered bool  // only of a mirror: the origin has not answered the last request
	Refusal    error // only of a mirror: see Options.Refusal
}

// Add counts the records of another registry too.
func (r *Reserve) Add(other Reserve) {
	r.Uncounted = r.Uncounted || other.Uncounted
	r.TooOld += other.TooOld
	r.OtherLogin += other.OtherLogin
	if other.Records == 0 {
		return
	}
	if r.Records == 0 || other.First.Before(r.First) {
		r.First = other.First
	}
	if other.Last.After(r.Last) {
		r.Last = other.Last
	}
	r.Records += other.Records
}

// Reserves returns the reserve of each registry, by its name.
func (c *Cache) Reserves() map[string]*Reserve {
	now, us := c.now(), c.ups.Load()
	tooMany := c.mem.entries() > reserveWalk
	all := make(map[string]*Reserve, len(us.all))
	for _, u := range us.all {
		last := u.health.Report(now)
		all[u.Name] = &Reserve{Uncounted: tooMany, Peer: c.peers.ownerReaches(u, allNames), Next: us.goesOnAfter(u),
			Status: last.Status, Unanswered: last.Unanswered.Text != "", Refusal: u.mirror.refusal(u.Name)}
	}
	for _, merge := range us.all {
		for _, part := range merge.parts {
			all[part.Name].Merge = merge.Name
		}
	}
	if tooMany {
		return all
	}
	// If a registry ignores case, memory may have several spellings of a name. They count once.
	served, tooOld := foldedNames{}, foldedNames{}
	for e := range c.mem.all() {
		u := us.byName[e.key.Registry]
		if u == nil || e.rec == nil || staysInMemory(e.rec) {
			continue
		}
		c.updateMark(u, e)
		facts := u.factsOf(e, now)
		age, by := u.freshness.ServedUpTo(e.windows)
		switch v := u.freshness.Evaluate(facts.InOutage()); {
		case u.lacksBody(e.rec):
		case u.naming() != nil && !u.naming().Serves(e.rec): // it is from before a reload
		case v.Servable():
			end := c.times.wall(now - v.Age + age).UTC()
			all[u.Name].Add(Reserve{Records: 1, First: end, Last: end})
			if served.repeats(u, e.key.Name) {
				all[u.Name].Records--
			}
		case by == "expiry", facts.Invalidated == registry.ModeHard: // no setting brings it back
		case u.can.Exact && u.disowns(e.rec):
			all[u.Name].OtherLogin++
		case !u.can.Exact || !mirror.IsNegative(e.rec):
			if !tooOld.repeats(u, e.key.Name) {
				all[u.Name].TooOld++
			}
		}
	}
	return all
}

// foldedNames is a set of names in lower case, of registries that ignore case.
type foldedNames map[registry.Key]bool

// repeats adds a name, and reports whether the set had it in another spelling.
func (s foldedNames) repeats(u *upstream, name string) bool {
	if !u.can.FoldCase {
		return false
	}
	key := registry.Key{Registry: u.Name, Name: strings.ToLower(name)}
	had := s[key]
	s[key] = true
	return had
}

// PolledFor returns the registries that are polled because nobody follows a feed,
// and the longest of their fallback TTLs.
func (c *Cache) PolledFor(feed string) (registries []string, ttl time.Duration) {
	us := c.ups.Load()
	for _, u := range us.all {
		for _, l := range c.watches.feeds.of(us, u) {
			if l.Feed == feed && !l.Alive && !u.merges() {
				registries, ttl = append(registries, u.Name), max(ttl, u.fallbackTTL())
			}
		}
	}
	return registries, ttl
}
