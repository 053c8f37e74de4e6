package cache

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
	"golang.org/x/time/rate"
)

// Type mirrors has what the mirrors of a node share, and each has a mirrorMode that fetches and stores its
// responses.

// mirrors hold what the mirrors of a node share, and what outlasts their reloads.
type mirrors struct {
	*fills
	bodies     *bodies.Store
	replicator *replicator // nil: this node is no member, or has no store
	shown      shownHeaders
	invalidate invalidateFunc

	peerFetches   chan struct{} // see maxPeerFetches
	peerFetchedAt atomic.Int64  // when a peer last sent a variant

	unanswered  unanswered
	untold      untoldRefusals
	paced       pacedPurges
	recalled    map[registry.Ask]recalled   // the order lock protects it
	credentials map[string]*heldCredentials // by registry; likewise
	traces      traces
}

// An invalidateFunc is Cache.invalidate.
type invalidateFunc func(ctx context.Context, inv *registry.Invalidation) (registry.Position, error)

func newMirrors(fs *fills, invalidate invalidateFunc) *mirrors {
	ms := &mirrors{fills: fs, invalidate: invalidate, peerFetches: make(chan struct{}, maxPeerFetches), recalled: map[registry.Ask]recalled{}}
	ms.unanswered.changed, ms.unanswered.byMember = newSignal(), map[uint64]*backlog{}
	ms.untold.tags, ms.credentials = map[refusalsFor]map[string]struct{}{}, map[string]*heldCredentials{}
	ms.traces.hashes = map[uint64]struct{}{}
	ms.paced.turns = rate.NewLimiter(pacedPerSecond, pacedBurst)
	ms.bodies = newBodies(&fs.opts, fs.disk, ms.loseBody)
	if fs.disk != nil {
		fs.disk.bodies = ms.bodies
	}
	ms.replicator = newReplicator(ms)
	return ms
}

// newMode makes u a mirror. The caller sets the route.
func (ms *mirrors) newMode(u *upstream) *mirrorMode {
	m := &mirrorMode{mirrors: ms}
	u.mode, u.mirror = m, m
	if u.Overrides.RefreshAhead == nil { // an origin expects no request that no client has made
		u.policy.RefreshAhead = 0
	}
	u.refreshed = u.policy.RefreshAhead > 0
	u.HardTimeout = 0      // a lookup with a copy stops waiting by itself, see httpLookup.await
	u.scope.anyName = true // a mirror checks its own paths
	return m
}

// knownReusable reports whether this node or a peer has seen a TTL on a response.
// Any other response may not reach the peer, whose own fetch would then be the second
// request for a URL that may work only once.
func (ms *mirrors) knownReusable(a registry.Ask) bool {
	e := ms.mem.peek(a.Key)
	ms.order.Lock()
	defer ms.order.Unlock()
	f := ms.flights[a.Key]
	seenHere := e.record() != nil && e.reusable()
	offered := f != nil && f.offered.Load()
	return a.Younger >= 0 || seenHere || offered
}

// giveOwner sends the owner the first response that this node has fetched for a name, if that is fresh.
// The other members then find it there at once, while an offer would wait for others.
func (ms *mirrors) giveOwner(f *flight, h holding, out outcome) {
	fetched := out.stored && out.firsthand
	isFirst := !h.known && fetched
	if isFirst && f.up.shareable(f.key.Name, out.entry) && !ms.peers.owns(f.up, f.key.Name) {
		ms.opts.Members.Push([]registry.Ask{{Key: f.key, Source: f.up.fingerprint, Member: ms.replicator.ownerOf(f.key)}})
	}
}

// storeCopyLocked stores the copy of a member outside any flight.
func (ms *mirrors) storeCopyLocked(u *upstream, key registry.Key, held *entry, r reply, asOf registry.Position) outcome {
	out := ms.entries.storeLocked(u, key, held, r, nil, asOf)
	if ms.disk != nil && held.record() == nil {
		ms.disk.outdateUnheldLocked(u, held, &r, nil, out)
	}
	ms.refresher.scheduleLocked(u, out)
	ms.entries.makeRoomLocked(u, held, out)
	ms.replicator.noteStoredLocked(u, held, &r, out)
	return out
}

// holdBody returns a hold on the body of rec, or nil if rec refers to none.
func (ms *mirrors) holdBody(ctx context.Context, u *upstream, rec *registry.Record, r *reply) (*bodies.Download, error) {
	id := mirror.BodyOf(rec).ID
	if id == "" {
		return nil, nil //nolint:nilnil // there is nothing to hold
	}
	download, err := ms.bodies.Hold(registry.Key{Registry: u.Name, Name: rec.Key.Name}, id)
	if err == nil || !r.copied {
		return download, err
	}
	return ms.downloadFromPeer(ctx, u, rec, r)
}

// mirrorMode is the mode of a source of HTTP responses. A response is made for one request, a URL may
// work only once, and a body may still be arriving when clients begin to read it.
type mirrorMode struct {
	*mirrors
	route mirrorRoute
	// grace is how much longer the lookups of a leaf wait at most. The parent may send its copy
	// only when its own timeout is over.
	grace time.Duration
}

// A mirrorRoute is the way by which a mirror gets responses: memberRoute, or parentRoute on a leaf.
type mirrorRoute interface {
	fetch(ctx context.Context, f *flight, h holding) (reply, registry.Position)
	// refetch is for a response whose body could not be had.
	refetch(ctx context.Context, f *flight, h holding) (reply, registry.Position)
	// previewLocked makes the entry that callers get while the body arrives, and does not store it.
	previewLocked(f *flight, held *entry, r *reply, asOf registry.Position) outcome
	storeLocked(u *upstream, f *flight, held *entry, r reply, have *registry.Record, asOf registry.Position) outcome
}

// A mirrorFlight is what a flight has if it fetches a response.
type mirrorFlight struct {
	client   *mirror.Ticket   // of the request that has begun it; nil: none has
	offered  atomic.Bool      // a peer has seen a response to the key that all may have
	download *bodies.Download // the hold on the body, which fetch passes to store; nil: the record needs none
}

func (m *mirrorMode) lookup(ctx context.Context, u *upstream, q *registry.Query, e *entry, _ freshness.Verdict, now, until time.Duration) (f found) {
	l := httpLookup{mirrorMode: m, u: u, q: q, until: until, held: e}
	if !l.serveHead(now, &f) {
		l.answer(ctx, &f)
	}
	return f
}

func (m *mirrorMode) scan(_ context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, _, _ time.Duration) (f found, ok bool) {
	ok = m.answerGlance(u, q, e, v, &f)
	return f, ok
}

var errPersonal = errors.New("only a client with the credential can fetch this, and only from the origin")

var errNoHeaders = errors.New("only a client with the same headers can fetch this")

func (*mirrorMode) admitLocked(ctx context.Context, f *flight, w wanted, held *entry) error {
	u, name := f.up, f.key.Name
	hasHeaders := w.private || mirror.HasTicket(ctx, name)
	switch {
	case u.personal(name) && !w.private && w.offer == nil, u.local(name) && u.parentSource != nil:
		return errPersonal
	case w.offer == nil && u.needsClient(name) && !hasHeaders:
		return errNoHeaders
	}
	f.client, f.alone, f.persists = mirror.TicketIn(ctx, name), !u.shareable(name, held), true
	return nil
}

// fetch gets a response, and a hold on its body if that is too large or slow to be in the record. If
// the body cannot be had, the record is useless, and a whole response is asked for.
func (m *mirrorMode) fetch(ctx context.Context, f *flight, h holding) (r reply, asOf registry.Position) {
	if f.offer != nil {
		r, asOf = f.offer.reply, f.offer.asOf
	} else {
		r, asOf = m.route.fetch(ctx, f, h)
	}
	if r = r.unlessCut(f.up, h); r.copied && r.rec != nil && f.offer == nil { // see also httpLookup.fetchFromPeer
		r.surplus = m.replicator.lacksRoomFor(r.rec)
	}
	download, err := m.holdBody(ctx, f.up, r.record(h.have), &r)
	if err != nil && f.offer == nil {
		h.have = nil
		r, asOf = m.route.refetch(ctx, f, h)
		download, err = m.holdBody(ctx, f.up, r.record(nil), &r)
	}
	switch {
	case errors.Is(err, ask.ErrNoBody):
		return r.passing(), asOf
	case err != nil:
		return r.broken(f.up, err, m.now()), f.asOf
	}
	f.download = download
	return r, asOf
}

func (m *mirrorMode) askBeyondOwner(ctx context.Context, f *flight, h holding) (reply, registry.Position) {
	if r, asOf, ok := m.replicator.ask(ctx, f, h); ok {
		return r, asOf
	}
	if !f.direct && f.mayWorkOnce(h) && m.peers.needsOwner(f) {
		return m.askOriginBeforeOwner(ctx, f, h)
	}
	return m.askSource(ctx, f, h.have)
}

// mayWorkOnce reports whether a client waits for a response of which this node knows nothing. The first request
// for that must be this node's own, because an owner hands on only what is fresh.
func (f *flight) mayWorkOnce(h holding) bool { return f.up.can.Exact && f.insists && !h.known }

// headStart lets a member's request reach the origin before that of the owner.
const headStart = 250 * time.Millisecond

// trustsRefusalAt returns when the origin counts as silent to this node. Until then, it may only have refused the owner for being second.
func (f *flight) trustsRefusalAt() time.Duration { return f.started + mirror.LeastFallbackTimeout }

// askOriginBeforeOwner is for a member that seems to have lost the origin, and may be wrong about that.
func (m *mirrorMode) askOriginBeforeOwner(ctx context.Context, f *flight, h holding) (reply, registry.Position) {
	ofOrigin, leaveOrigin := context.WithCancel(ctx)
	ofOwner, leaveOwner := context.WithCancel(ctx)
	defer leaveOwner()
	var owners reply
	var ownersAsOf registry.Position
	copied, done := false, make(chan struct{})
	hedge := time.AfterFunc(headStart, func() {
		defer close(done)
		if f.client.Answered() {
			return
		}
		owners, ownersAsOf, copied = m.askFailoverOwner(ofOwner, f, h)
		if copied && mirror.IsNegative(owners.rec) {
			_ = retry.Sleep(ofOrigin, f.trustsRefusalAt()-m.now()) // it ends early with this node's own call
		}
		if copied && !f.client.Answered() {
			leaveOrigin()
		}
	})
	r, asOf := m.askSource(ofOrigin, f, h.have)
	leaveOrigin()
	if r.err == nil {
		leaveOwner()
	}
	if !hedge.Stop() {
		<-done
	}
	if r.err != nil && copied {
		return owners, ownersAsOf
	}
	return r, asOf
}

func (m *mirrorMode) callAdapter(ctx context.Context, f *flight, have *registry.Record) (*registry.Record, error) {
	rec, err := f.up.Source.Lookup(bodies.With(ctx, m.bodies), f.up.upstreamName(f.key.Name), have)
	if failed, ok := errors.AsType[*registry.UpstreamError](err); ok && failed.Status != 0 && !failed.Harmless {
		ofURL := *failed // some URLs that fail must not open the breaker for all others
		ofURL.NameOnly = true
		return rec, &ofURL
	}
	return rec, err
}

// noteResult notes no data error: a URL may hold a secret, and one that fails says nothing of the origin's data.
func (*mirrorMode) noteResult(_ *flight, r reply) (firsthand bool) { return r.err == nil }

func (m *mirrorMode) store(ctx context.Context, f *flight, h holding, r reply, asOf registry.Position) outcome {
	asOf = m.applyImplicitPurge(ctx, f, h, &r, asOf)
	forgetReport(f, &r)
	seen, arriving := m.mem.peek(f.key), r.record(h.have)
	m.moveAside(ctx, f, arriving, seen)
	r.unread = m.bringsUnreadList(f, &r) // now, because a client that reads a growing body has left the flight too
	if f.download != nil {
		return m.followBody(ctx, f, h, r, asOf, f.download)
	}
	var replaced *entry
	out := m.storeReply(f, r, h.have, asOf, func(u *upstream, f *flight, held *entry, r reply, have *registry.Record, asOf registry.Position) outcome {
		replaced = held
		return m.storeLocked(u, f, held, r, have, asOf)
	})
	if replaced != seen { // a flight for a third variant has ended meanwhile
		m.moveAside(ctx, f, arriving, replaced)
	}
	m.giveOwner(f, h, out)
	return out
}

func (m *mirrorMode) storeLocked(u *upstream, f *flight, held *entry, r reply, have *registry.Record, asOf registry.Position) outcome {
	if f.receiving != nil && m.retiredLocked(u) {
		return outcome{result: "failed"}
	}
	if r.unread && r.rec != nil && m.outranksUnreadLocked(u, held, r.rec) {
		return m.keepReadListLocked(held, r.rec)
	}
	if r.copied && m.formerShapeLocked(u) {
		asOf = min(asOf, f.asOf) // the copy is of the former shape, however late it has come
	}
	if r.err != nil && m.gens.ModeSince(f.key, nil, f.asOf) > registry.ModeNone {
		before := *r.err
		before.Harmless, r.err = true, &before // a write since then may show that the origin is back
	}
	if !r.copied {
		r.via = precedence.Origin
	}
	r.final = true // most writes leave most responses below their prefixes as they are
	return m.route.storeLocked(u, f, held, r, have, asOf)
}

// refusal returns an error while the origin of a mirror refuses the credential for all clients.
// m may be nil.
func (m *mirrorMode) refusal(name string) error {
	if m == nil || m.opts.Refusal == nil {
		return nil
	}
	return m.opts.Refusal(name)
}

// followBody ends the first step of a flight, and has the second one follow. If the body is there
// already, or has failed, it takes both at once.
func (m *mirrorMode) followBody(ctx context.Context, f *flight, h holding, r reply, asOf registry.Position, download *bodies.Download) outcome {
	if isOver(download) {
		return m.storeWhenWhole(f, h, r, asOf, download)
	}
	if r.unchanged { // it confirms the record of another flight
		r.rec, r.unchanged = unsealed(h.have), false
	}
	download.SetRest(m.restOf(ctx, f.up, &r), f.forPeer)
	out := m.beginReceiving(f, r, asOf, download)
	m.giveOwner(f, h, out)
	if other, known, theirs := m.peersBody(ctx, f, h, &r); theirs != nil {
		download.Drop()
		r, asOf, download = other, known, theirs
		download.SetRest(m.restOf(ctx, f.up, &r), f.forPeer)
		out = m.beginReceiving(f, r, asOf, download)
	}
	if !m.spawn(func() { m.storeWhenWhole(f, h, r, asOf, download) }) {
		download.Release()
	}
	return out
}

// beginReceiving returns what the callers of a flight get while the body arrives.
func (m *mirrorMode) beginReceiving(f *flight, r reply, asOf registry.Position, download *bodies.Download) (out outcome) {
	u := f.up
	if !r.copied {
		r.rec = unsealed(r.rec) // the reply's own record is sealed when it is stored, while clients read this one
		r.setKey(u, f.key)
	}
	fits := m.hasRoomFor(r.rec)
	m.shown.note(f.key.Name)
	m.order.Lock()
	defer m.order.Unlock()
	out = m.route.previewLocked(f, m.mem.peek(f.key), &r, asOf)
	out.stored, out.retries, out.copied, out.firsthand = fits, r.retries, r.copied, r.firsthand
	stalled := func() bool { return download.Silence() > u.silenceTimeout() }
	f.receiving, f.disk = &receiving{out.entry, stalled}, diskUnasked // other flights may write to the disk meanwhile
	return out
}

// storeWhenWhole takes the second step of a flight.
func (m *mirrorMode) storeWhenWhole(f *flight, h holding, r reply, asOf registry.Position, download *bodies.Download) outcome {
	defer download.Release()
	r = m.awaitBody(m.ctx, f.up, r, h, download)
	out := m.storeReply(f, r, h.have, asOf, m.storeLocked)
	if m.disk != nil && !out.stored {
		m.disk.orphanUnless(r.rec, nil)
	}
	m.giveOwner(f, h, out)
	return out
}

// memberRoute leads to the origin, or to the owner or the replicas of a name.
type memberRoute struct {
	*mirrors
	replicator *replicator
}

// fetch asks no peer for a copy if that fails, because each lookup chooses its own, see httpLookup.fallBack.
func (via memberRoute) fetch(ctx context.Context, f *flight, h holding) (reply, registry.Position) {
	if task := f.client.Fields().Command().Task; task != mirror.TaskFetch {
		return via.replyToCommand(f, task), f.asOf
	}
	ctx = via.sinceInvalidation(ctx, f, h)
	r, asOf, _ := via.askOwnerOrSource(ctx, f, h)
	if r.err != nil && errors.Is(r.err, errOwnerLacks) && f.insists { // the owner hands on no response that is for one client
		r, asOf = via.askSource(ctx, f, h.have)
	}
	unreached := r.err != nil && !r.err.NameOnly
	if unreached && !f.delegated.Load() && !via.wouldGoUnread(f) && via.mayFailOver(ctx, f, r.err) {
		other, known, ok := via.askFailoverOwner(ctx, f, h)
		if ok {
			return other, known
		}
	}
	if !f.direct {
		via.backOffFromPeers(ctx, &r)
	}
	return r, asOf
}

func (via memberRoute) refetch(ctx context.Context, f *flight, h holding) (reply, registry.Position) {
	return via.askSource(ctx, f, h.have)
}

func (via memberRoute) previewLocked(f *flight, held *entry, r *reply, asOf registry.Position) outcome {
	n := via.entries.entryOfLocked(f.up, f.key, held, r, via.entries.indexedLocked(held, *r), asOf)
	return outcome{entry: n, result: "changed", fwdStatus: 200, current: r.isCurrent(n, n.windows.Fresh)}
}

func (via memberRoute) storeLocked(u *upstream, f *flight, held *entry, r reply, have *registry.Record, asOf registry.Position) outcome {
	out := via.entries.storeLocked(u, f.key, held, r, have, asOf)
	r.replaces = have != nil
	via.replicator.noteStoredLocked(u, held, &r, out)
	return out
}

// outlivesOutage reports whether a stranger's copy is older than stale_if_error.
func (e *entry) outlivesOutage(age time.Duration) bool {
	return mirror.IsStrangersCopy(e.rec) && age > strangersCopyLasts(e.windows)
}

// An Origin is the source of a mirror on a member.
type Origin interface {
	Rules
	// Naming returns the options by which the mirror names requests.
	Naming() *mirror.Options
	// Keeps reports whether the source would have stored a response as it is, so that no change of
	// the configuration concerns it.
	Keeps(rec *registry.Record) bool
	// WindowSources says to people what has set the TTL of a response, and what its time in an
	// outage; "" stands for the registry's settings.
	WindowSources(rec *registry.Record) (fresh, served string)
	// Grant answers a claim from the ledger of this node.
	Grant(c mirror.Claim) mirror.Grant
	// MaxBody returns the length of the longest body that may be stored, or 0 for any.
	MaxBody() int64
	// Resume returns the body of a record from an offset on. before has the bytes up to there, or is nil.
	// The first Read is the last call that needs it.
	Resume(ctx context.Context, rec *registry.Record, offset int64, before io.Reader) (io.ReadCloser, error)
	// FetchRange carries out a [mirror.TaskRange].
	FetchRange(ctx context.Context, name string) error
}

// The cache carries out each [mirror.Command]. A report needs a flight, so that it is ordered with the fetches
// of its name.
//
// The source of a web site has a ledger, which answers each [mirror.Claim]. All members use that of the member
// that owns ledgerName, and their own only if that member gives no answer.

const (
	ledgerName = "#ledger"
	// claimTimeout bounds each question to other members. No client waits for a claim.
	claimTimeout = 2 * time.Second
)

// Claim asks whether the stranger of a web site may fetch a name. ctx has the ticket with the command, for the
// name of [mirror.ClaimName]. Only a leaf needs a flight for that, because it has no other way to its parent.
func (c *Cache) Claim(ctx context.Context, q *registry.Query) mirror.Grant {
	if u := c.ups.Load().byName[q.Registry]; u != nil && u.parentSource == nil {
		return c.mirrors.answerClaim(u, registry.Key{Registry: u.Name, Name: q.Name}, mirror.TicketIn(ctx, q.Name).Fields().Command())
	}
	a, err := c.Lookup(ctx, q)
	if err != nil {
		return 0
	}
	return mirror.GrantIn(a.Record)
}

// FetchRange has the origin cut a range for the client of a leaf. ctx has the ticket with the [mirror.TaskRange], and that
// gets the response, if there is one. No node stores anything, so this takes no flight.
func (c *Cache) FetchRange(ctx context.Context, key registry.Key) {
	u := c.ups.Load().byName[key.Registry]
	if u == nil || u.local(key.Name) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, u.Timeout)
	defer cancel()
	switch {
	case u.parentSource != nil:
		_, _ = c.opts.Parent.Ask(ctx, u.question(ctx, key)) // the response precedes the answer, which says nothing
	case u.Origin != nil:
		turn := ratelimit.TicketFor(anyPeer)
		u.paceOne(ctx, &turn, u.Timeout)
		_ = u.Origin.FetchRange(ctx, key.Name) // without a response, the client gets that of its fetch
	}
}

// replyToCommand returns the reply of a flight that is not to ask the origin, see [mirror.Command].
func (ms *mirrors) replyToCommand(f *flight, task mirror.Task) reply {
	marker := mirror.KeepStored(f.key.Name)
	switch {
	case task == mirror.TaskClaim:
		marker = ms.answerClaim(f.up, f.key, f.client.Fields().Command()).Record(f.key.Name)
	case task.Reports():
		marker = mirror.HitForPass(f.key.Name, mirror.ReasonStatus)
	}
	marker.Wishes.TTL = 0
	now := ms.now()
	return reply{rec: marker, asked: now, received: now, firsthand: true}
}

// forgetReport follows applyImplicitPurge. A report is stored only if it is certain, so that it outranks a
// fetch that is under way. Any other has been checked with the origin, and what it ends has been purged.
func forgetReport(f *flight, r *reply) {
	fields := f.client.Fields()
	task := fields.Command().Task
	certain := task == mirror.TaskGone && fields.AreStrangers()
	if task.Reports() && !certain && r.rec != nil && !r.copied {
		r.rec, r.forOneClient = mirror.KeepStored(f.key.Name), true
	}
}

// answerClaim answers the claim of this member or of a leaf. That node may lack the stranger's copy,
// and so cannot know that its visitor has got another page, which is a better cause.
func (ms *mirrors) answerClaim(u *upstream, key registry.Key, e mirror.Command) mirror.Grant {
	grant := ms.askLedger(u, key, e.Claim)
	if grant != mirror.Granted && e.Size > 0 && ms.anyCopyDiffers(u, key, e.Size) {
		return ms.askLedger(u, key, mirror.Claim{Cause: mirror.CauseChange})
	}
	return grant
}

func (ms *mirrors) askLedger(u *upstream, key registry.Key, c mirror.Claim) mirror.Grant {
	if !ms.peers.owns(u, ledgerName) {
		ctx, cancel := context.WithTimeout(ownership.Patiently(u.ctx), claimTimeout)
		defer cancel()
		answer, _, _ := ms.opts.Members.Fetch(ctx, registry.Ask{Key: key, Owner: ms.peers.ownedKey(u, ledgerName), Source: u.fingerprint, Younger: -1,
			Headers: mirror.Command{Task: mirror.TaskClaim, Claim: c}.Relayed()})
		if answer.Failure.Status != 0 {
			return mirror.Grant(answer.Failure.Status)
		}
	}
	return u.grant(c)
}

// anyCopyDiffers reports whether a member has a stranger's copy for a claim that does not note the size of a view.
func (ms *mirrors) anyCopyDiffers(u *upstream, claim registry.Key, size int) bool {
	name, ok := mirror.ClaimedName(claim.Name)
	if !ok {
		return false
	}
	ctx, cancel := context.WithTimeout(u.ctx, claimTimeout)
	defer cancel()
	key := registry.Key{Registry: u.Name, Name: name}
	own := ms.mem.peek(key)
	if !own.known() {
		own, _ = ms.disk.lookup(ctx, u, name, true, ms.now()+claimTimeout)
	}
	if differs := mirror.MayHaveChanged(own.record(), size); differs || ms.peers.alone {
		return differs
	}
	copies := ms.opts.Members.Copies(ctx, registry.Ask{Key: key, Source: u.fingerprint, Younger: -1, Any: true, Brief: true})
	return slices.ContainsFunc(copies, func(cp registry.PeerCopy) bool { return mirror.MayHaveChanged(cp.Record, size) })
}

// Position returns that of the newest invalidation, for [Cache.Put].
func (c *Cache) Position() registry.Position {
	c.order.Lock()
	defer c.order.Unlock()
	return c.gens.Position()
}

// PurgedAt returns the position of the newest invalidation of a whole registry or of everything, in any mode, or 0.
// It takes no lock.
func (c *Cache) PurgedAt(registryName string) registry.Position {
	u := c.ups.Load().byName[registryName]
	if u == nil {
		return 0
	}
	return u.newestWhole.Load()
}

// Put stores a response that a handler has made, and that no fetch could bring. The handler has begun to read at asOf.
// So an invalidation since then which covers the record drops it, as it would void a fetch.
func (c *Cache) Put(rec *registry.Record, asOf registry.Position) {
	u := c.ups.Load().byName[rec.Key.Registry]
	if u == nil || u.Kind != registry.KindResponse {
		return
	}
	now := c.now()
	r := reply{rec: rec, asked: now, received: now, via: precedence.Origin, final: true, used: true}
	r.seal(u, rec.Key)
	c.order.Lock()
	defer c.order.Unlock()
	reloaded := c.ups.Load().byName[u.Name] != u
	if c.closed || reloaded || c.gens.WorstModeSince(rec.Key, rec.Tags, asOf) > registry.ModeNone {
		return
	}
	c.entries.storeLocked(u, rec.Key, c.mem.peek(rec.Key), r, nil, c.gens.Position())
}

// CheckName returns an error if a registry cannot have a name. Lookups rely on their callers for that.
func (c *Cache) CheckName(key registry.Key) error {
	u := c.ups.Load().byName[key.Registry]
	if u == nil {
		return registry.CheckName(key.Name)
	}
	return u.checkName(key.Name)
}

// A list leads to files, as the branches of git do to a pack, and the cache gets those files only from a
// client that has read the list. If the origin answers after the client has left with the copy, the new list
// may name files that nobody has fetched. Without a TTL it would spare the origin no call either, and only make
// the clients of the next outage fail. So the copy stays until a client takes its successor.
// That cannot hold under stale-while-revalidate, where no client ever waits for the successor.

// lostItsReader reports whether a flight fetches what may be a list, for a client that has left.
func (ms *mirrors) lostItsReader(f *flight) bool {
	if f.client == nil || f.client.Purpose != mirror.ToAnswer {
		return false
	}
	if rules := f.up.rules(); rules == nil || !rules.MayBeList(f.key.Name) {
		return false
	}
	ms.order.Lock()
	defer ms.order.Unlock()
	held := ms.mem.peek(f.key)
	servedMeanwhile := held != nil && ms.evaluateLocked(f.up, held, ms.now()).State == freshness.Stale
	return f.waiters == 0 && !servedMeanwhile
}

// bringsUnreadList reports whether the reply of such a flight is a response without a TTL.
func (ms *mirrors) bringsUnreadList(f *flight, r *reply) bool {
	neverFresh := r.firsthand && r.rec != nil && r.rec.Wishes.TTL == 0
	return neverFresh && mirror.Status(r.rec) == http.StatusOK && ms.lostItsReader(f)
}

// wouldGoUnread reports whether no peer must fetch for a flight any more. The peer would take this node for a reader.
func (ms *mirrors) wouldGoUnread(f *flight) bool {
	return !ms.mem.peek(f.key).reusable() && ms.lostItsReader(f)
}

// outranksUnreadLocked reports whether held, which may be nil, is another list that only an outage would serve.
func (ms *mirrors) outranksUnreadLocked(u *upstream, held *entry, unread *registry.Record) bool {
	if held.record() == nil || !ms.heldAnswerLocked(u, held).Usable || mirror.SameVersion(held.rec, unread) {
		return false
	}
	return variant.Apply(variant.Unread, variant.Held{Kind: mirror.KindOf(held.rec), OnlyInOutage: held.windows.Fresh == 0}) == variant.Prevail
}

// keepReadListLocked keeps held with its age. It learns how slow the URL is, or no client would ever wait
// long enough for the successor.
func (ms *mirrors) keepReadListLocked(held *entry, unread *registry.Record) outcome {
	out := outcome{entry: held, result: "kept", fwdStatus: http.StatusOK}
	if slower := mirror.AsSlowAs(held.rec, unread); slower != held.rec {
		out.entry = held.clone()
		out.entry.rec, out.entry.size = slower, charge(held.key, slower)
		ms.entries.replaceLocked(held, out.entry)
	}
	return out
}
