package config

import (
	"fmt"
	"iter"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
)

// A setting is a key that one variable or --set can set. Its value is a scalar, a list or a
// table.
type setting struct {
	path  string // as users write it: registries.consul.address
	key   string // as errors name it: registries[0].address
	value reflect.Value
}

// A namedEntry is a registry or a feed.
type namedEntry struct {
	name   string
	fields []strictyaml.Field
}

// namedEntries returns the entries of a list whose keys contain their names. It
// returns false if v is no such list.
func namedEntries(v reflect.Value) (entries []namedEntry, ok bool) {
	switch list := v.Addr().Interface().(type) {
	case *[]Registry:
		for i := range *list {
			entries = append(entries, namedEntry{(*list)[i].Name, (*list)[i].fields()})
		}
	case *[]Feed:
		for i := range *list {
			entries = append(entries, namedEntry{(*list)[i].Name, (*list)[i].fields()})
		}
	default:
		return nil, false
	}
	return entries, true
}

// settings returns all keys of the configuration, in order. The keys of a
// registry or a feed contain its name.
func (c *Config) settings() []setting {
	var out []setting
	var walk func(path, key string, v reflect.Value)
	walk = func(path, key string, v reflect.Value) {
		target := v.Type()
		if target.Kind() == reflect.Pointer {
			target = target.Elem()
		}
		switch list, named := namedEntries(v); {
		case named:
			out = append(out, setting{path, key, v})
			for i, entry := range list {
				for _, f := range entry.fields {
					walk(path+"."+entry.name+"."+f.Key, fmt.Sprintf("%s[%d].%s", key, i, f.Key), f.Value)
				}
			}
		case target.Kind() != reflect.Struct || strictyaml.IsScalar(target):
			out = append(out, setting{path, key, v})
		default:
			if v.Kind() == reflect.Pointer { // a single key of this section would leave the others at zero, so the section can only be set as a whole
				out = append(out, setting{path, key, v})
				return
			}
			for _, f := range strictyaml.Fields(v) {
				walk(path+"."+f.Key, key+"."+f.Key, f.Value)
			}
		}
	}
	for _, f := range strictyaml.Fields(reflect.ValueOf(c).Elem()) {
		walk(f.Key, f.Key, f.Value)
	}
	return out
}

// Keys returns all keys that --set accepts, in order. It leaves out those that a type of registry
// reads only to say why it refuses them.
func (c *Config) Keys() []string {
	var keys []string
	for _, l := range c.settings() {
		refuses := func(r Registry) bool {
			key, ok := strings.CutPrefix(l.path, "registries."+r.Name+".")
			return ok && !r.offers(key)
		}
		if !slices.ContainsFunc(c.Registries, refuses) {
			keys = append(keys, l.path)
		}
	}
	return keys
}

// SecretFiles yields each key that names a file with a secret, and that file.
func (c *Config) SecretFiles() iter.Seq2[string, string] {
	return func(yield func(key, file string) bool) {
		for _, l := range c.settings() {
			secret := strings.HasSuffix(l.path, "_file") || strings.HasSuffix(l.path, "tls.key")
			if !secret || l.value.Kind() != reflect.String {
				continue
			}
			if file := l.value.String(); file != "" && !isVariable(file) && !yield(l.path, file) {
				return
			}
		}
	}
}

// variable returns the name of the environment variable for a key.
func variable(path string) string {
	return "EDGECACHE_" + strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(path))
}

// clientVariables are for the client commands, and are no keys of the
// configuration.
var clientVariables = []string{"EDGECACHE_ADDR", "EDGECACHE_TOKEN", "EDGECACHE_PLUGIN_CACHE"}

// defaultListen is the variable with which the container image opens the data port, unless the
// user's file says where to listen.
const defaultListen = "EDGECACHE_DEFAULT_HTTP_LISTEN"

// testVariables begins the names of the variables that steer the project's tests. The nodes
// of those tests inherit them.
const testVariables = "EDGECACHE_TEST_"

// If a Kubernetes namespace has a service called edgecache or edgecache-admin,
// Kubernetes sets such variables in each container. They are no settings.
var kubernetesVariable = regexp.MustCompile(
	`^EDGECACHE_(.*_)?(SERVICE_HOST|SERVICE_PORT(_.*)?|PORT|PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?)$`)

// WithoutCR removes a carriage return from the end of a value. Shells leave it
// there if they read the value from a file with the line ends of Windows.
func WithoutCR(value string) string { return strings.TrimRight(value, "\r") }

// applyEnviron applies the settings in the environment, and returns warnings.
func applyEnviron(m *strictyaml.Mistakes, c *Config, environ []string) (warnings []string) {
	environ = slices.DeleteFunc(slices.Clone(environ), func(e string) bool {
		name, _, _ := strings.Cut(e, "=")
		return !strings.HasPrefix(name, "EDGECACHE_") || slices.Contains(clientVariables, name)
	})
	slices.Sort(environ) // so that a list is set before the keys of its entries, because '=' sorts before '_'
	for _, e := range environ {
		name, value, _ := strings.Cut(e, "=")
		value = WithoutCR(value)
		settings := c.settings()
		i := slices.IndexFunc(settings, func(l setting) bool { return variable(l.path) == name })
		switch {
		case i >= 0:
			strictyaml.SetText(m, settings[i].key, settings[i].value, name, value)
		case name == defaultListen, kubernetesVariable.MatchString(name), strings.HasPrefix(name, testVariables):
		default:
			warnings = append(warnings, name+" is not a setting; ignored")
		}
	}
	return warnings
}

// applySets applies the settings of the command line, which have the form
// key=value.
func applySets(m *strictyaml.Mistakes, c *Config, sets []string) {
	for _, s := range sets {
		path, value, ok := strings.Cut(s, "=")
		if !ok {
			key, _, _ := strings.Cut(s, ":") // the text behind the colon may be a secret
			m.Add("", "--set %s: key=value expected", key)
			continue
		}
		settings := c.settings()
		if i := slices.IndexFunc(settings, func(l setting) bool { return l.path == path }); i >= 0 {
			strictyaml.SetText(m, settings[i].key, settings[i].value, "--set", value)
			continue
		}
		m.Add("", "--set %s: %s", path, unknownSetting(path, c.Keys()))
	}
}

func unknownSetting(path string, known []string) string {
	if section, _, _ := strings.Cut(path, "."); slices.Contains(laterSections, section) {
		return section + " is not in this version"
	}
	section := path[:strings.LastIndexByte(path, '.')+1]
	var beside []string
	for _, key := range known {
		if rest, ok := strings.CutPrefix(key, section); ok {
			beside = append(beside, rest)
		}
	}
	isList := section == "registries." || section == "feeds."
	if section != "" && !isList && beside != nil { // in whole paths, any two keys of a section look alike
		return strings.NewReplacer("mean ", "mean "+section, " or ", " or "+section).Replace(strictyaml.UnknownKey(path[len(section):], beside))
	}
	if strings.HasPrefix(path, "registries.") {
		return "no registry has this key; registries.NAME.key expected"
	}
	if strings.HasPrefix(path, "feeds.") {
		return "no feed has this key; feeds.NAME.key expected"
	}
	text := strictyaml.UnknownKey(path, known)
	text, _, _ = strings.Cut(text, "; known here")
	return text
}
