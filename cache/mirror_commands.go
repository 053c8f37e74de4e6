package cache

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// This file carries out each [mirror.Command]. A report needs a flight, so that it is ordered with the fetches of its name.
//
// The source of a web site has a ledger, which answers each [mirror.Claim]. All members use that of
// the member that owns ledgerName, and their own only if that member gives no answer.

const (
	ledgerName = "#ledger"
	// claimTimeout bounds each question to other members. No client waits for a claim.
	claimTimeout = 2 * time.Second
)

// Claim asks whether the stranger of a web site may fetch a name. ctx has the ticket with the command, for the
// name of [mirror.ClaimName]. Only a leaf needs a flight for that, because it has no other way to its parent.
func (c *Cache) Claim(ctx context.Context, q *registry.Query) mirror.Grant {
	if u := c.ups.Load().byName[q.Registry]; u != nil && u.heir == nil {
		return c.mirrors.answerClaim(u, registry.Key{Registry: u.Name, Name: q.Name}, mirror.TicketIn(ctx, q.Name).Fields().Command())
	}
	a, err := c.Lookup(ctx, q)
	if err != nil {
		return 0
	}
	return mirror.GrantIn(a.Record)
}

// replyToCommand returns the reply of a flight that is not to ask the origin, see [mirror.Command].
func (fs *fills) replyToCommand(f *flight, task mirror.Task) reply {
	marker := mirror.KeepStored(f.key.Name)
	switch {
	case task == mirror.TaskClaim:
		marker = fs.answerClaim(f.up, f.key, f.client.Fields().Command()).Record(f.key.Name)
	case task.Reports():
		marker = mirror.HitForPass(f.key.Name, mirror.ReasonStatus)
	}
	marker.Wishes.TTL = 0
	now := fs.now()
	return reply{rec: marker, asked: now, received: now, firsthand: true}
}

// forgetReport follows heedWithdrawal. A report is stored only if it is certain, so that it outranks a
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
func (fs *fills) answerClaim(u *upstream, key registry.Key, e mirror.Command) mirror.Grant {
	grant := fs.askLedger(u, key, e.Claim)
	if grant != mirror.Granted && e.Size > 0 && fs.anyCopyDiffers(u, key, e.Size) {
		return fs.askLedger(u, key, mirror.Claim{Cause: mirror.CauseChange})
	}
	return grant
}

func (fs *fills) askLedger(u *upstream, key registry.Key, c mirror.Claim) mirror.Grant {
	if !fs.peers.owns(u, ledgerName) {
		ctx, cancel := context.WithTimeout(duty.Patiently(u.ctx), claimTimeout)
		defer cancel()
		answer, _, _ := fs.opts.Members.Fetch(ctx, registry.Ask{Key: key, Owner: fs.peers.ownedKey(u, ledgerName), Source: u.fingerprint, Younger: -1,
			Headers: mirror.Command{Task: mirror.TaskClaim, Claim: c}.Relayed()})
		if answer.Failure.Status != 0 {
			return mirror.Grant(answer.Failure.Status)
		}
	}
	return u.grant(c)
}

// grantToPeer is the other end of askLedger. ok is false if the question is no claim.
func (u *upstream) grantToPeer(a registry.Ask) (answer registry.OriginFailure, ok bool) {
	if _, isClaim := mirror.ClaimedName(a.Name); !isClaim || a.Headers == "" {
		return answer, false
	}
	return registry.OriginFailure{Status: int(u.grant(mirror.RelayedCommand(a.Headers).Claim))}, true
}

func (u *upstream) grant(c mirror.Claim) mirror.Grant {
	if u.Origin != nil {
		return u.Origin.Grant(c)
	}
	return 0
}

// anyCopyDiffers reports whether a member has a stranger's copy for a claim that does not note the size of a view.
func (fs *fills) anyCopyDiffers(u *upstream, claim registry.Key, size int) bool {
	name, ok := mirror.ClaimedName(claim.Name)
	if !ok {
		return false
	}
	ctx, cancel := context.WithTimeout(u.ctx, claimTimeout)
	defer cancel()
	key := registry.Key{Registry: u.Name, Name: name}
	own := fs.mem.peek(key)
	if !own.known() {
		own, _ = fs.disk.lookup(ctx, u, name, true, fs.now()+claimTimeout)
	}
	if differs := mirror.MayHaveChanged(own.record(), size); differs || fs.peers.alone {
		return differs
	}
	copies := fs.opts.Members.Copies(ctx, registry.Ask{Key: key, Source: u.fingerprint, Younger: -1, Any: true, Brief: true})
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
func (fs *fills) lostItsReader(f *flight) bool {
	if f.client == nil || f.client.Purpose != mirror.ToAnswer {
		return false
	}
	if rules := f.up.rules(); rules == nil || !rules.MayBeList(f.key.Name) {
		return false
	}
	fs.order.Lock()
	defer fs.order.Unlock()
	held := fs.mem.peek(f.key)
	servedMeanwhile := held != nil && fs.evaluateLocked(f.up, held, fs.now()).State == freshness.Stale
	return f.waiters == 0 && !servedMeanwhile
}

// bringsUnreadList reports whether the reply of such a flight is a response without a TTL.
func (fs *fills) bringsUnreadList(f *flight, r *reply) bool {
	neverFresh := r.firsthand && r.rec != nil && r.rec.Wishes.TTL == 0
	return neverFresh && mirror.Status(r.rec) == http.StatusOK && fs.lostItsReader(f)
}

// wouldGoUnread reports whether no peer must fetch for a flight any more. The peer would take this node for a reader.
func (fs *fills) wouldGoUnread(f *flight) bool {
	return !fs.mem.peek(f.key).reusable() && fs.lostItsReader(f)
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
