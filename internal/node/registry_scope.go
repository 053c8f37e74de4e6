package node

import (
	"net"
	"os"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/netio/outbound/login"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul"
	"github.com/edgecache/edgecache/textfile"
)

// A resolver is an adapter whose options refer to addresses or secrets that are
// written elsewhere. Resolved returns those.
type resolver interface{ Resolved() []string }

// scopeOf returns the value of cache.Registry.Scope: a digest of what equal
// options may stand for on different nodes. machine tells a node's loopback
// and sockets from those of other machines.
func scopeOf(r *RegistryConfig, src registry.Source, policy cache.Policy, machine func(namespace string) string) string {
	scope := map[string]any{}
	var texts []string
	if src, ok := src.(resolver); ok {
		texts = src.Resolved()
		scope["resolved"] = slices.Clone(texts)
	}
	if who := authOf(r).SigV4.Principal(); who != "" {
		scope["principal"] = who
	}
	namespace := ""
	if slices.Contains(localByDefault, r.Type) {
		namespace = "net"
	}
	for _, o := range optionsOf(r.fields()) {
		text, _ := o.value.(string)
		switch {
		case o.key == "listen": // a mirror on the loopback still asks an origin elsewhere
		case o.key == "token":
			scope[o.path], _ = outbound.HeaderValue(text)
		case strings.HasSuffix(o.key, "token_file"), o.key == "secrets.file":
			scope[strings.TrimSuffix(o.path, "_file")], _ = textfile.ReadSecret(text) // the adapter reports a file that it cannot read
		case o.key == "via", o.key == "allow" && strings.HasPrefix(strings.TrimSpace(text), "unix:"),
			o.key == "address" && (strings.HasPrefix(text, "/") || strings.HasPrefix(text, "unix:")):
			namespace = "mnt"
		case o.key == "address":
			namespace = ""
			fallthrough
		default:
			texts = append(texts, strings.Fields(text)...)
		}
	}
	if slices.ContainsFunc(texts, onLoopback) {
		namespace = "net"
	}
	// Every Consul agent of a datacenter passes on the answers of the same
	// servers, unless it sorts them by their distance from itself.
	if o, ok := r.options.(*consul.Options); namespace != "" && (!ok || o.Near == "_agent") {
		scope["machine"] = machine(namespace)
	}
	if r.Type == "redis" { // its records carry windows that are derived from these
		scope["windows"] = []any{policy.TTL, policy.StaleWhileRevalidate, policy.StaleIfError}
	}
	return outbound.Identity(scope)
}

// authOf returns the section auth, which is empty if the type has none.
func authOf(r *RegistryConfig) login.Options {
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
	return ip.IsLoopback() || ip.IsUnspecified() || host == "localhost" || strings.HasSuffix(host, ".localhost")
}

// thisMachine returns a text that is equal for processes that share a Linux
// namespace: net for the loopback, mnt for Unix sockets. On other systems it
// returns the host's name.
func thisMachine(namespace string) string {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	id, linkErr := os.Readlink("/proc/self/ns/" + namespace)
	if err != nil || linkErr != nil {
		name, _ := os.Hostname()
		return name
	}
	return string(boot) + id
}
