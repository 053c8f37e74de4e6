package config

import (
	"crypto/sha256"
	"fmt"
	"net"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/netio/outbound/login"
	"github.com/edgecache/edgecache/registry/tools"
)

// notInShape lists the keys that the shape of a registry leaves out, for all
// types or as TYPE:KEY for one. Every other key counts, so a new option is safe
// until somebody lists it here: nodes that differ in it do not share records.
// Each node applies the keys of freshness to a record itself.
var notInShape = append(freshnessKeys(),
	// These decide when and how a registry is asked, and not what it answers.
	"warm", "warm_rate", "watch", "timeout", "retries", "rate", "on_down", "max_bytes",
	"a2a:poll", "consul:blocking", "file:poll", "http:balance", "httpjson:poll", "mcp:interval", "mcp:rescan", "mcp:page_timeout",
	"nacos:poll", "nacos:transport", "nacos:grpc_port", "redis:list", "redis:write", "tools:connections", "tools:streams",
	"wasm:poll", "wasm:pool",
	// These concern the port of a mirror.
	"http:listen", "http:listen_tls.cert", "http:listen_tls.key", "http:listen_tls.client_ca", "http:max_upload", "http:require_token",
	"http:server_names", "http:http2", "http:domains", "http:listen_redirect", "http:error_page", "http:purge_from",
	// Their entries have names of their own.
	"http:fetch_as_stranger", "http:identity_headers",
	// The keys that it stands for count.
	"http:profile",

	// These make another registry, or feeds.
	"consul:kv", "redis:purges",
	// These prove who a user or a server is.
	"password", "password_file", "tls.ca", "tls.ca_mode", "tls.cert", "tls.key",
	"auth.oauth2.client_secret_file", "auth.oauth2.client_auth", "auth.sigv4.secret_access_key_file",
	"auth.oauth2.tls.ca", "auth.oauth2.tls.ca_mode", "auth.oauth2.tls.cert", "auth.oauth2.tls.key",
	"redis:sentinel.username", "redis:sentinel.password", "redis:sentinel.password_file",
	// The adapter's identity has what these stand for, however it is spelled.
	"address", "kubernetes:kubeconfig", "wasm:plugin", "wasm:manifest", "wasm:sha256", "wasm:managed",
	// The cache and Scope consider these.
	"name", "type", "kind", "ask", "services", "token", "token_file",
)

// freshnessKeys returns the keys of the section `cache` that a registry may set for itself.
func freshnessKeys() (keys []string) {
	for _, f := range strictyaml.Fields(reflect.ValueOf(&cache.Overrides{}).Elem()) {
		keys = append(keys, f.Key)
	}
	return keys
}

// An option is a value that is set in an entry of the configuration.
type option struct {
	key   string // as in servers.url
	path  string // as in servers[1].url
	value any
}

func (o option) namesToken() bool {
	return strings.HasSuffix(o.key, "token_file") || o.key == "secrets.file"
}

// optionsOf returns the values that are not zero, including those in sections
// and lists. So a key that a later version adds changes no digest until it is
// used.
func optionsOf(fields []strictyaml.Field) (list []option) {
	var walk func(key, path string, v reflect.Value)
	walk = func(key, path string, v reflect.Value) {
		switch {
		case v.IsZero():
		case v.Kind() == reflect.Struct && !strictyaml.IsScalar(v.Type()):
			for _, f := range strictyaml.Fields(v) {
				walk(key+"."+f.Key, path+"."+f.Key, f.Value)
			}
		case v.Kind() == reflect.Slice:
			for i := range v.Len() {
				walk(key, fmt.Sprintf("%s[%d]", path, i), v.Index(i))
			}
		case v.Kind() == reflect.Map && v.Type().Elem().Kind() == reflect.Struct:
			for name, element := range v.Seq2() {
				walk(key, fmt.Sprintf("%s[%q]", path, name), element)
			}
		case v.Kind() != reflect.Map || v.Len() > 0:
			list = append(list, option{key, path, v.Interface()})
		}
	}
	for _, f := range fields {
		walk(f.Key, f.Key, f.Value)
	}
	return list
}

// digestOf returns a digest of the options whose keys are not listed in except.
func digestOf(typ string, options []option, except []string) string {
	values := map[string]any{}
	for _, o := range options {
		list, _, _ := strings.Cut(o.path, "[") // a list of sections counts as one key
		if !slices.Contains(except, o.key) && !slices.Contains(except, typ+":"+o.key) && !slices.Contains(except, typ+":"+list) {
			values[o.path] = o.value
		}
	}
	return outbound.Identity(values)
}

// InheritShapes makes each registry of type tools depend on the registry that
// names its servers. regs has the registries of cfg in their order.
func InheritShapes(cfg *Config, regs []cache.Registry) {
	for i := range cfg.Registries {
		o, ok := cfg.Registries[i].Options.(*tools.Options)
		if !ok {
			continue
		}
		if at := slices.IndexFunc(regs, func(r cache.Registry) bool { return r.Name == o.From }); at >= 0 {
			from := &regs[at]
			regs[i].Shape = outbound.Identity(regs[i].Shape, from.Type, from.Identity, from.Shape, from.Ask, from.Services)
			regs[i].FormerShape = outbound.Identity(regs[i].FormerShape, from.Type, from.Identity, from.FormerShape, from.Ask, from.Services)
			regs[i].Scope = outbound.Identity(regs[i].Scope, from.Scope)
			regs[i].Private = slices.ContainsFunc(regs, func(r cache.Registry) bool {
				return r.Type == "file" && (r.Name == from.Name || slices.Contains(from.Of, r.Name))
			})
		}
	}
}

// A resolver is an adapter whose options refer to addresses or secrets that are
// written elsewhere. Resolved returns those.
type resolver interface{ Resolved() []string }

// authOf returns the section auth, which is empty if the type has none.
func authOf(r *Registry) login.Options {
	for _, f := range r.fields() {
		if auth, ok := f.Value.Interface().(login.Options); ok {
			return auth
		}
	}
	return login.Options{}
}

// localByDefault are the types that ask the loopback if they have no address.
var localByDefault = []string{"consul", "etcd", "nacos", "redis"}

// onLoopback reports whether a URL, a host with or without a port, or a network
// names the machine itself.
func onLoopback(address string) bool {
	if _, rest, ok := strings.Cut(address, "://"); ok {
		address = rest
	}
	address, _, _ = strings.Cut(address, "/")
	address = address[strings.LastIndexByte(address, '@')+1:]
	if host, _, err := net.SplitHostPort(address); err == nil {
		address = host
	}
	host := strings.ToLower(strings.Trim(address, "[]."))
	ip := net.ParseIP(host)
	localName := host == "localhost" || strings.HasSuffix(host, ".localhost")
	return ip.IsLoopback() || ip.IsUnspecified() || localName
}

// settingsOf returns a digest of all that a source or a feed is opened with: the keys of its
// entry, and the content of the files that they name. It leaves out the keys in except.
func settingsOf(fields []strictyaml.Field, except ...string) string {
	options := optionsOf(fields)
	var files []string
	for _, o := range options {
		if path, ok := o.value.(string); ok && isInput("."+o.key) {
			files = append(files, path)
		}
	}
	return outbound.Identity(digestOf("", options, except), DigestOfFiles(files))
}

// DigestOfFiles returns a digest of the content of files. One that cannot be read counts as
// empty, because its user reports that.
func DigestOfFiles(paths []string) string {
	sums := map[string][]byte{}
	for _, path := range paths {
		sum := sha256.New()
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() { // Reading a pipe would take its content away.
			text, _ := os.ReadFile(path)
			sum.Write(text)
		}
		sums[path] = sum.Sum(nil)
	}
	return outbound.Identity(sums)
}
