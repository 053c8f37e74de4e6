package cache

import (
	"context"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/registry"
)

// The source of a web site has a ledger, which answers each [mirror.Claim]. All members use that of
// the member that owns ledgerName, and their own only if that member gives no answer.

const (
	ledgerName = "#ledger"
	// claimPatience bounds each question to other members. No client waits for a claim.
	claimPatience = 2 * time.Second
)

// answerClaim answers the claim of this member or of a leaf. That node may lack the stranger's copy,
// and so cannot know that its visitor has got another page, which is a better cause.
func (fs *fills) answerClaim(u *upstream, key registry.Key, e mirror.Errand) mirror.Grant {
	grant := fs.askLedger(u, key, e.Claim)
	if grant != mirror.Granted && e.Size > 0 && fs.anyCopyDiffers(u, key, e.Size) {
		return fs.askLedger(u, key, mirror.Claim{Cause: mirror.CauseChange})
	}
	return grant
}

func (fs *fills) askLedger(u *upstream, key registry.Key, c mirror.Claim) mirror.Grant {
	if !fs.peers.owns(u, ledgerName) {
		ctx, cancel := context.WithTimeout(duty.Patiently(u.ctx), claimPatience)
		defer cancel()
		answer, _, _ := fs.opts.Cluster.Fetch(ctx, registry.Ask{Key: key, Owner: fs.peers.ownedKey(u, ledgerName), Source: u.fingerprint, Younger: -1,
			Headers: mirror.Errand{Task: mirror.TaskClaim, Claim: c}.Relayed()})
		if answer.Failure.Status != 0 {
			return mirror.Grant(answer.Failure.Status)
		}
	}
	return u.grant(key.Name, c)
}

// grantToPeer is the other end of askLedger. ok is false if the question is no claim.
func (u *upstream) grantToPeer(a registry.Ask) (answer registry.OriginFailure, ok bool) {
	if _, isClaim := mirror.ClaimedName(a.Name); !isClaim || a.Headers == "" {
		return answer, false
	}
	return registry.OriginFailure{Status: int(u.grant(a.Name, mirror.RelayedErrand(a.Headers).Claim))}, true
}

func (u *upstream) grant(name string, c mirror.Claim) mirror.Grant {
	if ledger, ok := u.Source.(interface {
		Grant(name string, c mirror.Claim) mirror.Grant
	}); ok {
		return ledger.Grant(name, c)
	}
	return 0
}

// anyCopyDiffers reports whether a member has a stranger's copy for a claim that does not note the size of a view.
func (fs *fills) anyCopyDiffers(u *upstream, claim registry.Key, size int) bool {
	name, ok := mirror.ClaimedName(claim.Name)
	if !ok {
		return false
	}
	ctx, cancel := context.WithTimeout(u.ctx, claimPatience)
	defer cancel()
	key := registry.Key{Registry: u.Name, Name: name}
	own := fs.mem.peek(key)
	if !own.known() {
		own, _ = fs.disk.lookup(ctx, u, name, true, fs.now()+claimPatience)
	}
	if differs := mirror.MayHaveChanged(own.record(), size); differs || fs.peers.alone {
		return differs
	}
	copies := fs.opts.Cluster.Copies(ctx, registry.Ask{Key: key, Source: u.fingerprint, Younger: -1, Any: true, Brief: true})
	return slices.ContainsFunc(copies, func(cp registry.PeerCopy) bool { return mirror.MayHaveChanged(cp.Record, size) })
}
