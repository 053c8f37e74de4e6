package gossip

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/gossip/transport"
)

const (
	logAgain   = time.Minute      // then an address that is still not reached is logged again
	refusedFor = 10 * time.Second // so long after its last refusal, a node counts as refused
)

// unreached has the addresses at which nobody answers, or where somebody
// answers and refuses this node.
type unreached struct {
	mu  sync.Mutex // protects the field below
	why map[string]failure
}

// A failure describes the last failed try to reach an address.
type failure struct {
	last, logged time.Time
	refused      bool // the log says that the peer refuses this node, or is none
	err          error
}

// noteUnreached notes that an address was not reached. It logs that at most
// once in logAgain, but a refusal at once, even if nobody answered there a moment
// ago.
func (d *dialer) noteUnreached(address string, err error) {
	u := &d.unreached
	u.mu.Lock()
	defer u.mu.Unlock()
	now, refused := time.Now(), transport.Refused(err)
	if before, ok := u.why[address]; ok && now.Sub(before.logged) < logAgain && (before.refused || !refused) {
		u.why[address] = failure{now, before.logged, before.refused, err}
		return
	}
	if u.why == nil {
		u.why = map[string]failure{}
	}
	maps.DeleteFunc(u.why, func(_ string, f failure) bool { return now.Sub(f.last) > 2*logAgain }) // nobody dials there any more
	u.why[address] = failure{now, now, refused, err}
	d.log.Warn("gossip: peer not reached; it is tried again", "address", address, "err", err)
}

// noteReached notes that a peer answers at an address.
func (d *dialer) noteReached(address string) {
	u := &d.unreached
	u.mu.Lock()
	defer u.mu.Unlock()
	if _, ok := u.why[address]; ok {
		delete(u.why, address)
		d.log.Info("gossip: peer reached", "address", address)
	}
}

// byNodes reports whether nodes answer at the addresses that may have a cluster, and
// nodes that have none. Another program there does not count.
func (u *unreached) byNodes() (attached, unattached bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, f := range u.why {
		if time.Since(f.last) < refusedFor && transport.NodeAnswered(f.err) {
			none := errors.Is(f.err, transport.ErrUnattached)
			attached, unattached = attached || !none, unattached || none
		}
	}
	return attached, unattached
}

// refused returns the errors of addresses where somebody answers, but refuses
// this node or is not a peer.
func (u *unreached) refused() (list []string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, f := range u.why {
		if time.Since(f.last) < refusedFor && transport.Refused(f.err) {
			list = append(list, f.err.Error())
		}
	}
	slices.Sort(list)
	return list
}

// failsWith reports whether some address has just failed with an error.
func (u *unreached) failsWith(target error) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, f := range u.why {
		if time.Since(f.last) < refusedFor && errors.Is(f.err, target) {
			return true
		}
	}
	return false
}
