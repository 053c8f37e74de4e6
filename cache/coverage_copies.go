package cache

import (
	"context"
	"net/http"
	"time"

	"github.com/edgecache/edgecache/cache/coverage"
	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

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
		return f.judgeBorrowed(ctx, k)
	}
	found := f.judgeEntry(f.find(ctx, in, k.Name), k.MaxAge)
	absent := k.WasAbsent() || !u.covers("", k.Name) || u.lacks(k.Name, f.now())
	if found.Cause == coverage.Missing && absent {
		found.Cause = coverage.Absent
	}
	return found
}

func (f forecast) judgeBorrowed(ctx context.Context, k *coverage.Key) coverage.Copy {
	u, key := f.u, registry.Key{Registry: f.u.Name, Name: k.Name}
	missing := coverage.Copy{Cause: coverage.Missing}
	if u.private() {
		return missing
	}
	ctx, cancel := context.WithTimeout(ctx, anyCopyTimeout)
	defer cancel()
	cp, asOf, ok := f.opts.Cluster.Fetch(ctx, registry.Ask{Key: key, Source: u.fingerprint, Younger: -1, Any: true})
	if !ok || cp.Record == nil {
		return missing
	}
	r := f.peers.replyFromCopy(u, cp)
	r.via = precedence.Peer
	if r.err != nil || !f.mayBorrow(u, key, &r, asOf) {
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

// peek returns the entry that a lookup would get from the disk, but puts nothing into memory. It
// returns nil if there is none, or ctx ends first. d may be nil.
func (d *disk) peek(ctx context.Context, u *upstream, key registry.Key) *entry {
	if d == nil || ctx.Err() != nil || d.store.Directory() == 0 {
		return nil
	}
	result := make(chan *entry, 1)
	d.order.Lock()
	switch w := d.findLocked(key); {
	case w != nil:
		result <- w.entry
	case d.open && d.seeks.Load() < maxReads:
		d.seeks.Add(1)
		d.readers.Go(func() {
			defer d.seeks.Add(-1)
			result <- d.readOnly(u, key)
		})
	default:
		result <- nil
	}
	d.order.Unlock()
	select {
	case e := <-result:
		return e
	case <-ctx.Done():
		return nil
	}
}

func (d *disk) readOnly(u *upstream, key registry.Key) *entry {
	s, err := d.store.Get(key)
	if err != nil {
		d.warn("entries not read from disk", err)
	}
	if s == nil {
		return nil
	}
	e, _ := d.wouldFind(u, key, s)
	return e
}
