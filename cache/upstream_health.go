package cache

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/internal/base/silence"
	shared "github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// Each source has one health.Monitor, which hears of every call and decides whether the source answers. The
// upstream tells it what happens, and watches.follow carries out its plans.
//
// A name that has failed backs off as Policy.Recheck says, and so does the whole source once its breaker is
// open. While clients ask, one of them tries the source in each second, and a success ends the back-offs. A
// write or a hard invalidation of a name also ends its pause. So does verify, if the registry did not answer
// at all.

// monitor gives a new upstream its monitor.
func (c *Cache) monitor(u *upstream) {
	o := health.Options{Name: u.Name, Can: u.can, OnLeaf: u.parentSource != nil, Recheck: u.policy.Recheck.backoff(), Timeout: u.Timeout, HardTimeout: u.HardTimeout}
	if u.polled {
		o.Timeout, o.ProbeTimeout = shared.PolledTime, shared.PolledTime
	}
	u.health = health.New(o)
	u.follow = func(p health.Plan) { c.watches.follow(u, p) }
}

// observe tells the monitor of an event, and acts on it. The caller must hold no lock.
func (u *upstream) observe(now time.Duration, e health.Event) {
	if p := u.health.Observe(now, e); p != (health.Plan{}) {
		u.follow(p)
	}
}

// reaches reports whether this node can work for others.
func (u *upstream) reaches() bool { return u.unreached() == "" }

// unreached returns why this node does not reach the registry, or "".
func (u *upstream) unreached() string { return u.health.Unreached().Text }

// seemsDown reports whether the registry has failed or kept a call waiting since its last answer.
func (u *upstream) seemsDown(now time.Duration) bool { return u.health.Status(now).State > health.Up }

// fails reports whether the last call has failed, or the registry is down.
func (u *upstream) fails(now time.Duration) bool {
	return u.health.Status(now).State >= health.Failing
}

// backoffOf returns the back-off of e, which may be nil. There is none if the owners have changed
// since its failure, or the name was invalidated.
func (u *upstream) backoffOf(e *entry) health.Backoff {
	b := e.backoff()
	if b.Failures == 0 || e.flags.Load()&retryDue != 0 || b.At < time.Duration(u.movedAt.Load()) {
		b.Until = 0
	}
	b.Firm = b.Firm && !u.can.Replica // a try has it renew its copy
	return b
}

// backOffOld returns the back-off that follows b after an answer that was old when it came.
func (u *upstream) backOffOld(now time.Duration, b health.Backoff) health.Backoff {
	pauses := u.policy.Recheck.backoff()
	pauses.Max = max(pauses.Max, u.policy.TTL)
	b = u.health.BackOff(now, b, nil)
	b.Until = now + pauses.After(b.Failures)
	return b
}

// backingOff reports whether only a try may fetch the key of e, because the last fetch failed.
func (u *upstream) backingOff(e *entry, now time.Duration) bool {
	return u.health.Pause(now, u.backoffOf(e)) > 0
}

// callOf returns the event of a call that has ended with r. name is "" for the list.
func callOf(name string, r *reply) health.Call {
	return health.Call{Name: name, Asked: r.asked, Err: r.err, Confirmed: r.confirmedAt(), FromCopy: r.fromOwnCopy(), Try: r.try}
}

// noteAge notes whether the entry that a fetch has just made is old already.
func (u *upstream) noteAge(e *entry, r *reply) {
	if r.excluded || r.copied || r.learned {
		return
	}
	u.health.Observe(r.received, health.Confirmation{At: r.confirmedAt()})
	switch {
	case r.watch != nil:
	case e.failure != nil:
		u.health.Observe(r.received, health.OldAnswer{Relayed: r.evidence.Relayed, Until: e.nextTry + u.policy.Recheck.Max})
	case !r.aged() || !r.evidence.Relayed: // a cache in between may have old answers for other names only
		u.health.Observe(r.received, health.FreshAnswer{Confirmed: r.received})
	}
}

// PingFailed reports that a connection to a registry has ended or misses its keep-alive, or that none
// could be opened. One connection may fail alone, so the node checks the registry with a lookup. Pings
// that work are not reported, because they say nothing about lookups.
func (c *Cache) PingFailed(registryName string) { c.observe(registryName, health.PingFailed{}) }

// Connected reports that a new connection to a registry works. If the registry is down, the node checks
// it without the usual pause. It does so once per outage, because connections may work while lookups fail.
func (c *Cache) Connected(registryName string) { c.observe(registryName, health.Connected{}) }

// Recovered returns a channel that is closed when a success next ends the back-offs of a registry.
// It is nil for an unknown registry.
func (c *Cache) Recovered(registryName string) <-chan struct{} {
	if u := c.ups.Load().byName[registryName]; u != nil {
		return u.recoveries.next()
	}
	return nil
}

// Passed notes how a request to a registry has ended that went past the cache. status is 0 with an error.
func (c *Cache) Passed(registryName, path string, status int, err error) {
	c.observe(registryName, health.Passed{Path: path, Status: status, Err: err})
}

func (c *Cache) observe(registryName string, e health.Event) {
	if u := c.ups.Load().byName[registryName]; u != nil {
		u.observe(c.now(), e)
	}
}

// noteWrite is Passed for the write of a value. A refusal concerns that write alone.
func (c *Cache) noteWrite(ctx context.Context, u *upstream, name string, err error) {
	u.health.Count()
	switch {
	case err == nil:
		c.Passed(u.Name, name, http.StatusOK, nil)
	case errors.Is(ctx.Err(), context.Canceled):
	case errors.Is(err, registry.ErrWriteUnknown) || health.NoAnswer(u.failure(ctx, err)):
		c.Passed(u.Name, name, 0, err)
	}
}

// A broadcast wakes all who wait for it. The zero value is ready for use.
type broadcast struct{ waiting atomic.Pointer[chan struct{}] }

// next returns a channel that the next send closes.
func (b *broadcast) next() <-chan struct{} {
	for {
		if c := b.waiting.Load(); c != nil {
			return *c
		}
		b.waiting.CompareAndSwap(nil, new(make(chan struct{})))
	}
}

func (b *broadcast) send() {
	if c := b.waiting.Swap(nil); c != nil {
		close(*c)
	}
}

// After a reload has changed a registry's shape, clients wait for its answers, because those
// that are held may be another registry's. But if the registry seems to be down, those stand in.

// noteWait notes that a client has waited in vain until now.
func (u *upstream) noteWait(w health.Waited, now time.Duration) {
	if now-w.Since >= confirmWithin {
		u.observe(now, w)
	}
}

// standsIn reports whether an entry of a former shape is served like any stale one, after a brief wait.
func (u *upstream) standsIn(e *entry, now time.Duration) bool {
	if !u.reshaped(e) || e.mode() > registry.ModeSoft {
		return false
	}
	return !e.windows.Ended(now-e.confirmedAt()) && u.seemsDown(now)
}

// Package silence says how long a client with a copy waits. Here a call is the whole fetch of a flight,
// so a member that asks the owner, and a leaf, see a silence as well as the node that asks the source.

// Silence returns the meter of a registry, for requests that go past the cache. It counts by [Cache.Time].
func (c *Cache) Silence(registryName string) *silence.Meter {
	if u := c.ups.Load().byName[registryName]; u != nil {
		return &u.health.Silence
	}
	return new(silence.Meter)
}

// fetchMetered fetches for a flight, and notes what that shows of the source's silence.
func (fs *fills) fetchMetered(ctx context.Context, f *flight, h holding) (reply, registry.Position) {
	if f.offer != nil || f.client.Fields().Command().Task != mirror.TaskFetch { // these need no word of the source
		return f.up.mode.fetch(ctx, f, h)
	}
	meter := &f.up.health.Silence
	call := meter.Begin(fs.now())
	r, asOf := f.up.mode.fetch(ctx, f, h)
	now := fs.now()
	switch quick := now-call.Began < silence.Noticeable; {
	case r.lacksAnswer():
		meter.Unanswered(now, call)
	case r.excluded, r.spared && quick:
		meter.Forget(call)
	case r.err == nil && quick && r.confirmedAt() < call.Began: // a cache on the way has had it
		meter.Forget(call)
		meter.Heard(r.confirmedAt())
	default:
		meter.Answered(now, call)
	}
	return r, asOf
}

// lacksAnswer reports whether r is a failure without a status, or a copy that stands in for an answer.
func (r *reply) lacksAnswer() bool {
	if r.err != nil {
		return r.err.Status == 0
	}
	return r.via == precedence.Peer || r.parent != nil && r.parent.Stale
}

// Faults returns what is wrong with the registries, in config order.
func (c *Cache) Faults() (faults []registry.Fault) {
	now := c.now()
	for _, u := range c.ups.Load().all {
		faults = append(faults, c.judge(u, u.health.Report(now).Source).Faults...)
	}
	return faults
}

// dataErrors are the parts of a registry's data that cannot be read, by the name
// that they belong to. The cache leaves them out and serves the rest. Status,
// log and metrics report them to operators.
type dataErrors struct {
	registry string
	logger   *slog.Logger
	now      func() time.Duration // cache time

	any    atomic.Bool // byName is not empty
	mu     sync.Mutex  // protects byName
	byName map[string]dataError
}

// A dataError describes what is wrong with the data of a name.
type dataError struct {
	failed    bool // a fetch of the name failed, so it may not even exist
	presumed  bool // only a status blames the name, and a registry that fails as a whole sends the same
	unreached bool // the server of the name was not reached
	passing   bool // only a lookup would notice the end of the failure: it ends by itself, or another node watches the name
	wrong     string
	more      int           // for how many further names it stands
	noted     time.Duration // cache time at which it was last seen
}

// These stand in place of a name, for data errors that concern none.
const (
	ofList    = "(the list of names)"
	ofNames   = "(names in the list)"
	ofRecords = "(records)"
)

const (
	maxDataErrors    = 10_000 // the greatest number of names with a data error; those of further names are not kept
	loggedDataErrors = 20     // the greatest number of names that are logged; one line stands for the others
	shownDataErrors  = 10     // the greatest number of data errors in the status
)

// note sets what is wrong with a name now, or "" if nothing is. It logs a
// change.
func (d *dataErrors) note(name, wrong string) {
	if wrong == "" && !d.any.Load() {
		return
	}
	names, changed := d.keep(name, wrong)
	switch {
	case !changed || names > loggedDataErrors+1:
	case names == loggedDataErrors+1 && wrong != "":
		d.logger.Warn("registry: further services cannot be read in full; edgecache status counts them", "registry", d.registry)
	case wrong == "":
		d.logger.Info("registry: nothing of this service is left out any more", "registry", d.registry, "service", name)
	default:
		d.logger.Warn("registry: what cannot be read is left out", "registry", d.registry, "service", name, "error", wrong)
	}
}

// keep does that, and returns how many names have a data error, and whether this one
// has changed.
func (d *dataErrors) keep(name, wrong string) (names int, changed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	old, known := d.byName[name]
	switch {
	case !known && (wrong == "" || len(d.byName) >= maxDataErrors):
		return len(d.byName), false
	case wrong == "":
		delete(d.byName, name)
	case d.byName == nil:
		d.byName = map[string]dataError{name: {wrong: wrong, noted: d.now()}}
	default:
		d.byName[name] = dataError{wrong: wrong, noted: d.now()}
	}
	d.any.Store(len(d.byName) > 0)
	return len(d.byName), old.wrong != wrong
}

// notedBefore returns the names whose data errors were last seen before a cache time.
func (d *dataErrors) notedBefore(at time.Duration) (names []string) {
	if !d.any.Load() {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for name, old := range d.byName {
		if old.noted < at {
			names = append(names, name)
		}
	}
	return names
}

// forget drops what is wrong with a name that this node no longer asks the
// registry for. It logs nothing, because the name may be as it was.
func (d *dataErrors) forget(name string) {
	if !d.any.Load() {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.byName, name)
	d.any.Store(len(d.byName) > 0)
}

// forgetAbsent drops the failures of names that have turned out not to exist.
// Nobody fetches these again.
func (d *dataErrors) forgetAbsent(absent func(name string) bool) {
	if !d.any.Load() {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.byName, func(name string, old dataError) bool { return old.failed && absent(name) })
	d.any.Store(len(d.byName) > 0)
}

// forgetPresumed drops the failures up to a cache time for which only a status has blamed a name.
func (d *dataErrors) forgetPresumed(until time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.byName, func(_ string, old dataError) bool { return old.presumed && old.noted <= until })
	d.any.Store(len(d.byName) > 0)
}

// forgetUnlisted drops the data errors of the names that a watch's whole state lacks. A name that
// could never be read has no entry, whose deletion would do that.
func (d *dataErrors) forgetUnlisted(listed map[string]report) {
	for _, name := range d.notedBefore(forever) {
		if _, ok := listed[name]; !ok && name != ofList && name != ofNames {
			d.forget(name)
		}
	}
}

// noteOddNames sets how many entries of the registry's list cannot be names, and why the first cannot.
func (d *dataErrors) noteOddNames(n int, first string) {
	d.note(ofNames, health.Clip(first))
	d.mu.Lock()
	defer d.mu.Unlock()
	if known, ok := d.byName[ofNames]; ok {
		known.more = max(n-1, 0)
		d.byName[ofNames] = known
	}
}

// failsAsWhole reports whether a failed fetch says nothing about its name, whatever its status: it
// was a poll of all names, or the registry is down.
func (u *upstream) failsAsWhole(err *registry.UpstreamError) bool {
	return err != nil && !err.NameOnly && (u.polled || !u.reaches())
}

// noteReply sets the data errors of a name after a fetch. foreign says that another node owns it.
func (d *dataErrors) noteReply(name string, r *reply, foreign bool) {
	switch {
	case r.err == nil && r.rec != nil:
		d.note(name, describeDataErrors(r.rec.DataErrors))
	case r.err == nil: // the name is gone, or its record was confirmed, which never happens to one with data errors: see registry.Revision.Incomplete
		d.note(name, "")
	case r.err != nil && health.IsNameError(r.err):
		d.note(name, health.ReasonOf(r.err).Text)
		d.noteFailed(name, r.err, foreign)
	}
}

// noteFailed notes that the data error of a name is a failed fetch, and how it failed.
func (d *dataErrors) noteFailed(name string, err *registry.UpstreamError, foreign bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if known, ok := d.byName[name]; ok {
		known.failed, known.presumed, known.unreached = true, !err.NameOnly, health.NoAnswer(err)
		known.passing = err.Harmless || foreign && !known.unreached
		d.byName[name] = known
	}
}

// unreached reports whether the server of none of these names was reached.
func (d *dataErrors) unreached(names []string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, name := range names {
		if !d.byName[name].unreached {
			return false
		}
	}
	return true
}

func describeDataErrors(list []registry.DataError) string {
	switch len(list) {
	case 0:
		return ""
	case 1:
		return health.Clip(list[0].String())
	}
	return health.Clip(fmt.Sprintf("%s (and %d more)", list[0], len(list)-1))
}

// status returns how many names have a data error, and the first of these data errors.
func (d *dataErrors) status() (names int, shown []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.now()
	maps.DeleteFunc(d.byName, func(_ string, old dataError) bool { return old.passing && now-old.noted > health.Lapse })
	d.any.Store(len(d.byName) > 0)
	for name, known := range d.byName {
		shown = append(shown, name+": "+known.wrong)
		names += 1 + known.more
	}
	slices.Sort(shown)
	return names, shown[:min(len(shown), shownDataErrors)]
}
