package cache

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// An upstream knows how its source can be watched, and which watches run. The part watches runs them.
//
// A watch does not count as working while its registry is down. A watch of all names that is still reading its
// first list counts as working, for as long as a sign of life would keep answers fresh.

// watched reports whether the registry is to be watched, and can be.
func (u *upstream) watched() bool { return u.Watch && u.can.Watch }

const allNames = ""

// declinesWatch reports whether the source has found out that it has nothing to
// watch with. Its answers then keep their TTL, as without a watch.
func (u *upstream) declinesWatch() bool {
	s, ok := u.Source.(interface{ DeclinesWatch() bool })
	return ok && s.DeclinesWatch()
}

// watchOf returns the watch that covers a name, or nil.
func (u *upstream) watchOf(name string) *watch {
	if !u.can.Watch || !u.Watch {
		return nil
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.watches[u.watchedName(name)]
}

// watchesEach reports whether each name needs a watch of its own.
func (u *upstream) watchesEach() bool { return u.watched() && !u.can.WatchAll }

// watchedWhole reports whether a watch of this node follows all names.
func (u *upstream) watchedWhole(now time.Duration) bool {
	w := u.watchOf(allNames)
	return w != nil && w.live(now)
}

func (u *upstream) watchCount() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.watches)
}

// watchedName returns the name of the watch that would cover a name.
func (u *upstream) watchedName(name string) string {
	if u.can.WatchAll {
		return allNames
	}
	return name
}

// watchError returns what is wrong with the watches of the registry, if anything. The
// registry may answer lookups all the same.
func (u *upstream) watchError() fault.Reason {
	if why := u.list.lastError.reason(); why.Text != "" {
		return why
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, w := range u.watches {
		if why := w.lastError.reason(); why.Text != "" {
			return why
		}
	}
	return fault.Reason{}
}

// A crowdedSource may have more watches than it can run at a time. Crowded says so
// for operators, or returns nil.
type crowdedSource interface{ Crowded() error }

func (u *upstream) crowded() error {
	if s, ok := u.Source.(crowdedSource); ok {
		return s.Crowded()
	}
	return nil
}

// watchFailed tells the monitor that a watch has ended, and returns the reason.
func (u *upstream) watchFailed(now time.Duration, err error) *registry.UpstreamError {
	if err == nil {
		err = errors.New("the watch ended")
	}
	failed := u.failure(u.ctx, err)
	u.observe(now, health.Call{Err: failed})
	return failed
}

func (u *upstream) watchesWhere(match func(*watch) bool) (found []*watch) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, w := range u.watches {
		if match(w) {
			found = append(found, w)
		}
	}
	return found
}

// watchErrorOf returns what is wrong with a watch whose last round rests on e, or
// nil.
func (u *upstream) watchErrorOf(e registry.Evidence) *registry.UpstreamError {
	if !e.Stale {
		return nil
	}
	return &registry.UpstreamError{Registry: u.Name, Err: errOldAnswer}
}

// mayWatch reports whether a watch of the registry can have this name.
func (u *upstream) mayWatch(name string) bool {
	if u.can.WatchAll {
		return name == allNames
	}
	return registry.CheckName(name) == nil && u.covers("", name)
}

// needLocked returns the need of a name, and adds it if it is new. The lock is
// u.mu.
func (u *upstream) needLocked(name string) (n *need, added bool) {
	if n = u.needs.byName[name]; n != nil {
		return n, false
	}
	if u.needs.byName == nil {
		u.needs.byName = map[string]*need{}
	}
	n = &need{}
	u.needs.byName[name] = n
	u.needs.reopen(name)
	return n, true
}

// needed reports whether this node has a name watched.
func (u *upstream) needed(name string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.needs.byName[name] != nil
}

// watching returns what this node and the members in g, which may be nil, do for the registry.
func (u *upstream) watching(g *ownership.Group) health.Watching {
	runs := u.watchCount() > 0
	w := health.Watching{Watched: u.watched(), Unseen: runs && !u.polls() && !u.can.Local,
		Shared: g.Shared(), PeerHangs: hangsForPeer(g), ExcludesAnyName: u.excludes(health.AnyName)}
	w.PeerReaches = g != nil && slices.ContainsFunc(g.All, func(peer ownership.Worker) bool { return !peer.Self && peer.Reaches })
	if s, ok := u.Source.(interface{ Pause() time.Duration }); ok && runs && !u.declinesWatch() {
		w.Polls, w.Pause = true, s.Pause()
	}
	return w
}

// inventedName returns a name that the source does not exclude, so that a check of it makes a call.
func (u *upstream) inventedName() string {
	if s, ok := u.Source.(interface{ NameEndingIn(word string) string }); ok && u.excludes(health.AnyName) {
		return s.NameEndingIn(health.AnyName)
	}
	return health.AnyName
}

func (u *upstream) learns() bool {
	return !u.merges() && !u.can.Ordered && u.Kind != registry.KindResponse
}

// unfollowed reports whether a watch or a feed that should follow a name does not.
func (u *upstream) unfollowed(name string) bool {
	if u.lapsedFeed.Load() != nil {
		return true
	}
	if !u.watched() {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.needs.short == 0 {
		return false
	}
	n := u.needs.byName[u.watchedName(name)]
	return n != nil && n.short
}

// fallbackReason returns why the freshness of the registry, or of some of its
// names, is shortened, or "".
func (u *upstream) fallbackReason() string {
	if l := u.lapsedFeed.Load(); l != nil {
		return fmt.Sprintf("feed %s does not bring all changes", l.Feed)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	switch {
	case u.needs.short == 0:
		return ""
	case u.can.WatchAll:
		return "its watch for changes does not work"
	}
	return fmt.Sprintf("the watch for changes does not work for %d of its names", u.needs.short)
}

// An omitter is a source that leaves out records which no lookup would report, such as those
// without a name. LeftOut counts them as of its last answer, and makes no call. first may have
// a line for each kind of reason.
type omitter interface {
	LeftOut() (records int, first error)
}

// leftOut is like [dataErrors.status], but includes what the source leaves out.
func (u *upstream) leftOut() (n int, shown []string) {
	// The first failures of an outage look like those of single names, and nobody may fetch these again.
	outageUntil := u.health.ClosedAt()
	if !u.reaches() {
		outageUntil = forever
	}
	u.dataErrors.forgetPresumed(outageUntil)
	list := u.list.newest.Load()
	if list != nil && list.copy != nil && u.watchOf(allNames) == nil {
		u.dataErrors.forget(ofNames) // a peer reads the list, so only that peer would see it mended
		return u.dataErrors.status()
	}
	n, shown = u.dataErrors.status()
	if source, ok := u.Source.(omitter); ok {
		if records, first := source.LeftOut(); first != nil {
			kinds := strings.SplitN(first.Error(), "\n", max(records, 1))
			for i, why := range kinds {
				kinds[i] = ofRecords + ": " + health.Clip(why)
			}
			n, shown = n+records, append(kinds, shown...)
		}
	}
	return n, shown[:min(len(shown), shownDataErrors)]
}

// A polled source has no call for one name, like an adapter without a lookup. Its lookups read its last poll,
// which costs nothing, or wait for a new one, which downloads the whole registry. So:
//
//   - The source times and paces its polls. A lookup has neither a timeout nor a turn at the rate.
//   - A fetch takes the last poll, and demands a newer one only if fills.assess refuses the answer.
//   - While a watch works, its last poll is fresh on all members, even if it has taken longer than a TTL.
//   - The other members leave the polling to the owner, unless a client would get nothing otherwise.

// pollsHere reports whether the source is polled, and this node's watch works or starts.
func (u *upstream) pollsHere(now time.Duration) bool {
	if !u.polled {
		return false
	}
	p, _ := u.watchOf(allNames).progress(now)
	return p != watchFails
}

// tellOfHang tells the source if the registry hangs for a member in g, which may be nil. A member that has
// never polled cannot know how slow the registry is, and would wait a minute on a dead connection.
func (u *upstream) tellOfHang(g *ownership.Group) {
	if s, ok := u.Source.(interface{ HangsForPeer() }); ok && hangsForPeer(g) {
		s.HangsForPeer()
	}
}

// pollMustFollow returns the cache time after which a poll must have begun to count against held,
// which may be nil. r is what the last poll has said.
func (u *upstream) pollMustFollow(held *entry, r *reply) time.Duration {
	switch {
	case !u.polled || !held.known():
		return 0
	case held.empties > 0 && u.graceOver(held, r.received): // one poll must not confirm itself
		return held.emptySince
	case held.provisional > 0:
		return held.confirmed + provisionalPauses[0]/2
	case r.unchanged, r.absent && held.rec == nil:
		return 0
	case r.rec != nil && held.rec != nil && r.hash == held.rec.Hash():
		return 0
	}
	return held.confirmedAt() - time.Millisecond // a peer or another poll has brought a newer state, and that very poll will do
}
