package link

import (
	"context"
	"encoding/binary"
	"errors"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

const (
	// A leaf with fewer targets than this searches more often, since each may hide several parents.
	usualTargets = 3
	// The leaves of an unsynced parent search half as often if there are this many, and so on.
	crowd = 1024

	scoutWithin = 2 * time.Second       // so that the scouts of a parent do not greet together
	asNear      = 20 * time.Millisecond // a round trip may grow by this and by half
	bodyGap     = 30 * time.Second      // without a piece of a body, after which none counts as under way
	bodyGrace   = time.Minute           // how long bodies keep a leaf at an address that the parent's name has left
	glance      = 10 * time.Millisecond
	mostGlances = 100
)

// These are the motives for which a leaf moves. Its parent is told.
var (
	errHangs    = errors.New("it does not answer, and a new connection does")
	errUnsynced = errors.New("the leaf has found a parent that is synced")
	errCrowded  = errors.New("the leaf has found a parent with fewer leaves")
)

// moving is the part of an uplink that looks for a better one. The leaf stays until it has
// found one, because stale answers are better than none.
type moving struct {
	from   *offer
	began  time.Time
	body   atomic.Int64 // when the last piece of a body came, since began; 0: never
	scouts atomic.Bool
	better atomic.Pointer[offer]

	// Only uplink.watch uses these.
	motive error // nil: the leaf is content
	giveUp context.CancelFunc
	moved  time.Time // when the parent's name left this address; zero: it has not
}

// ponder keeps a search going for as long as there is a motive for it.
func (u *uplink) ponder(seemsToHang bool) {
	var motive error
	switch starves := u.leaf.setup.Starves; {
	case seemsToHang:
		motive = errHangs
	case !u.place.Load().Good || starves != nil && starves():
		motive = errUnsynced
	case u.followsName():
		motive = outbound.ErrMoved
	}
	if motive == u.motive {
		return
	}
	if u.motive != nil {
		u.giveUp()
	}
	if u.motive = motive; motive == nil {
		return
	}
	ctx, giveUp := context.WithCancel(u.conn.ctx)
	u.giveUp = giveUp
	u.helpers.Go(func() {
		if motive == errHangs {
			u.overtake(ctx)
			return
		}
		wanted := u.isOther
		if motive == outbound.ErrMoved { // the same parent may have the new address
			wanted = func(o *offer) bool { return o.target.address != u.from.target.address }
		}
		for ctx.Err() == nil {
			if o := u.seek(ctx, retry.Jitter(tickEvery, 1), wanted); o != nil {
				u.moveTo(o, motive)
			}
		}
	})
}

// followsName reports whether it is time to leave an address that the parent's host name has left.
func (u *uplink) followsName() bool {
	if u.moved.IsZero() && outbound.HasMoved(u.socket.Conn) {
		u.moved = time.Now()
	}
	return !u.moved.IsZero() && (!u.getsBody() || time.Since(u.moved) >= bodyGrace)
}

// seek returns a good parent that is also wanted, or nil if ctx ends first.
func (u *uplink) seek(ctx context.Context, after time.Duration, wanted func(*offer) bool) *offer {
	pauses := retry.Backoff{Min: time.Second, Max: 30 * time.Second, Jitter: 0.5}
	searches, greetings := 0, 0
	pause := func() time.Duration {
		if searches++; searches == 1 {
			return after
		}
		targets := int(min(max(u.leaf.targets.Load(), 1), usualTargets))
		greetings += targets
		usual := pauses.After(greetings/usualTargets) * time.Duration(targets) / usualTargets
		leaves := within(u.from.welcome.Leaves, 8*crowd)
		return min(usual+usual*time.Duration(leaves)/crowd, retry.Jitter(pauses.Max, pauses.Jitter))
	}
	w := goal{wanted: func(o *offer) bool { return o.isGood() && wanted(o) }, last: u.from.target, stagger: stagger}
	return u.leaf.seek(ctx, w, pause, func(error) {})
}

// isOther reports whether another process has answered. Addresses do not tell, because of balancers.
func (u *uplink) isOther(o *offer) bool {
	last := func(chain []hop) []hop { return chain[max(len(chain)-1, 0):] }
	return !slices.Equal(last(o.welcome.Place.Chain), last(u.from.welcome.Place.Chain))
}

// overtake moves to a connection that completes its greeting before this one brings a single byte.
// A slow or lossy link holds up both. The parent may be the same, if a NAT has forgotten this one.
func (u *uplink) overtake(ctx context.Context) {
	reads := u.socket.reads.Load()
	if o := u.seek(ctx, 0, func(*offer) bool { return u.socket.reads.Load() == reads }); o != nil && u.choose(o) {
		u.conn.cut(errHangs)
	}
}

// choose makes an offer the next connection, or closes it if another has come first.
func (u *uplink) choose(o *offer) bool {
	first := u.better.CompareAndSwap(nil, o)
	if !first {
		o.close()
	}
	return first
}

// moveTo leaves a parent that still answers. The next one has begun to send by then, and no question
// waits if that can be helped, so clients notice nothing.
func (u *uplink) moveTo(o *offer, motive error) {
	if o.open() != nil {
		o.close()
		return
	}
	_ = retry.Sleep(u.conn.ctx, o.trip) // if the connection ends, there is nothing to wait for
	for n := 0; n < mostGlances && u.conn.Expects(); n++ {
		_ = retry.Sleep(u.conn.ctx, glance)
	}
	if u.choose(o) {
		u.conn.Close(motive)
		time.Sleep(glance) // for the motive to get on its way
		u.conn.cut(motive)
	}
}

// scout greets one parent, and moves there if that is as good as this one and has clearly fewer
// leaves. The frame has the number of leaves here, see parent_spread.go.
func (u *uplink) scout(frame []byte) {
	here, n := binary.Uvarint(frame)
	if n <= 0 || !u.scouts.CompareAndSwap(false, true) {
		return
	}
	u.helpers.Go(func() {
		defer u.scouts.Store(false)
		if retry.Sleep(u.conn.ctx, retry.Jitter(scoutWithin, 1)) != nil || u.getsBody() {
			return
		}
		w := goal{wanted: func(*offer) bool { return true }, last: u.from.target, stagger: slowSearch + (greetingTrips+1)*u.leaf.trip(), scouts: true}
		o := u.leaf.search(u.conn.ctx, w).offer
		if o == nil {
			return
		}
		if hasFewer := uint64(o.welcome.Leaves)+max(here/8, 1) < here; hasFewer && u.isPeer(o) && !u.getsBody() {
			u.moveTo(o, errCrowded)
		} else {
			o.close()
		}
	})
}

// isPeer reports whether an offer is of another parent, which would serve the leaf as well as this one, and counts its leaves.
func (u *uplink) isPeer(o *offer) bool {
	near := o.trip <= u.leaf.trip()*3/2+asNear && len(o.welcome.Place.Chain) <= len(u.place.Load().Chain)
	counts := o.welcome.Leaves >= 0
	sameRights := reflect.DeepEqual(o.rights.saved(), u.conn.Rights().saved()) // others would cost the cache
	alike := u.isOther(o) && o.isGood() && sameRights
	return near && counts && alike
}

// getsBody reports whether a move might break off a download.
func (m *moving) getsBody() bool {
	last := time.Duration(m.body.Load())
	return last != 0 && time.Since(m.began)-last < bodyGap
}

type notingBodies struct {
	Handler
	moving *moving
}

func (h notingBodies) Received(c *Conn, frame []byte) {
	if frame[0] == KindBodies || frame[0] == KindModules || frame[0] == KindSnapshots {
		h.moving.body.Store(int64(max(time.Since(h.moving.began), 1)))
	}
	h.Handler.Received(c, frame)
}
