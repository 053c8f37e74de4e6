package upstream

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// settingsDigits is the length of the digest that each record has. It only has to tell a few configurations apart.
const settingsDigits = 12

// ruleDigests stand for the settings under which a response is stored, see [mirror.MarkSettings].
type ruleDigests struct {
	shaping  string // new records have this one
	released string // those of release 0.9 have this one, which covers all keys of the rule
}

// shapingPartOf returns a rule without the keys that apply only after the cache, or to writes.
func shapingPartOf(r mirror.Rule) mirror.Rule {
	r.ResponseHeaders = nil
	r.ReplaceLinks = false
	r.IgnoreNoCache = false
	r.Invalidate = nil
	return r
}

// identify computes the identity of the source, and for each rule a digest of all that shapes a response
// under it. That leaves out the servers, the other rules, and what only happens on the way to a client.
func (s *Source) identify() {
	o := &s.options
	maxBody := cmp.Or(o.MaxBody, bodies.Short) // the default of 0.3; another would make stored entries stale, and end sharing with the last release
	digest := func(provenance string, rules []mirror.Rule) string {
		rules = slices.Clone(rules)
		for i := range rules {
			rules[i].OnlyJSON = false // links are replaced on the way to the client, so it shapes no record
		}
		id := outbound.Identity(provenance, s.Resolved(), s.token.Last(), o.Vary, o.Forward, o.Credentials, o.Strict, maxBody, rules)
		add := func(used bool, setting any) { // so that a new key changes no released digest
			if used {
				id = outbound.Identity(id, setting)
			}
		}
		add(len(o.Hosts) > 0, o.Hosts)
		if o.Service != nil {
			selected := o.Service.Select
			add(true, []any{selected.Tags, selected.Version, selected.Zone})
		}
		add(o.PreserveHost, "preserve_host")
		add(o.ContainerRegistry, "container_registry")
		add(o.Website, "website")
		add(o.IgnorePrivate, "ignore_private")
		add(o.StaleWhileRevalidate != nil, o.StaleWhileRevalidate)
		add(o.StorePrivate, fmt.Sprint("store_private, for all clients: ", s.ownCredential)) // require_token may decide that
		return id
	}
	s.identity, s.settings = digest(o.Provenance, o.Rules), map[*mirror.Rule]ruleDigests{}
	note := func(r *mirror.Rule) {
		unplaced := *r
		unplaced.Path = ""
		s.settings[r] = ruleDigests{
			shaping:  digest(o.TLS.ServerName, []mirror.Rule{shapingPartOf(unplaced)})[:settingsDigits],
			released: digest(o.TLS.ServerName, []mirror.Rule{unplaced})[:settingsDigits],
		}
	}
	note(new(mirror.Options).Rule("/")) // that of the paths which no rule matches
	for i := range o.Rules {
		note(&o.Rules[i])
	}
}

// Identity identifies all that decides which record a name gets. Records from a source
// with another identity are stale, unless [Source.Keeps] says otherwise. See also [mirror.Options.Head].
func (s *Source) Identity() string { return s.identity }

// Keeps reports whether this source would have stored a response as it is, so that a change of the
// configuration since its fetch does not concern it. It does not allocate.
func (s *Source) Keeps(rec *registry.Record) bool {
	digests := s.settings[s.options.RuleOfName(rec.Key.Name)]
	return s.options.MadeUnder(rec, digests.shaping) || s.options.MadeUnder(rec, digests.released)
}

// A Standing says what a stored response is worth under the settings of a source. A greater one is worse.
type Standing int

// These are the standings.
const (
	Kept    Standing = iota // it is fresh for as long as its TTL says
	Stale                   // it is served in an outage, and otherwise the origin is asked
	Useless                 // it is not even served in an outage
)

// StandingOf returns the standing of a response.
func (s *Source) StandingOf(rec *registry.Record) Standing {
	rec = s.options.Adopted(rec)
	switch {
	case !s.options.Serves(rec), s.Disowns(rec):
		return Useless
	case !s.Keeps(rec):
		return Stale
	}
	return Kept
}
