package cache

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// An implicit purge happens when an origin no longer gives a response to everybody, see
// [mirror.ImpliesPurge]. It becomes a hard invalidation, so that it reaches the other
// variants, the other nodes and the disks. A request for which no member has a copy or a trace causes
// none, or each invented URL would cost every node an fsync, and a client that asks for a
// format which the origin lacks would cost the others their copies.

// applyImplicitPurge acts on the reply of a flight before that is stored, and returns the
// reply's position.
func (ms *mirrors) applyImplicitPurge(ctx context.Context, f *flight, h holding, r *reply, asOf registry.Position) registry.Position {
	u, rec := f.up, r.record(h.have)
	r.forOneClient = r.forOneClient || mirror.Spares(rec, nil)
	revoked := mirror.RevokedBy(rec)
	if revoked != nil && r.firsthand {
		ms.heedRevocation(u, revoked)
	}
	if r.copied || rec == nil || !mirror.ImpliesPurge(rec) {
		return asOf
	}
	says := mirror.ImplicitPurgeOf(rec)
	says.Redirects = says.Redirects || f.client.Fields().Command().Redirected
	w := ms.newImplicitPurge(ctx, u, f.key, r.asked, says)
	if bare, doubtful := mirror.WithoutHarmless(u.ctx, ctx, f.key.Name); doubtful {
		w.doubt(bare)
	}
	held, local := ms.heldRecord(ctx, f, h), u.local(f.key.Name)
	r.forOneClient = held != nil && w.variants.request.IsForOtherAddress(held) && !mirror.ImpliesPurge(held) // that keeps its place
	if held != nil && w.isOfOthers(held) {                                                                   // it has come during the flight
		held = nil
	}
	switch effect := w.effectOn(held); {
	case effect == variant.Keep, local && effect != variant.Prevail:
	case effect == variant.Prevail, effect == variant.Verify && !w.general():
		r.forOneClient = true
		return asOf
	default:
		if asOf = w.purgeOwn(held, rec.Tags, asOf); !w.purged[0].ByKey() && len(w.variants.request.URLs()) == 1 {
			return asOf // the URL covers all names that peers may have
		}
	}
	if u.naming() == nil {
		return asOf
	}
	endsPublicCopy := func(rec *registry.Record) bool {
		return variant.Apply(mirror.AnswerOf(rec), variant.Held{Kind: variant.Page, Relation: variant.OtherAudience}) == variant.Verify
	}
	refused, redirected := endsPublicCopy(rec), mirror.WasRedirect(rec)
	w.isNews = held == nil || !mirror.ImpliesPurge(held) || u.naming().Website && refused && (!endsPublicCopy(held) || w.isDueAgain())
	ms.spawn(func() { // it must not read rec, which the flight is about to seal
		if w.isNews {
			w.purgeVariants()
		}
		if w.isNews && refused {
			w.checkStrangersCopy(redirected)
		}
		if ms.opts.Members != nil && !local && revoked == nil {
			w.setQuestion(u.naming().Describe(ctx, w.key.Name))
			w.askMembers()
		}
	})
	return asOf
}

// heldRecord returns what this node may serve of the flight's key, or nil.
func (ms *mirrors) heldRecord(ctx context.Context, f *flight, h holding) *registry.Record {
	held := ms.mem.peek(f.key)
	if !held.known() && f.disk != diskNothing {
		held, _ = ms.disk.lookup(ctx, f.up, f.key.Name, true, ms.now()+f.up.silenceTimeout())
	}
	if !held.known() {
		return h.have
	}
	ms.updateMark(f.up, held)
	if held.mode() == registry.ModeHard {
		return nil
	}
	return held.rec
}

// refusesEverybody has the stranger of a web site repeat a refused request,
// because the origin may only dislike its client. If that fails, the refusal counts.
func (ms *mirrors) refusesEverybody(bare context.Context, u *upstream, name string, have *registry.Record) bool {
	shared := &flight{up: u, key: registry.Key{Registry: u.Name, Name: name}, insists: true}
	shared.until.Store(int64(ms.now() + u.fillBudget()))
	r := ms.askOnce(bare, shared, have)
	return !r.unchanged && (r.rec == nil || mirror.ImpliesPurge(r.rec))
}

// An implicitPurge is the work on one response that implies a purge. It may outlive the flight by far, so it
// does not keep the response.
type implicitPurge struct {
	*mirrors
	up       *upstream
	key      registry.Key
	asked    time.Duration // the cache time of the request; later copies stay
	says     mirror.ImplicitPurge
	general  func() bool // the refusal is not only that of one client; this may ask the origin
	isNews   bool        // this node had not seen the refusal before
	variants *variants
	question registry.Ask // for the other members

	// turn protects the fields below once the members are asked. Its holder may ask the origin, and
	// simulated time would stand still while another goroutine waits for a mutex.
	turn   chan struct{}
	purged []registry.Selector
	spared map[registry.Key]bool // copies that the origin still gives
}

// newImplicitPurge is for the request whose ticket is in ctx.
func (ms *mirrors) newImplicitPurge(ctx context.Context, u *upstream, key registry.Key, asked time.Duration, says mirror.ImplicitPurge) *implicitPurge {
	return &implicitPurge{mirrors: ms, up: u, key: key, asked: asked, says: says, variants: ms.siblingsOf(ctx, u, key.Name),
		general: func() bool { return true }, turn: make(chan struct{}, 1), spared: map[registry.Key]bool{}}
}

// doubt has the request repeated in bare before the refusal costs a copy.
func (w *implicitPurge) doubt(bare context.Context) {
	w.general = sync.OnceValue(func() bool { return w.refusesEverybody(bare, w.up, w.key.Name, nil) })
}

// setQuestion takes what [mirror.Options.Describe] has returned. With "", the members look only at the key.
func (w *implicitPurge) setQuestion(description string) {
	if w.isNews {
		description = w.variants.request.WithVariants(description)
	}
	w.question = registry.Ask{Key: w.key, Source: w.up.fingerprint, Younger: -1, Any: true, ImplicitPurge: true, Headers: description}
}

// effectOn returns what the implicit purge does to an older response, which may be nil.
func (w *implicitPurge) effectOn(rec *registry.Record) variant.Effect {
	if rec == nil {
		return variant.Keep
	}
	request, relation := w.variants.request, variant.OtherHeaders
	switch _, otherFormat := request.OtherFormat(rec.Key.Name); {
	case w.isOfOthers(rec):
		relation = variant.OtherTenant
	case otherFormat:
		relation = variant.OtherFormat
	case w.up.personal(w.key.Name), request.Selects(rec):
		relation = variant.SameRequest
	}
	held := mirror.HeldOf(rec, relation)
	held.Uncheckable = !request.HasStranger()
	return variant.Apply(w.says.Answer(), held)
}

// isOfOthers reports whether a response belongs to clients of whom the refusal says nothing.
func (w *implicitPurge) isOfOthers(rec *registry.Record) bool {
	request := w.variants.request
	return request.IsForOtherTenant(rec) || w.says.HasAddress && request.IsForOtherAddress(rec)
}

// recheckEvery is how often a web site's repeated refusal counts as news. The page may have come and gone under other names since.
const recheckEvery = 10 * time.Second

// isDueAgain compares periods, because each repetition renews the stored refusal.
func (w *implicitPurge) isDueAgain() bool {
	last := w.mem.peek(w.key)
	return last == nil || last.confirmedAt()/recheckEvery != w.asked/recheckEvery
}

// checkStrangersCopy ends that copy on all nodes, if there is one and the origin refuses the stranger too.
// The server does so only for an answer that a visitor has waited for.
func (w *implicitPurge) checkStrangersCopy(redirected bool) {
	if ctx, name, ok := w.variants.request.Strangers(w.up.ctx, mirror.Command{Task: mirror.TaskRefused, Redirected: redirected}); ok {
		report, _, _ := w.join(ctx, w.up, name, wanted{seen: mustFetch, own: true, hidden: true, insists: true})
		w.leave(report)
	}
}

// purgeVariants invalidates this node's older copies that the request would get in an outage, in any language.
func (w *implicitPurge) purgeVariants() {
	vs := w.variants
	vs.searchDisk(w.ctx, w.now()+w.up.silenceTimeout())
	vs.searchMemory()
	remains := false
	for _, v := range vs.found {
		purged := v.entry.key != w.key && v.confirmed <= w.asked && w.judge(v.rec, mirror.ImplicitPurgeScopeOf(v.rec.Key, v.rec))
		remains = remains || !purged && !mirror.IsNegative(v.rec) && !mirror.ImpliesPurge(v.rec)
	}
	vs.found = nil
	if rec := w.standIn(w.up, w.key.Name); rec != nil && !remains {
		w.judge(rec, mirror.ImplicitPurgeScope(rec.Key))
	}
}

// maxPurgedByName is how many variants an implicit purge ends one by one. Then it ends their whole URL, since a search finds only so many.
const maxPurgedByName = 16

// judge purges a selector if the implicit purge ends an older copy, and reports whether the selector is purged.
func (w *implicitPurge) judge(rec *registry.Record, s registry.Selector) bool {
	url, _, _ := strings.Cut(rec.Key.Name, "#")
	whole := registry.Selector{Key: registry.Key{Registry: w.key.Registry}, Prefix: url + "#"}
	if len(w.purged) >= maxPurgedByName {
		s = whole
	}
	if mirror.IsStandIn(rec) && len(w.purged) > 0 { // leaves have dropped the URL, and the stored refusal is needed in an outage
		return false
	}
	if slices.Contains(w.purged, s) || slices.Contains(w.purged, whole) {
		return true
	}
	switch effect := w.effectOn(rec); {
	case effect == variant.Keep && w.variants.request.IsForOtherAddress(rec):
		w.dropMarker()
		return false
	case w.spared[rec.Key], effect == variant.Keep, effect == variant.Prevail:
		return false
	case effect == variant.Verify && !w.refuses(rec):
		w.spared[rec.Key] = true
		w.dropMarker()
		return false
	}
	w.purge(s)
	return true
}

// dropMarker forgets a refusal that was only for one client. In an outage it would outrank the older copies of peers.
func (w *implicitPurge) dropMarker() {
	w.order.Lock()
	defer w.order.Unlock()
	if isMarker(w.mem.peek(w.key).record()) {
		w.mem.drop(w.key)
	}
}

// refuses carries out [variant.Verify]. A copy for another Accept or method needs a request of its own.
func (w *implicitPurge) refuses(rec *registry.Record) bool {
	spelling, differs := w.variants.request.OtherFormat(rec.Key.Name)
	if !differs {
		return w.general()
	}
	bare, name := w.variants.request.Respelled(w.up.ctx, spelling)
	return w.refusesEverybody(bare, w.up, name, rec)
}

// purgeOwn invalidates what the implicit purge covers by this node's name. asOf and tags are those
// of the response. It returns a position at which the response is not covered too, unless
// another invalidation covers it.
func (w *implicitPurge) purgeOwn(held *registry.Record, tags []string, asOf registry.Position) registry.Position {
	w.order.Lock()
	before, covered := w.gens.Position(), w.gens.WorstModeSince(w.key, tags, asOf) > registry.ModeNone
	w.order.Unlock()
	if position := w.purge(mirror.ImplicitPurgeScopeOf(w.key, held)); !covered && position == before+1 {
		return position
	}
	return asOf
}

func (w *implicitPurge) purge(s registry.Selector) registry.Position {
	w.purged = append(w.purged, s)
	return w.mirrors.purge(s)
}

// namesToPurge returns this node's names for a request whose implicit purge a peer has seen.
// Members whose settings differ have different names for one request.
func (ms *mirrors) namesToPurge(a registry.Ask) (*upstream, []string) {
	u := ms.ups.Load().byName[a.Registry]
	if !u.mayHold(a.Name) {
		return nil, nil
	}
	names := u.naming()
	if names == nil {
		return nil, nil
	}
	if a.Headers == "" && ms.peers.sameRegistry(a) != nil { // the peer has restarted, and lost the headers
		return u, []string{a.Name}
	}
	return u, names.NamesOf(a.Name, a.Headers)
}

// oldestToPurge returns the entry that a peer's implicit purge most surely ends, or nil. That is the
// oldest one for an equal request, or else for another Accept. Memory is searched, and with fromDisk the disk too.
func (ms *mirrors) oldestToPurge(ctx context.Context, a registry.Ask, fromDisk bool) *entry {
	u, names := ms.namesToPurge(a)
	recalled := ms.recalledFor(a)
	var found []storedVariant
	for _, name := range names {
		vs := ms.siblingsOf(u.naming().WithDescribed(ctx, name, a.Headers), u, name)
		own := ms.mem.peek(vs.key)
		if fromDisk {
			own, _ = ms.disk.lookup(ctx, u, name, true, ms.now()+u.Timeout)
			vs.searchDisk(ctx, ms.now()+u.Timeout)
		}
		if !own.known() && recalled != nil && recalled.key == vs.key {
			own = recalled
		}
		vs.add(recalled)
		vs.searchMemory()
		if own.record() != nil { // however old it is, since the bound on ages may be raised
			vs.found = append(vs.found, storedVariant{rec: own.rec, confirmed: own.confirmedAt(), fit: variant.FitExactly, entry: own})
		}
		for _, v := range vs.found {
			if vs.request.IsForOtherAddress(v.rec) { // it stays, so it must not hide one that goes
				v.fit = variant.FitNone
			}
			found = append(found, v)
		}
	}
	ms.order.Lock()
	defer ms.order.Unlock()
	found = slices.DeleteFunc(found, func(v storedVariant) bool {
		return mirror.IsNegative(v.rec) || ms.modeOfLocked(v.entry) == registry.ModeHard
	})
	if len(found) == 0 {
		return nil
	}
	return slices.MinFunc(found, func(a, b storedVariant) int {
		return cmp.Or(cmp.Compare(b.fit, a.fit), cmp.Compare(a.confirmed, b.confirmed))
	}).entry
}

// recallToPurge reads from the disk what copyToPurge needs.
func (ms *mirrors) recallToPurge(ctx context.Context, a registry.Ask) {
	position := ms.position()
	ms.keepRecalled(ctx, a, ms.oldestToPurge(ctx, a, true), position)
}

// hasSearched reports whether recallToPurge has ended for a question.
func (ms *mirrors) hasSearched(a registry.Ask) bool {
	ms.order.Lock()
	defer ms.order.Unlock()
	_, has := ms.recalled[a]
	return has
}

// copyOfTrace answers a question for which this node has no copy, if the question is also for variants.
func (ms *mirrors) copyOfTrace(u *upstream, names []string, description string) (cp registry.Copy, ok bool) {
	for _, name := range names {
		if rec := ms.standIn(u, name); rec != nil && mirror.HasTicket(u.naming().WithDescribed(ms.ctx, name, description), name) {
			return registry.Copy{Entry: registry.Entry{Key: rec.Key, Record: rec}, Age: traceAge}, true
		}
	}
	return cp, false
}

// copyToPurge answers a question with [registry.Ask.ImplicitPurge]. The copy has no body.
func (ms *mirrors) copyToPurge(a registry.Ask) (cp registry.Copy, ok bool) {
	u, names := ms.namesToPurge(a)
	ms.order.Lock()
	for _, name := range names { // before the entries, so that a flight which ends meanwhile shows as one of the two
		key := registry.Key{Registry: a.Registry, Name: name}
		if f := ms.flights[key]; f != nil {
			cp, ok = registry.Copy{Entry: registry.Entry{Key: key}, Age: ms.now() - f.started}, true
		}
	}
	ms.order.Unlock()
	e := ms.oldestToPurge(ms.ctx, a, false)
	if e == nil && !ok && ms.hasSearched(a) {
		return ms.copyOfTrace(u, names, a.Headers)
	}
	if e == nil {
		return cp, ok
	}
	return registry.Copy{Entry: registry.Entry{Key: e.key, Record: withDocument(e.rec, nil)}, Age: ms.now() - e.confirmedAt()}, true
}

// A node that sees an implicit purge asks each member whether it has a copy, until that member answers.
// To purge on suspicion would turn every 404 into a write while one member is away, and would
// remove the stored 404s and redirects, which clients need in an outage.

const (
	// maxUnansweredBytes bounds the implicit purges that wait for one member.
	maxUnansweredBytes = 16 << 20
	implicitPurgeBytes = 2 << 10 // of one, without its name and headers
	unansweredPause    = 100 * time.Millisecond
	// unansweredAfter is when a question that is still under way joins the backlog, and so reaches the disk.
	unansweredAfter = 500 * time.Millisecond
	// maxAskedAtOnce questions to a member that is back let their purges share an fsync.
	maxAskedAtOnce = 64
)

// unanswered has the implicit purges about which members must be asked again.
type unanswered struct {
	changed signal // a question is new, or a backlog has ended; to ask a settled one again does no harm

	mu       sync.Mutex          // protects byMember and its values
	byMember map[uint64]*backlog // each has a goroutine in drain
}

type backlog struct {
	waiting    map[backlogKey]*implicitPurge
	bytes      int
	overflowed bool
}

// A repeated refusal does not ask for variants, so it does not replace the first one.
type backlogKey struct {
	registry.Key
	isNews bool
}

func (w *implicitPurge) askMembers() {
	for _, member := range w.opts.Members.Others() {
		w.spawn(func() {
			late := time.AfterFunc(unansweredAfter, func() { w.askLater(member) })
			settled := w.askMember(member)
			if late.Stop() && !settled {
				w.askLater(member)
			}
		})
	}
}

func (w *implicitPurge) askLater(member uint64) {
	ms := w.mirrors
	if ms.unanswered.add(member, w) {
		ms.spawn(func() { ms.unanswered.drain(ms.ctx, ms.opts.Members, member) })
	}
}

func (w *implicitPurge) askAllLater() {
	for _, member := range w.opts.Members.Others() {
		w.askLater(member)
	}
}

// askMember purges the older copy that a member names, and reports whether no question to it is left.
func (w *implicitPurge) askMember(member uint64) (settled bool) {
	ctx, cancel := context.WithTimeout(w.ctx, max(w.up.silenceTimeout(), peersTimeout))
	defer cancel()
	copies, settled := w.opts.Members.CopiesOf(ctx, member, w.question)
	w.turn <- struct{}{}
	defer func() { <-w.turn }()
	for _, cp := range copies {
		s := mirror.ImplicitPurgeScope(cp.Key)
		if own := mirror.ImplicitPurgeScope(w.key); own.ByKey() && !mirror.IsStandIn(cp.Record) || mirror.IsAddressed(cp.Record) {
			s = registry.Selector{Key: cp.Key}
		} else if !own.ByKey() && strings.HasPrefix(cp.Key.Name, own.Prefix) {
			s = own
		}
		switch {
		case w.now()-cp.CurrentAge() > w.asked:
		case cp.Record == nil: // an earlier fetch may yet bring a copy
			settled = false
		case w.judge(cp.Record, s) && s.ByKey(): // the member may have further variants
			settled = false
		}
	}
	return settled
}

func (w *implicitPurge) size() int {
	return implicitPurgeBytes + 3*(len(w.key.Name)+len(w.question.Headers))
}

// add reports whether it has begun the member's backlog, which the caller must then drain.
func (all *unanswered) add(member uint64, w *implicitPurge) (first bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	b := all.byMember[member]
	if b == nil {
		b, first = &backlog{waiting: map[backlogKey]*implicitPurge{}}, true
		all.byMember[member] = b
	}
	key := backlogKey{w.key, w.isNews}
	isNew := b.waiting[key] == nil
	b.remove(key)
	switch {
	case b.bytes < maxUnansweredBytes:
		b.waiting[key] = w
		b.bytes += w.size()
		if isNew {
			all.changed.send()
		}
	case !b.overflowed:
		b.overflowed = true
		w.opts.Logger.Warn("a member has been away for so long that it may still have responses that the origin has deleted; invalidate the mirror if that matters", "registry", w.key.Registry)
	}
	return first
}

// awaits reports whether a member has yet to answer a question.
func (all *unanswered) awaits(member uint64) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.byMember[member] != nil
}

func (b *backlog) remove(key backlogKey) {
	if w := b.waiting[key]; w != nil {
		delete(b.waiting, key)
		b.bytes -= w.size()
	}
}

// drain asks a member until its backlog is empty, or it has left the cluster.
func (all *unanswered) drain(ctx context.Context, members Members, member uint64) {
	for atOnce := 1; ctx.Err() == nil; {
		batch := all.pick(member, atOnce)
		if len(batch) == 0 {
			return
		}
		stays := slices.Contains(members.Others(), member)
		var asking sync.WaitGroup
		var progress atomic.Bool
		for _, w := range batch {
			asking.Go(func() {
				if !stays { // it may have given its copy to a replica that had answered before
					w.askAllLater()
				}
				if !stays || w.askMember(member) {
					all.settle(member, w)
					progress.Store(true)
				}
			})
		}
		asking.Wait()
		atOnce = maxAskedAtOnce
		if !progress.Load() {
			atOnce = 1
			_ = retry.Sleep(ctx, unansweredPause) // the loop notices the end too
		}
	}
}

// pick returns random implicit purges, so that none holds up the others. If it returns none, the backlog has ended.
func (all *unanswered) pick(member uint64, most int) (batch []*implicitPurge) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, w := range all.byMember[member].waiting {
		if len(batch) == most {
			break
		}
		batch = append(batch, w)
	}
	if len(batch) == 0 {
		delete(all.byMember, member)
		all.changed.send()
	}
	return batch
}

func (all *unanswered) settle(member uint64, w *implicitPurge) {
	all.mu.Lock()
	defer all.mu.Unlock()
	b, key := all.byMember[member], backlogKey{w.key, w.isNews}
	if b.waiting[key] == w {
		b.remove(key)
	}
}

// The questions that wait for a member are on disk too, so that they outlast a restart. They lose the
// client's headers there, because any of those may be a secret.

// unansweredKey is the key under which the store keeps the questions, see listKey.
const unansweredKey = "/withdrawals"

// A keptQuestion is an implicitPurge as the disk has it.
type keptQuestion struct {
	Member     uint64 `json:"member"`
	Registry   string `json:"registry"`
	Provenance string `json:"provenance"`
	Name       string `json:"name"`
	Asked      int64  `json:"asked"` // Unix ms
	IsNews     bool   `json:"news,omitempty"`
	mirror.ImplicitPurge
}

// keepUnanswered asks the questions from before the restart again. Then it writes those that wait
// until the disk closes, and once more then, when no question is under way.
func (ms *mirrors) keepUnanswered() {
	d := ms.disk
	kept, _ := d.store.Identity(unansweredKey) // a store that fails has no questions
	if kept != "" && !ms.restoreUnanswered(kept) {
		return
	}
	for closing := false; !closing; {
		select {
		case <-ms.unanswered.changed:
		case <-d.quit:
			closing = true
		}
		text := ms.unanswered.encode(d.moment())
		if text == kept {
			continue
		}
		kept = text
		err := d.store.SetIdentity(unansweredKey, text)
		if err != nil {
			d.warn("deletions for absent members not written to disk", err)
		}
		_ = retry.Sleep(d.ctx, unansweredPause) // each write has all questions, so a burst shares one
	}
}

// encode returns the questions, or "" if there are none.
func (all *unanswered) encode(m moment) string {
	var list []keptQuestion
	all.mu.Lock()
	for member, b := range all.byMember {
		for _, w := range b.waiting {
			if hasSecret := w.up.shown(w.key.Name) != w.key.Name; !hasSecret {
				list = append(list, keptQuestion{member, w.key.Registry, w.up.naming().Provenance, w.key.Name, m.ms(w.asked), w.isNews, w.says})
			}
		}
	}
	all.mu.Unlock()
	if len(list) == 0 {
		return ""
	}
	data, _ := json.Marshal(list) // it has only texts and numbers
	return string(data)
}

// restoreUnanswered waits until the node knows its members. It reports false if the cache closes first.
func (ms *mirrors) restoreUnanswered(text string) bool {
	for len(ms.opts.Members.Others()) == 0 && !ms.synced() {
		if retry.Sleep(ms.ctx, unansweredPause) != nil {
			return false
		}
	}
	var list []keptQuestion
	err := json.Unmarshal([]byte(text), &list)
	if err != nil {
		ms.disk.warn("deletions for absent members not read from disk", err)
	}
	m := ms.disk.moment()
	for _, q := range list {
		if w := ms.implicitPurgeOf(q, m); w != nil {
			w.askLater(q.Member)
		}
	}
	ms.unanswered.changed.send()
	return true
}

// implicitPurgeOf returns nil if the node no longer asks the origin that has withdrawn the response.
func (ms *mirrors) implicitPurgeOf(q keptQuestion, m moment) *implicitPurge {
	u := ms.ups.Load().byName[q.Registry]
	if !u.mayHold(q.Name) {
		return nil
	}
	names := u.naming()
	if names == nil || names.Provenance != q.Provenance && !slices.Contains(names.Earlier, q.Provenance) {
		return nil
	}
	ctx, whole := names.WithTicketOfName(u.ctx, q.Name)
	w := ms.newImplicitPurge(ctx, u, registry.Key{Registry: u.Name, Name: q.Name}, m.at(q.Asked), q.ImplicitPurge)
	w.isNews = q.IsNews
	description := ""
	if whole {
		w.doubt(ctx)
		description = names.Describe(ctx, q.Name)
	}
	w.setQuestion(description)
	return w
}
