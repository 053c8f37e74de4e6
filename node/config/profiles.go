package config

import (
	"embed"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A profile is a file with ordinary keys of a mirror, and nothing else knows its name. Its line
// "# Advised for:" has globs of the paths by which `edgecache status` recognises its clients.
//
//go:embed profiles/*.yaml
var profileFiles embed.FS

// Profiles returns the names of all profiles, sorted.
func Profiles() (names []string) {
	files, _ := profileFiles.ReadDir("profiles") // the folder is embedded
	for _, f := range files {
		names = append(names, strings.TrimSuffix(f.Name(), ".yaml"))
	}
	return names
}

type profile struct {
	Registry
	keys       *strictyaml.Mistakes // says which are set
	advisedFor []string
}

var advisedFor = regexp.MustCompile(`(?m)^# Advised for: (.*)$`)

func readProfile(name string) (*profile, error) {
	if !slices.Contains(Profiles(), name) {
		return nil, fmt.Errorf("%q: one of %s expected", name, strings.Join(Profiles(), ", "))
	}
	text, _ := profileFiles.ReadFile("profiles/" + name + ".yaml") // it is listed
	text = append(text, "type: http\n"...)
	p := &profile{keys: strictyaml.NewMistakes(name, text)}
	strictyaml.Decode(p.keys, text, &p.Registry)
	p.Name = name
	if found := advisedFor.FindSubmatch(text); found != nil {
		p.advisedFor = strings.Fields(string(found[1]))
	}
	return p, p.keys.Err()
}

// allProfiles returns them for reading only.
var allProfiles = sync.OnceValue(func() (all []*profile) {
	for _, name := range Profiles() {
		p, _ := readProfile(name) // a test reads them all
		all = append(all, p)
	}
	return all
})

// applyProfile sets the keys that the operator has left open, and adds the profile's rules to the operator's.
func (r *Registry) applyProfile(m *strictyaml.Mistakes, at string, o *MirrorOptions) {
	p, err := readProfile(o.Profile)
	if err != nil {
		m.Add(at+".profile", "%s", err)
		return
	}
	fields := r.fields()
	for i, f := range p.fields() {
		if p.keys.IsSet(f.Key) && f.Key != "rules" && !m.IsGiven(at+"."+f.Key) {
			fields[i].Value.Set(f.Value)
		}
	}
	if !m.IsGiven(at + ".forward") { // the operator may have given one of these headers another role
		taken := slices.Concat(o.Vary, slices.Collect(maps.Keys(o.Headers)))
		o.Forward = slices.DeleteFunc(o.Forward, func(name string) bool {
			return slices.ContainsFunc(taken, func(other string) bool { return strings.EqualFold(name, other) })
		})
	}
	own, added := o.Rules, p.Options.(*MirrorOptions).Rules
	for i := range added { // The TTL in a profile's rule only holds the place of the operator's.
		if added[i].TTL != nil && r.TTL != nil {
			added[i].TTL = new(max(*r.TTL, 0))
		}
	}
	// Without replace_links, a rule that only sets a TTL would send clients past the mirror.
	keepLinks := func(i int, replaced mirror.Rule) {
		if replaced.ReplaceLinks && !m.IsSet(fmt.Sprintf("%s.rules[%d].replace_links", at, i)) {
			own[i].ReplaceLinks = true
			if !m.IsSet(fmt.Sprintf("%s.rules[%d].only_json", at, i)) {
				own[i].OnlyJSON = replaced.OnlyJSON
			}
		}
	}
	for i, narrow := range own {
		// The links of an index would be replaced all the same.
		unlinked := mirror.Rule{Path: narrow.Path, Content: mirror.ContentNone}
		declines := !narrow.ReplaceLinks && m.IsSet(fmt.Sprintf("%s.rules[%d].replace_links", at, i))
		if declines && firstCovering(own, unlinked) < 0 {
			own = append(own, unlinked)
		}
		if wide := firstCovering(added, narrow); wide >= 0 {
			keepLinks(i, added[wide])
		}
	}
	added = slices.DeleteFunc(added, func(narrow mirror.Rule) bool {
		wide := firstCovering(own, narrow)
		if wide >= 0 {
			keepLinks(wide, narrow)
		}
		return wide >= 0
	})
	o.Rules = slices.Concat(own, added)
}

// profileWarnings name the rules of profiles that a wider rule of the operator has taken the place of.
func (c *Config) profileWarnings() (warnings []string) {
	for i := range c.Registries {
		o, ok := c.Registries[i].Options.(*MirrorOptions)
		if !ok || o.Profile == "" {
			continue
		}
		p, _ := readProfile(o.Profile) // validation has read it
		for _, lost := range p.Options.(*MirrorOptions).Rules {
			at := firstCovering(o.Rules, lost)
			if at >= 0 && !lost.SaysOnlyContent() && !covers(lost.Path, o.Rules[at].Path) {
				warnings = append(warnings, fmt.Sprintf("registry %s: the rule for %s comes first, so that of the profile for %s never counts; "+
					"narrow it, or set the mirror's own ttl", c.Registries[i].Name, o.Rules[at].Path, lost.Path))
			}
		}
	}
	return warnings
}

// WithoutProfilePatterns drops those of a mirror's unmatched patterns that come from its profile. They are no
// mistakes: a profile provides for more than one origin needs. A leaf does not know which profile its parent has.
func (c *Config) WithoutProfilePatterns(name string, list []registry.Unmatched) []registry.Unmatched {
	for _, p := range allProfiles() {
		if c.IsLeaf() || slices.ContainsFunc(c.Registries, func(r Registry) bool {
			o, ok := r.Options.(*MirrorOptions)
			return ok && r.Name == name && o.Profile == p.Name
		}) {
			list = slices.DeleteFunc(list, p.hasPattern)
		}
	}
	return list
}

func (p *profile) hasPattern(u registry.Unmatched) bool {
	o := p.Options.(*MirrorOptions)
	if strings.HasSuffix(u.Key, ".forward") {
		return slices.ContainsFunc(o.Forward, func(glob string) bool { return strings.EqualFold(glob, u.Value) })
	}
	return slices.ContainsFunc(o.Rules, func(r mirror.Rule) bool { return r.Path == u.Value })
}

// AdvisedProfile returns the profile whose clients ask for these paths, or "". A mirror gets no advice if it
// has a profile, or has set each key that the profile would.
func (r *Registry) AdvisedProfile(paths []string) string {
	if o, ok := r.Options.(*MirrorOptions); !ok || o.Profile != "" {
		return ""
	}
	most := len(paths) / 4 // the clients of a profile also ask for paths that any origin may have
	var chosen *profile
	for _, p := range allProfiles() {
		fitting := 0
		for _, path := range paths {
			if len(p.advisedFor) > 0 && registry.MatchAny(p.advisedFor, path) {
				fitting++
			}
		}
		if fitting > most {
			chosen, most = p, fitting
		}
	}
	if chosen == nil || !r.lacksKeyOf(chosen) {
		return ""
	}
	return chosen.Name
}

func (r *Registry) lacksKeyOf(p *profile) bool {
	usual := defaultRegistry("http", mirrorType(), "")
	own, defaults := r.fields(), usual.fields()
	for i, f := range p.fields() {
		if keepsCopies := !slices.Contains([]string{"type", "max_upload", "http2"}, f.Key); keepsCopies && p.keys.IsSet(f.Key) && reflect.DeepEqual(own[i].Value.Interface(), defaults[i].Value.Interface()) {
			return true
		}
	}
	return false
}
