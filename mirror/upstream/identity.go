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

// identify computes the identity of the source, and for each rule a digest of all that shapes a response
// under it. That leaves out the servers and the other rules.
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
	s.identity, s.settings = digest(o.Provenance, o.Rules), map[*mirror.Rule]string{}
	note := func(r *mirror.Rule) {
		unplaced := *r
		unplaced.Path = ""
		s.settings[r] = digest(o.TLS.ServerName, []mirror.Rule{unplaced})[:settingsDigits]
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
	return s.options.MadeUnder(rec, s.settings[s.options.RuleOfName(rec.Key.Name)])
}
