package cache

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// An origin withdraws a response when it no longer gives it to everybody, see
// [mirror.Withdraws]. That becomes a hard invalidation, so that it reaches the other
// variants, the other nodes and the disks. A request for which no member has a copy causes
// none, or each invented URL would cost every node an fsync, and a client that asks for a
// format which the origin lacks would cost the others their copies.

// heedWithdrawal acts on the reply of a flight before that is stored, and returns the
// reply's position.
func (fs *mirrors) heedWithdrawal(ctx context.Context, f *flight, h holding, r *reply, asOf registry.Position) registry.Position {
	u, rec := f.up, r.record(h.have)
	if r.copied || rec == nil {
		return asOf
	}
	if !mirror.Withdraws(rec) {
		return asOf
	}
	bare, doubtful := mirror.WithoutHarmless(u.ctx, ctx, f.key.Name)
	w := &withdrawing{mirrors: fs, up: u, key: f.key, asked: r.asked, ends: mirror.Ends(rec), variants: fs.variantsOf(ctx, u, f.key.Name),
		judged:  map[registry.Key]bool{},
		general: sync.OnceValue(func() bool { return !doubtful || fs.refusesEverybody(bare, u, f.key.Name, nil) })}
	held, personal := fs.heldRecord(ctx, f, h), u.personal(f.key.Name)
	if r.forOneClient = mirror.Spares(rec, held); r.forOneClient {
		return asOf
	}
	if !personal && w.ends(held) {
		if r.forOneClient = !w.counts(held); r.forOneClient {
			return asOf
		}
		if asOf = w.purgeOwn(rec.Tags, asOf); !w.purged[0].ByKey() {
			return asOf // the URL covers all names that peers may have
		}
	}
	names := u.naming()
	if names == nil {
		return asOf
	}
	isNews := held == nil || !mirror.Withdraws(held)
	fs.spawn(func() {
		if isNews {
			w.purgeVariants(context.WithoutCancel(ctx))
		}
		if fs.opts.Cluster != nil && !personal {
			w.purgePeers(names.Describe(ctx, f.key.Name))
		}
		for w.variants.cutShort && w.now() < w.asked+u.Timeout && retry.Sleep(w.ctx, lastAskAgain) == nil {
			w.purgeVariants(context.WithoutCancel(ctx))
		}
	})
	return asOf
}

// heldRecord returns what this node may serve of the flight's key, or nil.
func (fs *mirrors) heldRecord(ctx context.Context, f *flight, h holding) *registry.Record {
	held := fs.mem.peek(f.key)
	if !held.known() && f.disk != diskNothing {
		held, _ = fs.disk.lookup(ctx, f.up, f.key.Name, true, fs.now()+f.up.silencePatience())
	}
	if !held.known() {
		return h.have
	}
	if fs.updateMark(f.up, held); held.mode() == registry.ModeHard {
		return nil
	}
	return held.rec
}

// refusesEverybody repeats a refused request without the harmless headers of its client,
// because the origin may only dislike those. If that fails, the refusal counts.
func (fs *mirrors) refusesEverybody(bare context.Context, u *upstream, name string, have *registry.Record) bool {
	shared := &flight{up: u, key: registry.Key{Registry: u.Name, Name: name}, insists: true}
	shared.until.Store(int64(fs.now() + u.fillBudget()))
	r := fs.askOnce(bare, shared, have)
	return !r.unchanged && (r.rec == nil || mirror.Withdraws(r.rec))
}

// A withdrawing is the work on one response that withdraws.
type withdrawing struct {
	*mirrors
	up      *upstream
	key     registry.Key
	asked   time.Duration               // the cache time of the request; later copies stay
	ends    func(*registry.Record) bool // see [mirror.Ends]
	general func() bool                 // the refusal is not only that of one client; this may ask the origin
	purged  []registry.Selector

	variants *variants
	judged   map[registry.Key]bool
}

// counts reports whether the refusal concerns a copy that was made for an equal request.
func (w *withdrawing) counts(rec *registry.Record) bool {
	return w.up.personal(w.key.Name) || w.variants.request.Selects(rec) || w.general()
}

// purgeVariants invalidates the older copies that the request would get in an outage, here and on
// the peers. Each peer names only its newest, so it asks until none is left.
func (w *withdrawing) purgeVariants(ctx context.Context) {
	vs, judged := w.variants, w.judged
	vs.found = nil
	vs.searchDisk(w.ctx, w.now()+w.up.silencePatience())
	vs.searchMemory()
	for range mostShown {
		vs.searchPeers(ctx, -1)
		var ended []registry.Selector
		for _, v := range vs.found {
			s := mirror.Withdrawn(v.rec.Key)
			done := judged[v.rec.Key] || slices.Contains(w.purged, s) || slices.Contains(ended, s)
			replaced := v.entry != nil && v.entry.key == w.key
			if done || replaced || v.confirmed > w.asked {
				continue
			}
			if judged[v.rec.Key] = true; w.ends(v.rec) && w.refuses(v) {
				ended = append(ended, s)
			}
		}
		if len(ended) == 0 {
			return
		}
		w.purge(ended...)
		vs.found = nil
	}
}

// refuses asks the origin about a variant for another Accept, because it may only lack this client's format.
func (w *withdrawing) refuses(v variant) bool {
	if v.fit == mirror.FitExactly {
		return w.counts(v.rec)
	}
	bare, name := w.variants.request.Respelled(w.up.ctx, v.rec.Key.Name)
	return w.refusesEverybody(bare, w.up, name, v.rec)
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

// purgePeers invalidates the older copies that peers have for a request. It asks again while a
// peer is slow, or has an earlier fetch under way that may yet bring one.
func (w *withdrawing) purgePeers(description string) {
	a := registry.Ask{Key: w.key, Source: w.up.fingerprint, Younger: -1, Any: true, Withdrawn: true, Headers: description}
	for pause := firstAskAgain; ; pause = min(2*pause, lastAskAgain) {
		ended, again := w.askPeers(a)
		if len(ended) > 0 {
			if !w.general() {
				return
			}
			w.purge(ended...)
		}
		if !again || retry.Sleep(w.ctx, pause) != nil {
			return
		}
	}
}

// askPeers returns what is left to purge, and whether a further question may add to that.
func (w *withdrawing) askPeers(a registry.Ask) (ended []registry.Selector, again bool) {
	ctx, cancel := context.WithTimeout(w.ctx, w.up.silencePatience())
	defer cancel()
	for _, cp := range w.opts.Cluster.Copies(ctx, a) {
		s := mirror.Withdrawn(w.key)
		if s.ByKey() {
			s.Key.Name = cp.Key.Name
		}
		later := w.now()-cp.CurrentAge() > w.asked
		switch {
		case later, slices.Contains(w.purged, s), slices.Contains(ended, s):
		case cp.Record == nil:
			again = true
		case w.ends(cp.Record) && !w.variants.request.IsForOtherTenant(cp.Record):
			ended = append(ended, s)
		}
	}
	unanswered := ctx.Err() != nil && w.now() < w.asked+w.up.Timeout
	return ended, again || unanswered
}

func (w *withdrawing) purge(selectors ...registry.Selector) registry.Position {
	w.purged = append(w.purged, selectors...)
	position, err := w.invalidate(w.ctx, &registry.Invalidation{Mode: registry.ModeHard, Selectors: selectors, By: "a withdrawal by the origin"})
	if err != nil {
		w.opts.Logger.Warn("a withdrawn response may come back after a restart", "registry", w.key.Registry, "err", err)
	}
	return position
}
