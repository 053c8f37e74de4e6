package config

import (
	"errors"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/netio/outbound/login"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// MirrorOptions are the Options of the type http.
type MirrorOptions struct {
	Profile        string `yaml:"profile,omitempty"`
	mirror.Options `yaml:",inline"`
	Auth           login.Options   `yaml:"auth,omitempty"`
	Handlers       []MirrorHandler `yaml:"handlers,omitempty"`
}

func (o *MirrorOptions) withAuth() mirror.Options {
	whole := o.Options
	if o.Auth.Given() {
		whole.Auth = o.Auth
	}
	return whole
}

// Validate returns all mistakes at once.
func (o *MirrorOptions) Validate() error {
	return errors.Join(o.withAuth().Validate(), o.Auth.Validate(o.TLS))
}

// completeMirror spells out the two keys that stand for others. Peers, leaves and the disk then
// see only those others, whichever way the operator has written them.
func (r *Registry) completeMirror(m *strictyaml.Mistakes, at string) {
	o, ok := r.Options.(*MirrorOptions)
	if !ok {
		return
	}
	if o.Profile != "" {
		r.applyProfile(m, at, o)
	}
	switch ttl := r.TTL; {
	case ttl != nil && *ttl < 0:
		m.Add(at+".ttl", "%s is negative", *ttl)
	case ttl != nil:
		o.Rules, r.TTL = withTTL(o.Rules, *ttl), nil
	}
}

// withTTL gives a TTL to each path for which no rule sets one.
func withTTL(rules []mirror.Rule, ttl time.Duration) []mirror.Rule {
	if all := (mirror.Rule{Path: "/*"}); firstCovering(rules, all) < 0 {
		rules = append(rules, all)
	}
	for i := range rules {
		if rules[i].TTL == nil && !rules[i].Pass && !rules[i].Immutable && !rules[i].SaysOnlyContent() {
			rules[i].TTL = &ttl
		}
	}
	return rules
}

// covers reports whether the glob of a rule matches all paths that another does.
func covers(glob, other string) bool {
	return glob == "/*" || registry.Match(glob, other)
}

// firstCovering returns the index of the first rule that would leave another without effect, or -1.
func firstCovering(rules []mirror.Rule, other mirror.Rule) int {
	return slices.IndexFunc(rules, func(r mirror.Rule) bool { return covers(r.Path, other.Path) && r.ComesInPlaceOf(other) })
}

// shapingOptions returns the options without the key `content` of rules. That changes no response that is
// stored without it, so nodes that differ in it go on sharing those.
func (r Registry) shapingOptions() []option {
	if o, ok := r.Options.(*MirrorOptions); ok {
		bare := *o
		bare.Rules, _ = mirror.SplitRules(o.Rules)
		r.Options = &bare
	}
	return optionsOf(r.fields())
}
