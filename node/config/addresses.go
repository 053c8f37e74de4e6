package config

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/redis"
)

// spellOutAddresses turns the short forms of addresses into the keys and URLs that they stand for.
// Digests, the printed configuration and the adapters then see one form, and no password in an address.
func (c *Config) spellOutAddresses(m *strictyaml.Mistakes) {
	for i := range c.Registries {
		r, at := &c.Registries[i], fmt.Sprintf("registries[%d]", i)
		if o, ok := r.Options.(*redis.Options); ok {
			splitRedisURLs(m, at, o)
		} else if slices.Contains(takeOnlyURLs, r.Type) {
			addSchemes(m, at, r.fields(), r.Type)
		}
	}
	for i := range c.Mirrors {
		addSchemes(m, fmt.Sprintf("mirrors[%d]", i), c.Mirrors[i].fields(), "http")
	}
	if port := portOf(c.Tracing.Endpoint); port != "" {
		c.Tracing.Endpoint = schemeOf(isTLSPort(port)) + c.Tracing.Endpoint
	}
}

// takeOnlyURLs has the types whose adapters do not read host:port themselves.
var takeOnlyURLs = []string{"consul", "http", "httpjson", "kubernetes", "mcp"}

var hostAndPort = regexp.MustCompile(`^(?:[\w.-]+|\[[0-9a-fA-F:.]+\]):(\d+)(?:/|$)`)

// portOf returns the port of host:port, which a path may follow, and "" for any other text. A host
// alone has two meanings: curl takes it for HTTP, and browsers for HTTPS.
func portOf(address string) string {
	if found := hostAndPort.FindStringSubmatch(address); found != nil {
		return found[1]
	}
	return ""
}

// isTLSPort knows 443, its relatives such as 6443 and 8443, and the port of Consul's HTTPS.
func isTLSPort(port string) bool {
	return port == "8501" || len(port) <= 4 && strings.HasSuffix(port, "443")
}

func schemeOf(secure bool) string {
	if secure {
		return "https://"
	}
	return "http://"
}

// addSchemes makes URLs of the host:port in an entry. It does not guess that a secret may cross the
// network unencrypted, unless the port is known for plain HTTP.
func addSchemes(m *strictyaml.Mistakes, at string, fields []strictyaml.Field, typ string) {
	has := func(keys ...string) bool {
		return slices.ContainsFunc(fields, func(f strictyaml.Field) bool { return slices.Contains(keys, f.Key) && !f.Value.IsZero() })
	}
	hasTLS, hasSecret := has("tls") || typ == "kubernetes", has("token", "token_file", "headers", "auth")
	for _, f := range fields {
		if f.Key != "address" && f.Key != "hosts" {
			continue
		}
		list := f.Value.Interface().(registry.Strings)
		for i, address := range list {
			port := portOf(address)
			if port == "" {
				continue
			}
			secure := hasTLS || isTLSPort(port)
			knownAsPlain := port == "80" || port == "8500" || onLoopback(address)
			if hasSecret && !secure && !knownAsPlain {
				m.Add(at+"."+f.Key, "a credential may go to this server, so http:// or https:// expected before host:port")
			}
			list[i] = schemeOf(secure) + address
		}
	}
}

// splitRedisURLs moves the login and the database of redis://user:password@host/2 into their keys. It leaves
// what clients read differently to the adapter, which refuses it: a login without a colon, and one for sentinels.
func splitRedisURLs(m *strictyaml.Mistakes, at string, o *redis.Options) {
	if o.Sentinel.Master != "" {
		return
	}
	differs := func(key string) {
		m.Add(at+".address", "its URL has one %s, and the key %[1]s or an earlier address has another; one of them expected", key)
	}
	hasDatabase := m.IsGiven(at + ".database")
	for i, address := range o.Address {
		u, err := url.Parse(address)
		if err != nil || u.Scheme != "redis" && u.Scheme != "rediss" {
			continue
		}
		password, hasPassword := u.User.Password()
		database, err := strconv.ParseUint(strings.Trim(u.Path, "/"), 10, 16)
		if !hasPassword && err != nil {
			continue
		}
		if err == nil {
			if hasDatabase && o.Database != int(database) {
				differs("database")
			}
			o.Database, hasDatabase, u.Path = int(database), true, ""
		}
		if name := u.User.Username(); hasPassword && name != "" {
			if o.Username != "" && o.Username != name {
				differs("username")
			}
			o.Username = name
		}
		if password != "" {
			if o.PasswordFile != "" || o.Password != "" && o.Password != password {
				differs("password")
			}
			o.Password = password
		}
		if hasPassword {
			u.User = nil
		}
		if u.RawQuery != "" { // its options would be ignored, and ?db=2 would read the wrong database
			m.Add(at+".address", "a URL without a query expected; its options have keys of their own, such as database and tls")
		}
		o.Address[i] = u.String()
	}
}
