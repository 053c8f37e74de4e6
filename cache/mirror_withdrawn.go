package cache

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// An origin withdraws a response when it no longer gives it to everybody, see
// [mirror.Withdraws]. That becomes a hard invalidation, so that it reaches the other
// variants, the other nodes and the disks. A request for which no member has a copy or a trace causes
// none, or each invented URL would cost every node an fsync, and a client that asks for a
// format which the origin lacks would cost the others their copies.

// heedWithdrawal acts on the reply of a flight before that is stored, and returns the
// reply's position.
func (ms *mirrors) heedWithdrawal(ctx context.Context, f *flight, h holding, r *reply, asOf registry.Position) registry.Position {
	u, rec := f.up, r.record(h.have)
	r.forOneClient = r.forOneClient || mirror.Spares(rec, nil)
	revoked := mirror.RevokedBy(rec)
	if revoked != nil && r.firsthand {
		ms.heedRevocation(u, revoked)
	}
	if r.copied || rec == nil || !mirror.Withdraws(rec) {
		return asOf
	}
	says := mirror.WithdrawalOf(rec)
	says.Redirects = says.Redirects || f.client.Fields().Command().Redirected
	w := ms.newWithdrawing(ctx, u, f.key, r.asked, says)
	if bare, doubtful := mirror.WithoutHarmless(u.ctx, ctx, f.key.Name); doubtful {
		w.doubt(bare)
	}
	held, local := ms.heldRecord(ctx, f, h), u.local(f.key.Name)
	if held != nil && w.variants.request.IsForOtherTenant(held) { // it has come during the flight
		held = nil
	}
	r.forOneClient = false
	switch effect := w.effectOn(held); {
	case effect == variant.Keep, local && effect != variant.Prevail:
	case effect == variant.Prevail, effect == variant.Verify && !w.general():
		r.forOneClient = true
		return asOf
	default:
		if asOf = w.purgeOwn(rec.Tags, asOf); !w.purged[0].ByKey() && len(w.variants.request.URLs()) == 1 {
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
	w.isNews = held == nil || !mirror.Withdraws(held) || u.naming().Website && refused && (!endsPublicCopy(held) || w.isDueAgain())
	ms.spawn(func() { // it must not read rec, which the flight is about to seal
		if w.isNews {
			w.purgeVariants()
		}
		if w.isNews && refused {
			w.checkStrangersCopy(redirected)
		}
		if ms.opts.Cluster != nil && !local && revoked == nil {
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
		held, _ = ms.disk.lookup(ctx, f.up, f.key.Name, true, ms.now()+f.up.silencePatience())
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

// refusesEverybody repeats a refused request without the harmless headers of its client,
// because the origin may only dislike those. If that fails, the refusal counts.
func (ms *mirrors) refusesEverybody(bare context.Context, u *upstream, name string, have *registry.Record) bool {
	shared := &flight{up: u, key: registry.Key{Registry: u.Name, Name: name}, insists: true}
	shared.until.Store(int64(ms.now() + u.fillBudget()))
	r := ms.askOnce(bare, shared, have)
	return !r.unchanged && (r.rec == nil || mirror.Withdraws(r.rec))
}

// A withdrawing is the work on one response that withdraws. It may outlive the flight by far, so it
// does not keep the response.
type withdrawing struct {
	*mirrors
	up       *upstream
	key      registry.Key
	asked    time.Duration // the cache time of the request; later copies stay
	says     mirror.Withdrawal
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

// newWithdrawing is for the request whose ticket is in ctx.
func (ms *mirrors) newWithdrawing(ctx context.Context, u *upstream, key registry.Key, asked time.Duration, says mirror.Withdrawal) *withdrawing {
	return &withdrawing{mirrors: ms, up: u, key: key, asked: asked, says: says, variants: ms.siblingsOf(ctx, u, key.Name),
		general: func() bool { return true }, turn: make(chan struct{}, 1), spared: map[registry.Key]bool{}}
}

// doubt has the request repeated in bare before the refusal costs a copy.
func (w *withdrawing) doubt(bare context.Context) {
	w.general = sync.OnceValue(func() bool { return w.refusesEverybody(bare, w.up, w.key.Name, nil) })
}

// setQuestion takes what [mirror.Options.Describe] has returned. With "", the members look only at the key.
func (w *withdrawing) setQuestion(description string) {
	if w.isNews {
		description = w.variants.request.WithVariants(description)
	}
	w.question = registry.Ask{Key: w.key, Source: w.up.fingerprint, Younger: -1, Any: true, Withdrawn: true, Headers: description}
}

// effectOn returns what the withdrawal does to an older response, which may be nil.
func (w *withdrawing) effectOn(rec *registry.Record) variant.Effect {
	if rec == nil {
		return variant.Keep
	}
	request, relation := w.variants.request, variant.OtherHeaders
	switch _, otherFormat := request.OtherFormat(rec.Key.Name); {
	case request.IsForOtherTenant(rec), w.says.Forbids && request.IsForInsiders(rec):
		relation = variant.OtherTenant
	case otherFormat:
		relation = variant.OtherFormat
	case w.up.personal(w.key.Name), request.Selects(rec):
		relation = variant.SameRequest
	}
	return variant.Apply(w.says.Answer(), mirror.HeldOf(rec, relation))
}

// recheckEvery is how often a web site's repeated refusal counts as news. The page may have come and gone under other names since.
const recheckEvery = 10 * time.Second

// isDueAgain compares periods, because each repetition renews the stored refusal.
func (w *withdrawing) isDueAgain() bool {
	last := w.mem.peek(w.key)
	return last == nil || last.confirmedAt()/recheckEvery != w.asked/recheckEvery
}

// checkStrangersCopy ends that copy on all nodes, if there is one and the origin refuses the stranger too.
// The server does so only for an answer that a visitor has waited for.
func (w *withdrawing) checkStrangersCopy(redirected bool) {
	if ctx, name, ok := w.variants.request.Strangers(w.up.ctx, mirror.Command{Task: mirror.TaskRefused, Redirected: redirected}); ok {
		report, _, _ := w.join(ctx, w.up, name, wanted{seen: mustFetch, own: true, hidden: true, insists: true})
		w.leave(report)
	}
}

// purgeVariants invalidates this node's older copies that the request would get in an outage, in any language.
func (w *withdrawing) purgeVariants() {
	vs := w.variants
	vs.searchDisk(w.ctx, w.now()+w.up.silencePatience())
	vs.searchMemory()
	remains := false
	for _, v := range vs.found {
		purged := v.entry.key != w.key && v.confirmed <= w.asked && w.judge(v.rec, mirror.Withdrawn(v.rec.Key))
		remains = remains || !purged && !mirror.IsNegative(v.rec) && !mirror.Withdraws(v.rec)
	}
	vs.found = nil
	if rec := w.standIn(w.up, w.key.Name); rec != nil && !remains {
		w.judge(rec, mirror.Withdrawn(rec.Key))
	}
}

// maxPurgedByName is how many variants a withdrawal ends one by one. Then it ends their whole URL, since a search finds only so many.
const maxPurgedByName = 16

// judge purges a selector if the withdrawal ends an older copy, and reports whether the selector is purged.
func (w *withdrawing) judge(rec *registry.Record, s registry.Selector) bool {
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
func (w *withdrawing) dropMarker() {
	w.order.Lock()
	defer w.order.Unlock()
	if isMarker(w.mem.peek(w.key).record()) {
		w.mem.drop(w.key)
	}
}

// refuses carries out [variant.Verify]. A copy for another Accept or method needs a request of its own.
func (w *withdrawing) refuses(rec *registry.Record) bool {
	spelling, differs := w.variants.request.OtherFormat(rec.Key.Name)
	if !differs {
		return w.general()
	}
	bare, name := w.variants.request.Respelled(w.up.ctx, spelling)
	return w.refusesEverybody(bare, w.up, name, rec)
}

// purgeOwn invalidates what the withdrawal covers by this node's name. asOf and tags are those
// of the response. It returns a position at which the response is not covered too, unless
// another invalidation covers it.
func (w *withdrawing) purgeOwn(tags []string, asOf registry.Position) registry.Position {
	w.order.Lock()
	before, covered := w.gens.Position(), w.gens.WorstModeSince(w.key, tags, asOf) > registry.ModeNone
	w.order.Unlock()
	if position := w.purge(mirror.Withdrawn(w.key)); !covered && position == before+1 {
		return position
	}
	return asOf
}

func (w *withdrawing) purge(s registry.Selector) registry.Position {
	w.purged = append(w.purged, s)
	return w.mirrors.purge(s)
}
