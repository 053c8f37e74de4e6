package config

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/base/suggest"
	"github.com/edgecache/edgecache/registry"
)

// This file finds values that are valid, and hardly what was meant. They are warnings
// rather than mistakes, because released configurations may have them.

// nameWarnings name the entries that stand for no token or no registry.
func (c *Config) nameWarnings() (warnings []string) {
	for i, name := range c.Leaves.Tokens {
		issued := c.HTTP.Issued != nil && strings.HasPrefix(name, "oidc:")
		if !issued && !slices.ContainsFunc(c.HTTP.Tokens, func(t httpd.Token) bool { return t.Name == name }) {
			// The name is not quoted, because it may be the token itself.
			warnings = append(warnings, fmt.Sprintf("leaves.tokens[%d] admits no leaf: the name of one of http.tokens expected", i))
		}
	}
	if c.IsLeaf() { // it does not know its registries yet
		return warnings
	}
	var names []string
	for _, r := range c.AllRegistries() {
		names = append(names, r.Name)
	}
	unknown := func(list string, i int, name string) {
		warnings = append(warnings, fmt.Sprintf("%s[%d].registries: there is no registry %q; this node has [%s]", list, i, name, strings.Join(names, ", ")))
	}
	for i, t := range c.HTTP.Tokens {
		for _, name := range t.Registries {
			if !slices.Contains(names, name) {
				unknown("http.tokens", i, name)
			}
		}
	}
	for i, f := range c.Filters {
		for _, glob := range f.Registries {
			if !strings.ContainsAny(glob, "*?") && !slices.Contains(names, glob) {
				unknown("filters", i, glob)
			}
		}
	}
	return warnings
}

// warmWarnings name each warm whose only name is a mode cut short, or in capitals. Other similar
// words, such as auth, are likely names of services.
func (c *Config) warmWarnings() (warnings []string) {
	for i := range c.Registries {
		r := &c.Registries[i]
		if len(r.Warm) != 1 || r.warmMode() != "" {
			continue
		}
		word := strings.ToLower(r.Warm[0])
		if mode := suggest.Nearest(word, warmModes); mode != "" && strings.HasPrefix(mode, word) {
			warnings = append(warnings, fmt.Sprintf("registries[%d].warm: %q is taken as a name; did you mean warm: %s?", i, r.Warm[0], mode))
		}
	}
	return warnings
}

// homeWarnings name the paths that begin with ~/. It must see them before they get a directory in front.
func (c *Config) homeWarnings() (warnings []string) {
	c.eachText(func(key, path, text string) {
		isPath := isInput(key) || key == ".node.data_dir" || key == ".audit.path"
		if isPath && strings.HasPrefix(text+"/", "~/") {
			warnings = append(warnings, path+": ~ is taken for a directory of that name, and not for your home; write the full path")
		}
	})
	return warnings
}

// globKeys are the endings of the keys that take globs.
var globKeys = []string{".services", ".warm", ".rules.path", ".drop_cookies", ".drop_parameters", ".filters.registries", ".read"}

// regexpSyntax matches what only a regular expression is likely to have. So .* counts only
// where no word stands before it: com.example.* is a glob.
var regexpSyntax = regexp.MustCompile(`(^|[-_/:])\.[*+]|\.\+|^\^|[*+)]\$$|\\\.|\\[dw][*+{]|\[\^|\[(0-9|a-z|A-Z)|\([^()]*\|[^()]*\)`)

// pathSlips are the usual mistakes in the glob for a mirror's paths, written with its first slash. A path
// may have most of these characters too, so they are no error.
var pathSlips = []struct {
	pattern *regexp.Regexp
	why     string
}{
	{regexp.MustCompile(`/\.\.?(/|$)|^/https?:`), "matches no request; a path without a host and without dot segments expected"},
	{regexp.MustCompile(`/:\w|\{.*\}|<[\w:]+>|\[[\w.]+\]|\?.*=|/\*[a-z]+$|, ?/|\|/|\s$`), "is a glob, without placeholders, alternatives or a query, so the plugin may never run; " +
		"one glob for each path expected, where * stands for any characters"},
	{regexp.MustCompile(`^/[^*]+/$`), "matches only this one path, and none below it; a * at its end would cover those"},
}

// globWarnings name the globs that are written as regular expressions or as routes, or that can match nothing.
func (c *Config) globWarnings() (warnings []string) {
	for i, f := range c.Filters {
		if !slices.ContainsFunc(c.MirrorNames(), func(name string) bool { return registry.MatchAny(f.Registries, name) }) {
			continue
		}
		for _, glob := range f.Services {
			written := glob
			if f.OnlyHandler {
				written = "/" + glob
			}
			for _, slip := range pathSlips {
				if slip.pattern.MatchString("/"+glob) && !slices.Contains(f.Services, glob+"*") {
					warnings = append(warnings, fmt.Sprintf("%s: %q %s", c.filterKey(i), written, slip.why))
				}
			}
		}
	}
	c.eachText(func(key, path, text string) {
		isGlob := slices.ContainsFunc(globKeys, func(end string) bool { return strings.HasSuffix(key, end) })
		if !isGlob || !regexpSyntax.MatchString(text) {
			return
		}
		example := ""
		if glob := strings.NewReplacer(".*", "*", ".+", "*", `\.`, ".").Replace(strings.Trim(text, "^$")); !regexpSyntax.MatchString(glob) {
			example = fmt.Sprintf(", as in %q", glob)
		}
		warnings = append(warnings, fmt.Sprintf("%s: %q looks like a regular expression; a glob expected, where * stands for any characters%s", path, text, example))
	})
	return warnings
}

// eachText visits the texts that are set. key is as for [Config.eachInput], and path as errors name it.
func (c *Config) eachText(visit func(key, path, text string)) {
	look := func(key, path string, fields []strictyaml.Field) {
		for _, o := range optionsOf(fields) {
			if text, ok := o.value.(string); ok {
				visit(key+o.key, path+o.path, text)
			}
		}
	}
	look(".", "", c.sections())
	for i := range c.Registries {
		look(".registries."+c.Registries[i].Type+".", fmt.Sprintf("registries[%d].", i), c.Registries[i].fields())
	}
	for i := range c.Feeds {
		look(".feeds.", fmt.Sprintf("feeds[%d].", i), c.Feeds[i].fields())
	}
}

// sections returns the keys of the configuration, but for the lists whose entries choose their keys.
func (c *Config) sections() []strictyaml.Field {
	return slices.DeleteFunc(strictyaml.Fields(reflect.ValueOf(c).Elem()), func(f strictyaml.Field) bool {
		return f.Key == "registries" || f.Key == "feeds"
	})
}
