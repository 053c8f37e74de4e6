package coverage

import (
	"net/http"
	"strings"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/mirror"
)

// A remedy is advised only if the sample shows that it would have helped: the cache would store the
// response with it, and an earlier read would have left that copy. No node can see what a request means,
// so some remedies name a condition for the operator to judge.

var remedies = map[traffic.Settings]string{
	traffic.RemovePass:           "remove `pass` from the rule for the path",
	traffic.CachePost:            "if the POST only reads, set `cache_post: true` in a rule for its path",
	traffic.ContainerRegistry:    "set `container_registry: true`, as the profile `images` does; private images also need a login of the node",
	traffic.SeparateCredentials:  "set `credentials: separate`",
	traffic.PrivateCredentials:   "set `credentials: private`",
	traffic.StorePrivate:         "set `store_private: true`",
	traffic.ContentFile:          "if the response is the same for all clients without a credential, set `content: file` in a rule for the path",
	traffic.DropCookies:          "if the origin and its clients can do without the cookies, name them in a rule's `drop_cookies`",
	traffic.DropParameters:       "if the answer does not depend on the changing parameter, name it in a rule's `drop_parameters`",
	traffic.Forward:              "if the answer does not depend on that header, name it in `forward`",
	traffic.OverrideNoStore:      "set `ttl` in a rule for the path, which overrides no-store",
	traffic.MirrorTTL:            "set `ttl` in a rule for the path, or for the whole mirror",
	traffic.RuleTTL:              "if the file never changes under its name, set `ttl` in a rule for its path",
	traffic.IgnoreNoCache:        "set `ignore_no_cache` in a rule for the path",
	traffic.StaleWhileRevalidate: "set the mirror's `stale_while_revalidate`",
	traffic.RuleStaleIfError:     "set or raise `stale_if_error` in a rule for the path",
	traffic.MaxBody:              "raise `max_body`",

	traffic.RegistryTTL:  "set the registry's `ttl`",
	traffic.StaleIfError: "raise `stale_if_error`",
	traffic.Memory:       "raise `cache.memory`, or store entries on disk with `node.data_dir` and `store.max_bytes`",
	traffic.Disk:         "give large bodies room on disk, with `node.data_dir` and `store.max_bytes`",
	traffic.WarmAuto:     "`warm: auto` prefetches each",
	traffic.WarmRate:     "a higher `warm_rate` loads the rest sooner",
}

// Remedy tells the operator to make all of these changes. It returns "" for none.
func Remedy(s traffic.Settings) string {
	var steps []string
	for one := traffic.Settings(1); one <= s; one <<= 1 {
		if s&one != 0 {
			steps = append(steps, remedies[one])
		}
	}
	return strings.Join(steps, "; and ")
}

// settingsFor returns the changes that would have removed the cause for a key, or 0.
func (o *Outage) settingsFor(k *Key, cause Cause) traffic.Settings {
	t := traitsOf(&k.newest)
	ifRecurs := func(common trait, s traffic.Settings) traffic.Settings {
		if o.recurs(k, common) {
			return s
		}
		return 0
	}
	if needs := k.newest.Detail().Needs; needs != 0 {
		return ifRecurs(t.same, needs)
	}
	switch cause {
	case TooOld: // the cache has seen the earlier copy
		return traffic.StaleIfError
	case Forbidden:
		return traffic.RuleStaleIfError
	case NoStore:
		return ifRecurs(t.same, traffic.RegistryTTL)
	case noRoom:
		return ifRecurs(t.same, traffic.Memory)
	case changingQuery:
		return ifRecurs(t.contentOfPath, traffic.DropParameters)
	case changingHeader: // for an address, the mirror gives the advice, since it sees whom the origin refuses
		return ifRecurs(t.contentOfURL, traffic.Forward)
	case noTTL:
		ttl := traffic.MirrorTTL
		if o.hasContent() || mirror.IsPackage(k.Name) { // the mirror's TTL would also be that of its lists
			ttl = traffic.RuleTTL
		}
		switch {
		case k.Status != http.StatusOK: // ttl is only for that
		case k.MaxAge >= 0:
			return ifRecurs(t.same, ttl|traffic.IgnoreNoCache)
		default:
			return ifRecurs(t.same, ttl)
		}
	case noCache:
		if k.shortestPause < k.TTL {
			return traffic.IgnoreNoCache
		}
	case notFresh:
		if k.Expires {
			return traffic.StaleWhileRevalidate
		}
	}
	return 0
}

// A remedy must help at least this part of the reads in its group.
const leastHelped = 20

// A ballot has the reads of a group by the changes that would help them.
type ballot map[traffic.Settings]float64

// winner returns the changes that help most reads.
func (b ballot) winner() (best traffic.Settings) {
	var all, most float64
	for s, reads := range b {
		if all += reads; s != 0 && (reads > most || reads == most && s < best) {
			best, most = s, reads
		}
	}
	if most*leastHelped < all {
		return 0
	}
	return best
}

const onMembers = "on the members: "

func (o *Outage) remedy(b ballot) string {
	s := b.winner()
	if o.OfLeaf && s&traffic.MirrorSettings != 0 {
		return onMembers + Remedy(s)
	}
	return Remedy(s)
}
