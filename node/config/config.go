package config

import (
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"reflect"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/dns"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/gossip"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/audit"
	face "github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/node/acme"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/store"
)

// laterSections are sections that are planned, and that this version does not
// have.
var laterSections = []string{"xds"}

// A Config is the whole configuration. Each section is the Options of the
// package that it configures.
type Config struct {
	Node       NodeOptions        `yaml:"node"`
	HTTP       httpd.Options      `yaml:"http"`
	Admin      httpd.AdminOptions `yaml:"admin"`
	OIDC       OIDCOptions        `yaml:"oidc"`
	Consul     face.Options       `yaml:"consul"`
	DNS        dns.Options        `yaml:"dns"`
	Nacos      nacos.Options      `yaml:"nacos"`
	ACME       acme.Options       `yaml:"acme"`
	Gossip     gossip.Options     `yaml:"gossip"`
	Parent     link.ParentOptions `yaml:"parent"`
	Leaves     link.LeavesOptions `yaml:"leaves"`
	Cache      cache.Options      `yaml:"cache"`
	Store      store.Options      `yaml:"store"`
	History    HistoryOptions     `yaml:"history"`
	Audit      audit.Options      `yaml:"audit"`
	Log        LogOptions         `yaml:"log"`
	Tracing    TracingOptions     `yaml:"tracing"`
	Registries []Registry         `yaml:"registries"`
	Mirrors    []LeafMirror       `yaml:"mirrors"`
	Feeds      []Feed             `yaml:"feeds"`
	Filters    []filter.Options   `yaml:"filters"`
	Plugins    guest.Options      `yaml:"plugins"`
	CLI        CLIOptions         `yaml:"cli"`

	handlerKeys []string // see [Config.filterKey]
	secretFiles []secretFile
	undefined   map[string][]string // by the name of a project's entry, the settings that were written as null
}

// NodeOptions are the section `node` of the configuration.
type NodeOptions struct {
	Name       string        `yaml:"name"` // "": the name of this machine
	Region     string        `yaml:"region"`
	Zone       string        `yaml:"zone"`
	DataDir    string        `yaml:"data_dir"` // "": the node has no disk
	ReadyAfter time.Duration `yaml:"ready_after"`
	RelativeTo string        `yaml:"relative_to"` // from where relative paths count
}

// Validate returns all mistakes at once.
func (o NodeOptions) Validate() error {
	var errs []error
	if len(o.Name) > longestLabel { // a valid one has been shortened
		errs = append(errs, fmt.Errorf("name: %q: 1 to %d characters of a-z, 0-9, '.' and '-' expected", o.Name, longestNodeName))
	} else if err := registry.CheckLabel(o.Name); err != nil {
		errs = append(errs, fmt.Errorf("name: %w", err))
	}
	if o.ReadyAfter < 0 {
		errs = append(errs, fmt.Errorf("ready_after: %s is negative", o.ReadyAfter))
	}
	if o.RelativeTo != relativeToWorkingDir && o.RelativeTo != relativeToFile {
		errs = append(errs, fmt.Errorf("relative_to: %q: %s or %s expected", o.RelativeTo, relativeToWorkingDir, relativeToFile))
	}
	return errors.Join(append(errs, validateDataDir(o.DataDir))...)
}

// Defaults returns the configuration of a node that has no file and no settings.
func Defaults() *Config {
	return &Config{
		Node:    NodeOptions{DataDir: "./data", ReadyAfter: 30 * time.Second, RelativeTo: relativeToWorkingDir},
		HTTP:    httpd.Defaults(),
		Admin:   httpd.AdminDefaults(),
		OIDC:    defaultOIDC(),
		Consul:  face.Options{Proxy: face.ProxyOff}, // without a datacenter, which Consul then names
		DNS:     dns.Defaults(),
		Nacos:   nacos.Defaults(),
		ACME:    acme.Defaults(),
		Gossip:  gossip.Defaults(),
		Parent:  link.ParentDefaults(),
		Leaves:  link.LeavesDefaults(),
		Cache:   cache.Defaults(),
		Store:   store.Defaults(),
		History: HistoryOptions{Keep: time.Hour},
		Audit:   audit.Defaults(),
		Log:     LogOptions{Level: "info", Format: "text"},
		Tracing: TracingOptions{Sample: 0.01},
		Plugins: guest.Defaults(),
	}
}

// complete sets the values that depend on this machine or on other sections.
func (c *Config) complete(m *strictyaml.Mistakes) {
	if m.IsGiven("http.limits.header") && !m.IsGiven("http.limits.mirror_header") { // the operator's limit holds on all ports
		c.HTTP.Limits.MirrorHeader = 0
	}
	for i := range c.Registries {
		o := &c.Registries[i].Overrides
		at := fmt.Sprintf("registries[%d]", i)
		written := o.StaleIfError != nil
		c.Registries[i].completeMirror(m, at)
		o.StaleIfErrorImplied = !written && o.StaleIfError != nil
		inherit(m, at+".recheck", o.Recheck, &c.Cache.Recheck)
		inherit(m, at+".empty", o.Empty, &c.Cache.Empty)
		// Mirrors have rules of their own. Each name of tools is another server, whose timeout must not count against all.
		if r := &c.Registries[i]; !m.IsGiven(at+".timeout") && r.Type != "http" && r.Type != "tools" {
			r.HardTimeout = max(leastHardTimeout, c.HTTP.Timeout)
		}
	}
	c.HTTP.Issued, c.Admin.Issued = c.OIDC.claimsOn(portHTTP), c.OIDC.claimsOn(portAdmin)
	if c.Clustered() {
		c.completeGossip()
	}
	if c.Node.Name == "" {
		host, _ := os.Hostname() // if there is no name, the node is called "local"
		c.Node.Name = labelOf(host)
	}
	c.Node.Name = shortened(c.Node.Name)
}

// inherit completes the section own of a registry with the keys that it leaves
// out, from the general section. own may be nil.
func inherit[T any](m *strictyaml.Mistakes, key string, own, section *T) {
	if own == nil {
		return
	}
	from := strictyaml.Fields(reflect.ValueOf(section).Elem())
	for i, f := range strictyaml.Fields(reflect.ValueOf(own).Elem()) {
		if !m.IsSet(key + "." + f.Key) {
			f.Value.Set(from[i].Value)
		}
	}
}

func (c *Config) validate(m *strictyaml.Mistakes) {
	m.Section("node", c.Node.Validate())
	m.Section("http", c.HTTP.Validate())
	m.Section("admin", c.Admin.Validate())
	m.Section("oidc", c.OIDC.Validate())
	if c.Consul.Datacenter != "" {
		m.Section("consul", c.Consul.Validate())
	}
	for i, entry := range c.Consul.AllowStale {
		if err := face.CheckAllowStale(entry); err != nil {
			m.Add(fmt.Sprintf("consul.allow_stale[%d]", i), "%s", err)
		}
	}
	m.Section("dns", c.DNS.Validate())
	m.Section("acme", c.ACME.Validate())
	c.validateFleet(m)
	if c.Clustered() && !c.IsLeaf() {
		m.Section("gossip", c.Gossip.Validate())
		if c.Node.DataDir == "" {
			m.Add("gossip", "a member of a cluster needs a disk for its journal: set node.data_dir")
		}
	}
	m.Section("cache", c.Cache.Validate())
	m.Section("store", c.Store.Validate())
	m.Section("history", c.History.Validate())
	m.Section("audit", c.Audit.Validate())
	m.Section("log", c.Log.Validate())
	m.Section("tracing", c.Tracing.Validate())
	m.Section("http.tls", validateCertificate(c.HTTP.TLS))
	m.Section("admin.tls", validateCertificate(c.Admin.TLS))
	c.validateRegistries(m)
	c.validateProxy(m)
	c.validateConsulAddresses(m)
	c.validateNacos(m)
	c.validateKeys(m)
	c.validateMirrors(m)
	c.validateFeeds(m)
	c.validateFilters(m)
	c.validateManaged(m)
	m.Section("plugins", c.Plugins.Validate())
	for i, t := range c.HTTP.Tokens {
		c.validateReads(m, fmt.Sprintf("http.tokens[%d].read", i), t.Read)
	}
	for i, t := range c.Admin.Tokens {
		c.validateNames(m, fmt.Sprintf("admin.tokens[%d].registries", i), t.Registries)
		c.validateReads(m, fmt.Sprintf("admin.tokens[%d].read", i), t.Read)
	}
	for i, r := range c.OIDC.Roles {
		c.validateNames(m, fmt.Sprintf("oidc.roles[%d].registries", i), r.Registries)
		c.validateReads(m, fmt.Sprintf("oidc.roles[%d].read", i), r.Read)
	}
	if c.HTTP.Listen == c.Admin.Listen && !strings.HasSuffix(c.HTTP.Listen, ":0") {
		m.Add("admin.listen", "%s is http.listen too; another port expected", c.Admin.Listen)
	}
}

// validateCertificate returns an error if a listener cannot use its certificate
// and key.
func validateCertificate(o httpd.TLSOptions) error {
	if o.Cert == "" || o.Key == "" {
		return nil
	}
	return certs.CheckPair(o.Cert, o.Key)
}

// LogOptions are the section `log` of the configuration.
type LogOptions struct {
	Level  string `yaml:"level"`  // debug, info, warn, error
	Format string `yaml:"format"` // text, json
	Access bool   `yaml:"access"` // a line for each request to a mirror
}

// Validate returns all mistakes at once.
func (o LogOptions) Validate() error {
	var errs []error
	var level slog.Level
	if o.Level == "" || level.UnmarshalText([]byte(o.Level)) != nil {
		errs = append(errs, fmt.Errorf("level: %q: debug, info, warn or error expected", o.Level))
	}
	if o.Format != "text" && o.Format != "json" {
		errs = append(errs, fmt.Errorf("format: %q: text or json expected", o.Format))
	}
	return errors.Join(errs...)
}

// TracingOptions are the section `tracing` of the configuration.
type TracingOptions struct {
	Endpoint string         `yaml:"endpoint"` // the URL of an OTLP/HTTP receiver; "": tracing is off
	Sample   registry.Share `yaml:"sample"`   // which part of the lookups is traced
}

// Validate returns all mistakes at once.
func (o TracingOptions) Validate() error {
	u, err := url.Parse(o.Endpoint)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
	if o.Endpoint != "" && (!isHTTP || u.Host == "") {
		return fmt.Errorf("endpoint: %q: a URL like http://127.0.0.1:4318 expected", textfile.WithoutCredentials(o.Endpoint))
	}
	return nil
}

// CLIOptions are the section `cli`. They tell commands that get the
// configuration with --config how to ask the node, which does not use them.
type CLIOptions struct {
	Address   string `yaml:"address"` // of the admin port; "": admin.listen on this machine
	CA        string `yaml:"ca"`      // "": the node must show admin.tls.cert
	TokenFile string `yaml:"token_file"`
}
