package config

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
)

const (
	// OriginListen is where the mirror of an [Origin] listens by default, unless it has domains.
	OriginListen = "127.0.0.1:7480"
	// originName is the name of that mirror, and clientsName that of its clients' token.
	originName, clientsName = "origin", "clients"
)

// An Origin has the flags that describe a mirror beside the registries of the file. Apart from
// the last two, each sets the mirror's key of the same name, unless it is empty.
type Origin struct {
	Address string // "": there is no such mirror

	Listen, TTL, Profile, Credentials, TokenFile string
	Hosts, Domains, PurgeFrom                    []string
	Headers                                      []string // each as in Name: value
	Handlers                                     []string // each a plugin

	Balance bool

	ClientTokenFile string   // has the token with which clients read
	TrustedProxies  []string // are added to http.trusted_proxies
}

// setRegistries applies the settings that replace the whole list `registries`, which would later take
// the mirror with it. It returns the other settings.
func (f Origin) setRegistries(m *strictyaml.Mistakes, c *Config, environ, sets []string) (otherEnviron, otherSets []string) {
	split := func(settings []string, name string) (lists, others []string) {
		for _, setting := range settings {
			if f.Address != "" && strings.HasPrefix(setting, name+"=") {
				lists = append(lists, setting)
			} else {
				others = append(others, setting)
			}
		}
		return lists, others
	}
	environ, otherEnviron = split(environ, variable("registries"))
	sets, otherSets = split(sets, "registries")
	applyEnviron(m, c, environ) // it warns only of unknown names
	applySets(m, c, sets)
	return otherEnviron, otherSets
}

// addTo adds the mirror, before the environment and --set change its keys.
func (f Origin) addTo(m *strictyaml.Mistakes, c *Config) {
	if f.Address == "" {
		return
	}
	r := defaultRegistry("http", mirrorType(), "")
	r.Name = originName
	o, at := r.Options.(*MirrorOptions), fmt.Sprintf("registries[%d].", len(c.Registries))
	set := func(key string, to any, flag, text string) {
		if text != "" {
			strictyaml.SetText(m, at+key, reflect.ValueOf(to).Elem(), flag, text)
		}
	}
	set("address", &o.Addresses, "--origin", f.Address)
	if slices.Contains(f.Domains, "") {
		m.Add("", "--domain is empty; a name expected, like shop.example")
	}
	if cmp.Or(f.Domains...) == "" {
		f.Listen = cmp.Or(f.Listen, OriginListen)
	}
	set("listen", &o.Listen, "--listen", f.Listen)
	set("domains", &o.Domains, "--domain", strings.Join(f.Domains, ","))
	set("ttl", &r.TTL, "--ttl", f.TTL)
	set("profile", &o.Profile, "--profile", f.Profile)
	set("credentials", &o.Credentials, "--credentials", f.Credentials)
	set("token_file", &o.TokenFile, "--origin-token-file", f.TokenFile)
	if f.Balance {
		set("balance", &o.Balance, "--balance", "true")
	}
	set("hosts", &o.Hosts, "--hosts", strings.Join(f.Hosts, ","))
	if slices.Contains(f.PurgeFrom, "") {
		m.Add("", "--purge-from is empty; an address or a network like 10.1.0.0/16 expected")
	}
	set("purge_from", &o.PurgeFrom, "--purge-from", strings.Join(f.PurgeFrom, ","))
	if len(f.Headers) > 0 {
		set("headers", &o.Headers, "--header", "{}")
	}
	for _, line := range f.Headers {
		if err := addHeader(o.Headers, line); err != nil {
			m.Add("", "--header: %s", err)
		}
	}
	if len(f.Handlers) > 0 {
		set("handlers", &o.Handlers, "--handler", "[]")
	}
	for _, plugin := range f.Handlers {
		o.Handlers = append(o.Handlers, MirrorHandler{Plugin: plugin})
	}
	o.RequireToken = f.ClientTokenFile != ""
	c.Registries = append(c.Registries, r)
}

// addHeader quotes no value, which may be a secret.
func addHeader(to map[string]string, line string) error {
	name, value, found := strings.Cut(line, ":")
	name = http.CanonicalHeaderKey(strings.TrimSpace(name))
	_, twice := to[name]
	switch isSecret := mirror.IsCredential(name) || outbound.IsSecretName(name); {
	case !found:
		return errors.New("a name, a colon and a value expected, as in 'X-Api-Key: ${env.API_KEY}'")
	case twice:
		return fmt.Errorf("%s is given twice; one value expected", name)
	case isSecret && !anyReference.MatchString(value):
		return fmt.Errorf("%s: every user of this machine can read a command line; ${env.NAME} or ${file.PATH} expected in place of the secret, in single quotes", name)
	}
	to[name] = strings.TrimSpace(value)
	return nil
}

// addToken adds the clients' token to those that the file, the environment and --set have given.
func (f Origin) addToken(m *strictyaml.Mistakes, c *Config) {
	if f.ClientTokenFile == "" {
		return
	}
	secret, err := textfile.ReadSecret(f.ClientTokenFile)
	if err != nil {
		m.Add("", "--client-token-file: %s", err)
	}
	c.HTTP.Tokens = append(c.HTTP.Tokens, httpd.Token{Name: clientsName, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(secret))),
		Scopes: []string{"read"}, Read: []string{originName}})
}

// addProxies adds the trusted proxies to those that the file, the environment and --set have given.
func (f Origin) addProxies(m *strictyaml.Mistakes, c *Config) {
	for _, network := range f.TrustedProxies {
		if _, err := addresses.ParseNetwork(network); err != nil {
			m.Add("", "--trusted-proxy: %q: an address or a network like 10.1.0.0/16 expected", network)
			continue
		}
		c.HTTP.TrustedProxies = append(c.HTTP.TrustedProxies, network)
	}
}
