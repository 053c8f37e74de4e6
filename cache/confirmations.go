package cache

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry"
)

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
