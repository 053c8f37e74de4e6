package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// An idleKeys says why some keys do nothing in a configuration. A key also stands for those below it.
type idleKeys struct {
	keys    string // separated by spaces
	applies bool
	why     string
}

// idleRules returns the rules for the sections.
func (c *Config) idleRules() []idleKeys {
	has := func(is func(Registry) bool) bool { return slices.ContainsFunc(c.Registries, is) }
	mirrors := has(func(r Registry) bool { return r.Type == "http" }) || len(c.Mirrors) > 0
	onlyMirrors := len(c.Registries) > 0 && !has(func(r Registry) bool { return r.Type != "http" })
	plugins := has(func(r Registry) bool { return r.Type == "wasm" }) || len(c.Filters) > 0
	rules := []idleKeys{
		{"node.region", true, "nothing uses it; node.zone is the zone of clients"},
		{"http.zones", len(c.Filters) == 0, "only filters use the zone of a client; add one, such as builtin:zone-affinity"},
		{"http.http2", c.HTTP.TLS.Cert == "", "clients choose HTTP/2 in the handshake of TLS; set http.tls, or for a mirror its own key http2"},
		{"oidc.audience oidc.jwks oidc.ca_file oidc.algorithms oidc.ports oidc.name_claim", c.OIDC.Issuer == "", "set oidc.issuer"},
		{"consul.allow_stale", !slices.Contains(c.HTTP.Faces, "consul"), "add consul to http.faces"},
		{"dns", c.DNS.Listen == "", "set dns.listen"},
		{"dns.forward_for", len(c.DNS.Forward) == 0, "set dns.forward"},
		{"nacos", c.Nacos.Listen == "", "set nacos.listen"},
		{"leaves", !c.Clustered() && c.Leaves.Listen == "", "this node has no port for leaves; set gossip.peer_listen, or on a leaf leaves.listen"},
		{"store", c.Node.DataDir == "", "set node.data_dir"},
		{"audit", c.Audit.Path == "", "set audit.path"},
		{"log.access", !mirrors, "it logs the requests to mirrors, and this node has none"},
		{"tracing", c.Tracing.Endpoint == "", "set tracing.endpoint"},
		{"plugins", !plugins, "this node has no filter, and no registry of type wasm"},
		{"cache.ttl", onlyMirrors, "a mirror does not take it; with --origin give --ttl, or else " + notForMirrors["ttl"]},
	}
	for _, key := range freshnessKeys() {
		rules = append(rules,
			idleKeys{"cache." + key, c.IsLeaf(), "a leaf takes it from its parent; set it on the members"},
			idleKeys{"cache." + key, onlyMirrors && notForMirrors[key] != "", "a mirror does not take it; " + notForMirrors[key]})
	}
	return rules
}

// idleRules returns the rules for the keys of an entry.
func (r *Registry) idleRules() []idleKeys {
	return []idleKeys{
		{"ask watch timeout retries rate documents", r.Type == "merge", "a merge asks no registry itself; set it in the parts"},
		{"rate", r.Type == "file", "files have no rate limit"},
		{"group clusters", r.Type == "nacos" && r.Kind != "service", "it is only for kind: service"},
		{"tls", r.speaksPlainHTTP(), needsHTTPS},
	}
}

const needsHTTPS = "it is for an address with https://"

// speaksPlainHTTP reports whether all that a registry asks has a URL with http://.
func (r *Registry) speaksPlainHTTP() (plain bool) {
	for _, o := range optionsOf(r.fields()) {
		text, _ := o.value.(string)
		switch section, _, _ := strings.Cut(o.key, "."); {
		case slices.Contains([]string{"auth", "from", "proxy", "agents", "catalogs"}, section): // these lead to other servers
			return false
		case slices.Contains([]string{"address", "hosts", "servers.url", "allow"}, o.key):
			if plain = strings.HasPrefix(text, "http://") && !strings.Contains(text, " "); !plain {
				return false
			}
		}
	}
	return plain
}

// idleWarnings name the keys that differ from their defaults, and have no effect where they stand.
func (c *Config) idleWarnings() (warnings []string) {
	defaults, rules := Defaults().settings(), c.idleRules()
	for _, s := range c.settings() {
		at := slices.IndexFunc(defaults, func(d setting) bool { return d.path == s.path })
		if at >= 0 && differ(s.value, defaults[at].value) {
			warnings = appendIdle(warnings, "", s.path, rules)
		}
	}
	for i := range c.Registries {
		r := &c.Registries[i]
		usual := defaultRegistry(r.Type, registryTypes()[r.Type], r.Kind)
		defaults := usual.fields()
		for j, f := range r.fields() {
			if differ(f.Value, defaults[j].Value) {
				warnings = appendIdle(warnings, fmt.Sprintf("registries[%d].", i), f.Key, r.idleRules())
			}
		}
	}
	for i, l := range c.Mirrors {
		// The authority also counts for the second hosts, which a leaf learns from its parent.
		plain := !slices.ContainsFunc(l.Address, func(address string) bool { return !strings.HasPrefix(address, "http://") })
		if len(l.Address) > 0 && plain && l.TLS.Cert+l.TLS.ServerName != "" {
			warnings = append(warnings, fmt.Sprintf("mirrors[%d].tls has no effect: %s", i, needsHTTPS))
		}
	}
	return warnings
}

func appendIdle(warnings []string, at, key string, rules []idleKeys) []string {
	covers := func(outer string) bool { return key == outer || strings.HasPrefix(key, outer+".") }
	for _, r := range rules {
		if r.applies && slices.ContainsFunc(strings.Fields(r.keys), covers) {
			return append(warnings, fmt.Sprintf("%s%s has no effect: %s", at, key, r.why))
		}
	}
	return warnings
}

// differ takes an empty list or table for none.
func differ(a, b reflect.Value) bool {
	if kind := a.Kind(); (kind == reflect.Slice || kind == reflect.Map) && a.Len()+b.Len() == 0 {
		return false
	}
	return !reflect.DeepEqual(a.Interface(), b.Interface())
}
