package server

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// An outage may make an answer old, but must not change who gets it. An input is doubtful if it is stale because
// its upstream could not confirm it, and the operator has not allowed that. A handler may make a page of it. But it
// admits nobody, neither by a guard's verdict, nor as the answer to a question about the client's credential.
//
// A node that is not synced may also lack a revocation that the cluster has acknowledged. So it uses no kept verdict,
// and asks the upstream for each input. A leaf loses its lease and its upstream with the same link, so there a written
// stale_if_error counts. On a member it does not, since its clients can ask another one.

// allowsStale reports whether the operator has written a stale_if_error for a name of a registry or a mirror.
func (s *setup) allowsStale(in, name string) bool {
	if to := s.mirror(in); to != nil {
		if written := to.setup.Load().RuleOfName(name).StaleIfError; written != nil {
			return *written > 0
		}
	}
	return s.cache.AllowsStale(in)
}

// doubts reports whether an input must let nobody in.
func (s *setup) doubts(in *input) bool { return in.doubtful || in.unsynced && !s.leaf }

// isUnsyncedCopy reports whether an answer may be purged on other nodes, and the upstream has not confirmed it.
func isUnsyncedCopy(a *registry.Answer) bool {
	return a.Stale && a.Details&registry.DetailUnsynced != 0
}

func anyUnsynced(inputs []*input) bool {
	return slices.ContainsFunc(inputs, func(in *input) bool { return in.unsynced })
}

// isRevalidating reports whether a response is stale only as its origin or the operator allows while the origin works.
func isRevalidating(a *registry.Answer) bool {
	return a.Details&(registry.DetailSWR|registry.DetailSIE|registry.DetailUnsynced) == registry.DetailSWR
}

// noteDoubt completes the input of a fetch. The result of a further handler is as doubtful as its own inputs.
func (c *conn) noteDoubt(in *input) {
	if c.chain.handler != nil {
		for _, below := range c.chain.inputs {
			in.unsynced, in.doubtful, in.keyed = in.unsynced || below.unsynced, in.doubtful || below.doubtful, in.keyed || below.keyed
		}
		return
	}
	if in.unsynced || in.outcome == traffic.Stale && !in.revalidating {
		in.doubtful = !c.setup.allowsStale(c.server.name, c.query.Name)
		in.keyed = mirror.IsPrivate(c.query.Name) && (in.record == nil || mirror.IsPrivate(in.record.Key.Name))
	}
}

// mayAdmitBy reports whether no input is doubtful. A lookup waits only briefly for a registry that works,
// so a guard waits for the rest.
func (k *call) mayAdmitBy(inputs []*input) bool {
	return !slices.ContainsFunc(inputs, func(in *input) bool {
		if doubted := k.setup.doubts(in); !doubted || in.order.bound == nil {
			return doubted
		}
		now := k.confirmBound(k.ctx, in)
		return now == nil || now.identity != in.identity
	})
}

// lacksInput reports whether a read has got no answer. A guard that takes that for "not on the block list" would admit
// anybody in an outage. If the guard's work goes on, a fetch without a response may be a part of that.
func lacksInput(trace []read, goesOn bool) bool {
	return slices.ContainsFunc(trace, func(r read) bool {
		switch {
		case r.order == nil || !r.order.reads() || r.order.cached != nil: // a miss of the Cache API has the status 504, and is an answer
			return false
		case r.input == nil:
			return !goesOn
		}
		return r.input.Status >= http.StatusInternalServerError || r.input.Status == http.StatusTooManyRequests
	})
}

func (o *order) reads() bool {
	return o.method == http.MethodGet || o.method == http.MethodHead || o.posts
}

// isStaleCheck reports whether an input is doubtful, and may be the upstream's word on the client's credential.
// The response for the client's own URL is only that credential's entry, which outlasts an outage.
func (a *asker) isStaleCheck(in *input) bool {
	if in == nil || !a.setup.doubts(in) {
		return false
	}
	o := in.order
	return (o.mirror != a.server.name || o.target != a.target) && a.carriesCredential(o, in.keyed)
}

// carriesCredential reports whether a fetch has a token, a password or a session of the client. One that it
// only inherits counts if the entry is keyed by a credential.
func (a *asker) carriesCredential(o *order, keyed bool) bool {
	inherited := func(f mirror.Field) bool { return !o.replaces(f.Name) && a.isClientCredential(f, a.set) }
	if o.inherits && keyed && slices.ContainsFunc(a.fields, inherited) || slices.ContainsFunc(o.set, func(f setField) bool { return f.moved }) {
		return true
	}
	sent := o.target + " " + string(o.content)
	for _, f := range o.set {
		sent += " " + f.Value
	}
	if plain, err := url.QueryUnescape(sent); err == nil {
		sent += " " + plain
	}
	words := strings.FieldsFunc(sent, func(r rune) bool { return strings.ContainsRune(` /?&=:"`, r) })
	secrets := append(a.secretsIn(a.fields), mirror.SecretsOf(a.target)...)
	return slices.ContainsFunc(secrets, func(secret string) bool { return hasSecret(sent, secret) || slices.Contains(words, secret) })
}

// restsOnStaleCheck reports whether a result may give the client something because of such an input. It does
// not if it is a refusal, or that very response.
func (a *asker) restsOnStaleCheck(status int, passed *input, inputs []*input) bool {
	return status < http.StatusBadRequest && slices.ContainsFunc(inputs, func(in *input) bool { return in != passed && a.isStaleCheck(in) })
}

var errStaleCheck = fmt.Errorf("%w: no upstream has confirmed an earlier fetch with the client's credential, so nothing is written; stale_if_error for that fetch would allow it", web.ErrDenied)

// checkWrite returns an error for a write that follows such an input, since no refusal of the result would undo it.
func (k *call) checkWrite(o *order) error {
	if o.reads() {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if slices.ContainsFunc(k.trace, func(r read) bool { return k.isStaleCheck(r.input) }) {
		return errStaleCheck
	}
	return nil
}

// refuseDoubtful is the answer to a request that only a doubtful input would let in.
func (ch *chain) refuseDoubtful(inputs []*input) *refusal {
	ch.inputs = inputs
	if !ch.setup.leaf && ch.setup.cache.MayLackInvalidations() {
		return refuse(http.StatusServiceUnavailable, "this node is not synced with its cluster, and no upstream has confirmed what the handler %q has read; ask another node", ch.handler.Name)
	}
	return refuse(http.StatusServiceUnavailable, "no upstream has confirmed what the handler %q has read to let this request in; stale_if_error on that mirror or registry would allow it", ch.handler.Name)
}

// mayRepeat reports whether a kept result may be used with the inputs that [call.confirm] has fetched.
func (k *call) mayRepeat(r *result) bool {
	if r.verdict != nil {
		return !slices.ContainsFunc(k.ready, k.setup.doubts)
	}
	return !k.restsOnStaleCheck(r.head.Status, r.passed(k.ready), k.ready)
}
