package cache

import (
	"context"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/mirror"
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
		answer, _, _ := fs.opts.Cluster.Fetch(ctx, registry.Ask{Key: key, Owner: fs.peers.ownedKey(u, ledgerName), Source: u.fingerprint, Younger: -1,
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
	if ledger, ok := u.Source.(interface {
		Grant(c mirror.Claim) mirror.Grant
	}); ok {
		return ledger.Grant(c)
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
	copies := fs.opts.Cluster.Copies(ctx, registry.Ask{Key: key, Source: u.fingerprint, Younger: -1, Any: true, Brief: true})
	return slices.ContainsFunc(copies, func(cp registry.PeerCopy) bool { return mirror.MayHaveChanged(cp.Record, size) })
}
