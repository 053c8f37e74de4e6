package cache

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// Invalidate implements [registry.Sink]. It applies inv, gives it its id, and
// returns once it is logged. Later lookups on this node get no covered answer
// that is older than inv as fresh.
func (c *Cache) Invalidate(ctx context.Context, inv *registry.Invalidation) error {
	if len(inv.Selectors) == 0 || inv.Mode == registry.ModeNone {
		return errors.New("invalidation: a mode and at least one selector expected")
	}
	for _, s := range inv.Selectors {
		if s.Key.Registry != "" && c.ups.Load().byName[s.Key.Registry] == nil {
			return fmt.Errorf("invalidation: %w: %q", registry.ErrNoRegistry, s.Key.Registry)
		}
	}
	if c.opts.Respell != nil && len(inv.Versions) == 0 {
		inv.Selectors = append(slices.Clip(inv.Selectors), c.opts.Respell(inv.Selectors)...)
	}
	_, err := c.invalidate(ctx, inv)
	return err
}

// invalidate is Invalidate for a valid invalidation, and returns its position.
func (c *Cache) invalidate(ctx context.Context, inv *registry.Invalidation) (registry.Position, error) {
	began := c.now()
	if len(inv.Versions) == 0 {
		inv.Selectors = c.withoutSecrets(inv.Selectors)
	}
	inv.At = time.Now().UnixMilli()
	a, directory := c.fence.apply(inv, originSelf)
	err := c.fence.log(ctx, inv, a, directory)
	has := c.logged
	if err != nil {
		has = c.unlogged
	}
	c.confirmations.put(inv, has, began, c.now())
	if c.IsLeaf() { // before the history lets go of the position
		c.opts.Parent.Submit(inv, a.PositionTaken())
	}
	c.order.Lock()
	c.fence.recent.SetID(a.PositionTaken(), inv)
	if c.cluster != nil {
		c.peers.history.SetID(a.PositionTaken(), inv)
	}
	c.order.Unlock()
	if c.cluster != nil {
		c.cluster.Publish(inv, err == nil)
		if err == nil {
			c.peers.noteSample(inv, began)
		}
	}
	return a.PositionTaken(), err
}

// Apply applies inv on this node, but neither logs nor sends it. It returns
// what the journal must keep of it.
func (c *Cache) Apply(inv *registry.Invalidation) registry.Applied {
	a, _ := c.fence.apply(inv, originNone)
	return a
}

// Upsert implements [registry.Sink].
func (c *Cache) Upsert(_ context.Context, rec *registry.Record) error {
	u := c.ups.Load().byName[rec.Key.Registry]
	if u == nil || u.merges() || u.Kind == registry.KindResponse { // only the origin makes responses
		return fmt.Errorf("upsert %s: %w", rec.Key, registry.ErrNoRegistry)
	}
	if err := registry.CheckName(rec.Key.Name); err != nil {
		return fmt.Errorf("upsert: %w", err)
	}
	now := c.now()
	c.watches.storeUpsert(u, rec.Key.Name, reply{rec: rec, asked: now, received: now}, c.position())
	return nil
}

// Await waits until an invalidation that this node sent has reached a level,
// and returns which nodes have confirmed it. If ctx ends first, it returns them
// with the error of ctx.
func (c *Cache) Await(ctx context.Context, id string, level registry.Level) (registry.Confirmation, error) {
	inv := parseID(id)
	kept, ok := c.confirmations.get(inv, c.now())
	if !ok {
		return registry.Confirmation{}, fmt.Errorf("invalidation %s: %w", id, registry.ErrNotFound)
	}
	if c.cluster == nil || level == registry.LevelLocal && !c.IsLeaf() {
		return kept.confirmation(id), nil
	}
	conf, err := c.cluster.Await(ctx, inv, level)
	conf.ID, conf.ElapsedMS = id, milliseconds(c.now()-kept.began)
	c.confirmations.update(inv, conf)
	return conf, err
}

// Confirmation returns which nodes have confirmed an invalidation. It returns
// false if there was none with this id in the last hour.
func (c *Cache) Confirmation(id string) (registry.Confirmation, bool) {
	inv := parseID(id)
	kept, ok := c.confirmations.get(inv, c.now())
	if !ok {
		return registry.Confirmation{}, false
	}
	if c.cluster == nil || kept.members.Members > 1 && len(kept.members.Pending) == 0 {
		return kept.confirmation(id), true
	}
	conf := c.cluster.Confirmation(inv)
	conf.ID, conf.ElapsedMS = id, kept.elapsedMS
	return conf, true
}

// Matching returns how many records in memory, frozen or not, the selectors of an invalidation cover,
// among those that reads allow. Unless all selectors are names, it walks all entries.
func (c *Cache) Matching(selectors []registry.Selector, reads *registry.Reads) int {
	us := c.ups.Load()
	if c.opts.Respell != nil {
		selectors = append(slices.Clip(selectors), c.opts.Respell(selectors)...)
	}
	selectors = c.withoutSecrets(selectors)
	found := map[registry.Key]bool{}
	for _, s := range selectors {
		for e := range c.mem.covered(us, s) {
			if e.rec != nil && reads.AllowEntry(e.rec.Kind, e.key.Registry, e.key.Name) {
				found[e.key] = true
			}
		}
		for _, u := range us.all {
			for _, rec := range c.frozen.layerOf(u.Name).covered(us, u, s) {
				if reads.Allow(rec.Key.Registry, rec.Key.Name) {
					found[rec.Key] = true
				}
			}
		}
	}
	return len(found)
}

const (
	confirmationsKept = time.Hour
	maxConfirmations  = 65536
)

// confirmations remember for an hour which nodes confirmed an invalidation. A
// busy node has as many as it may, so each takes little memory: it is a few
// numbers in a list, and shares the names of the members with others.
type confirmations struct {
	mu     sync.Mutex             // protects the fields below
	epochs []registry.EpochID     // of this node, oldest first; another disk begins another one
	list   []keptConfirmation     // sorted by epoch and sequence, and so by age
	all    *registry.Confirmation // the members of the newest invalidation that none of them lacks
}

type keptConfirmation struct {
	epoch     int // its index in epochs
	seq       uint64
	members   *registry.Confirmation // without id and time
	began     time.Duration
	elapsedMS float64
}

func (k *keptConfirmation) confirmation(id string) registry.Confirmation {
	c := *k.members
	c.ID, c.ElapsedMS = id, k.elapsedMS
	return c
}

// parseID returns an invalidation that has only the id that
// [registry.Invalidation.ID] wrote. For any other text the id is zero, which no
// invalidation has.
func parseID(text string) *registry.Invalidation {
	origin, rest, _ := strings.Cut(text, "/")
	epoch, seq, _ := strings.Cut(rest, "/")
	var inv registry.Invalidation
	var errs [3]error
	inv.Origin, errs[0] = strconv.ParseUint(origin, 16, 64)
	inv.Epoch, errs[1] = strconv.ParseUint(epoch, 16, 64)
	inv.Seq, errs[2] = strconv.ParseUint(seq, 10, 64)
	if errors.Join(errs[:]...) != nil {
		return &registry.Invalidation{}
	}
	return &inv
}

// put remembers which members have an invalidation. Nobody may change them.
func (cs *confirmations) put(inv *registry.Invalidation, members *registry.Confirmation, began, now time.Duration) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for len(cs.list) > 0 && (len(cs.list) >= maxConfirmations || now-cs.list[0].began > confirmationsKept) {
		cs.list = cs.list[1:]
	}
	epoch := slices.Index(cs.epochs, inv.EpochID())
	if epoch < 0 {
		epoch = len(cs.epochs)
		cs.epochs = append(cs.epochs, inv.EpochID())
	}
	at, _ := cs.findLocked(inv) // almost always the end
	cs.list = slices.Insert(cs.list, at, keptConfirmation{epoch, inv.Seq, members, began, milliseconds(now - began)})
}

// findLocked returns the index of an invalidation in the list, and whether it is
// there.
func (cs *confirmations) findLocked(inv *registry.Invalidation) (at int, ok bool) {
	epoch := slices.Index(cs.epochs, inv.EpochID())
	return slices.BinarySearchFunc(cs.list, inv.Seq, func(k keptConfirmation, seq uint64) int {
		return cmp.Or(cmp.Compare(k.epoch, epoch), cmp.Compare(k.seq, seq))
	})
}

// update notes how far an invalidation got, if it is still remembered. Members
// that have not confirmed it yet are asked again when somebody wants to know.
func (cs *confirmations) update(inv *registry.Invalidation, conf registry.Confirmation) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	at, ok := cs.findLocked(inv)
	if !ok {
		return
	}
	kept := &cs.list[at]
	kept.elapsedMS = conf.ElapsedMS
	if len(conf.Pending) > 0 {
		return
	}
	if cs.all == nil || !slices.Equal(cs.all.Confirmed, conf.Confirmed) || !slices.Equal(cs.all.Fenced, conf.Fenced) {
		conf.WaitedFor = "" // other invalidations share the rest
		cs.all = &conf
	}
	kept.members = cs.all
}

func (cs *confirmations) get(inv *registry.Invalidation, now time.Duration) (kept keptConfirmation, ok bool) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	at, ok := cs.findLocked(inv)
	if ok {
		kept = cs.list[at]
	}
	return kept, ok && now-kept.began <= confirmationsKept
}
