package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/dns"
	"github.com/edgecache/edgecache/gossip"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/internal/fleet/link"
	"github.com/edgecache/edgecache/internal/nacos/nacosface"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/store"
	"github.com/edgecache/edgecache/strictyaml"
	"github.com/edgecache/edgecache/textfile"
)

// laterSections are sections that are planned, and that this version does not
// have.
var laterSections = []string{"xds"}

// A Config is the whole configuration. Each section is the Options of the
// package that it configures.
type Config struct {
	Node       nodeOptions        `yaml:"node"`
	HTTP       httpd.Options      `yaml:"http"`
	Admin      httpd.AdminOptions `yaml:"admin"`
	OIDC       oidcOptions        `yaml:"oidc"`
	Consul     consul.Options     `yaml:"consul"`
	DNS        dns.Options        `yaml:"dns"`
	Nacos      nacosface.Options  `yaml:"nacos"`
	Gossip     gossip.Options     `yaml:"gossip"`
	Parent     link.ParentOptions `yaml:"parent"`
	Leaves     link.LeavesOptions `yaml:"leaves"`
	Cache      cache.Options      `yaml:"cache"`
	Store      store.Options      `yaml:"store"`
	Audit      audit.Options      `yaml:"audit"`
	Log        logOptions         `yaml:"log"`
	Tracing    tracingOptions     `yaml:"tracing"`
	Registries []RegistryConfig   `yaml:"registries"`
	Mirrors    []leafMirror       `yaml:"mirrors"`
	Feeds      []feedConfig       `yaml:"feeds"`
	Filters    []filter.Options   `yaml:"filters"`
	Plugins    guest.Options      `yaml:"plugins"`
	CLI        cliOptions         `yaml:"cli"`
}

// nodeOptions are the section `node` of the configuration.
type nodeOptions struct {
	Name       string        `yaml:"name"` // "": the name of this machine
	Region     string        `yaml:"region"`
	Zone       string        `yaml:"zone"`
	DataDir    string        `yaml:"data_dir"` // "": the node has no disk
	ReadyAfter time.Duration `yaml:"ready_after"`
	RelativeTo string        `yaml:"relative_to"` // from where relative paths count
}

func Defaults() *Config {
	return &Config{
		Node:    nodeOptions{DataDir: "./data", ReadyAfter: 30 * time.Second, RelativeTo: relativeToWorkingDir},
		HTTP:    httpd.Defaults(),
		Admin:   httpd.AdminDefaults(),
		OIDC:    defaultOIDC(),
		Consul:  consul.Options{Proxy: consul.ProxyOff}, // without a datacenter, which Consul then names
		DNS:     dns.Defaults(),
		Nacos:   nacosface.Defaults(),
		Gossip:  gossip.Defaults(),
		Parent:  link.ParentDefaults(),
		Leaves:  link.LeavesDefaults(),
		Cache:   cache.Defaults(),
		Store:   store.Defaults(),
		Audit:   audit.Defaults(),
		Log:     logOptions{Level: "info", Format: "text"},
		Tracing: tracingOptions{Sample: 0.01},
		Plugins: guest.Defaults(),
	}
}

// A Source says where the configuration comes from. --set wins over the
// environment, that wins over the file, and the file wins over the defaults.
type Source struct {
	File    string   // "": none
	Environ []string // NAME=value
	Sets    []string // key=value
	Origin  string   // the URL for a mirror beside the registries of the file; "": none
	Listen  string   // of that mirror; "": OriginListen
}

// Load reads and checks the configuration. The caller must log the warnings.
// The error names all mistakes.
func (s Source) Load() (cfg *Config, warnings []string, err error) {
	text, err := s.read()
	if err != nil {
		return nil, nil, err
	}
	return s.Parse(text)
}

func (s Source) read() ([]byte, error) {
	if s.File == "" {
		return nil, nil
	}
	text, err := textfile.Read(s.File)
	if err != nil {
		return nil, fmt.Errorf("configuration: %w", err)
	}
	return text, nil
}

// decode reads the values of all sources, and does not validate them.
func (s Source) decode(text []byte) (cfg *Config, warnings []string, m *strictyaml.Mistakes) {
	m = strictyaml.NewMistakes(s.File, text)
	m.Later = laterSections
	cfg = Defaults()
	strictyaml.Decode(m, text, cfg)
	if cfg.Node.RelativeTo != relativeToFile {
		cfg.findBeside(s.File) // before the environment and the flags, whose paths have nothing to do with the file
	}
	s.addOrigin(m, cfg)
	warnings = applyEnviron(m, cfg, s.Environ)
	applySets(m, cfg, s.Sets)
	if cfg.Node.RelativeTo == relativeToFile {
		cfg.countFrom(filepath.Dir(s.File))
	}
	return cfg, warnings, m
}

// Parse does the same with the text of the configuration file.
func (s Source) Parse(text []byte) (*Config, []string, error) {
	cfg, warnings, m := s.decode(text)
	if len(cfg.Registries) == 0 && !cfg.IsLeaf() && m.IsSet("parent.address") { // it would call every name absent
		m.Section("parent", cfg.Parent.Validate())
	}
	if s.File == "" && len(cfg.Registries) == 0 && !cfg.IsLeaf() {
		cfg.Registries = []RegistryConfig{servicesRegistry()}
	}
	cfg.complete(m)
	m.Validate(func() { cfg.validate(m) })
	if err := m.Err(); err != nil {
		return nil, warnings, fmt.Errorf("configuration: %w", err)
	}
	if len(cfg.Registries) == 0 && !cfg.IsLeaf() {
		warnings = append(warnings, "there are no registries: every lookup is not found")
	}
	if cfg.IsLeaf() && cfg.Cache.Policy != cache.Defaults().Policy {
		warnings = append(warnings, "cache: a leaf takes TTLs and all else but memory and negative_share from its parent; set them on the members")
	}
	if w := cfg.DNS.Warning(); w != "" {
		warnings = append(warnings, w)
	}
	warnings = append(warnings, cfg.consulWarnings()...)
	warnings = append(warnings, cfg.nacosWarnings()...)
	warnings = append(warnings, cfg.mirrorWarnings()...)
	warnings = append(warnings, cfg.writeWarnings()...)
	return cfg, append(warnings, cfg.secretWarnings()...), nil
}

// complete sets the values that depend on this machine or on other sections.
func (c *Config) complete(m *strictyaml.Mistakes) {
	for i := range c.Registries {
		o := &c.Registries[i].Overrides
		at := fmt.Sprintf("registries[%d]", i)
		inherit(m, at+".recheck", o.Recheck, &c.Cache.Recheck)
		inherit(m, at+".empty", o.Empty, &c.Cache.Empty)
	}
	c.HTTP.Issued, c.Admin.Issued = c.OIDC.claimsOn(portHTTP), c.OIDC.claimsOn(portAdmin)
	if c.Clustered() {
		c.completeGossip()
	}
	if c.Node.Name == "" {
		host, _ := os.Hostname() // if there is no name, the node is called "local"
		c.Node.Name = labelOf(host)
	}
}

// Clustered reports whether the section `gossip` differs from its defaults,
// which means that the node is in a cluster.
func (c *Config) Clustered() bool {
	o := c.Gossip
	if len(o.Join) == 0 {
		o.Join = nil // an empty list is the same as none
	}
	return !reflect.DeepEqual(o, gossip.Defaults())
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

// labelOf turns a host name into a name that a node may have.
func labelOf(host string) string {
	label := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || r == '.' || r == '-' {
			return r
		}
		return '-'
	}, strings.ToLower(host))
	if label = label[:min(len(label), 63)]; label == "" {
		return "local"
	}
	return label
}

func (c *Config) validate(m *strictyaml.Mistakes) {
	m.Section("node", c.Node.Validate())
	m.Section("http", c.HTTP.Validate())
	m.Section("admin", c.Admin.Validate())
	m.Section("oidc", c.OIDC.Validate())
	if c.Consul.Datacenter != "" {
		m.Section("consul", c.Consul.Validate())
	}
	m.Section("dns", c.DNS.Validate())
	c.validateFleet(m)
	if c.Clustered() && !c.IsLeaf() {
		m.Section("gossip", c.Gossip.Validate())
		if c.Node.DataDir == "" {
			m.Add("gossip", "a member of a cluster needs a disk for its journal: set node.data_dir")
		}
	}
	m.Section("cache", c.Cache.Validate())
	m.Section("store", c.Store.Validate())
	m.Section("audit", c.Audit.Validate())
	m.Section("log", c.Log.Validate())
	m.Section("tracing", c.Tracing.Validate())
	m.Section("http.tls", validateCertificate(c.HTTP.TLS))
	m.Section("admin.tls", validateCertificate(c.Admin.TLS))
	c.validateRegistries(m)
	c.validateProxy(m)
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

// validateNames checks that the registries exist. A leaf does not know them yet.
func (c *Config) validateNames(m *strictyaml.Mistakes, key string, names []string) {
	for _, name := range names {
		if !c.IsLeaf() && !slices.ContainsFunc(c.AllRegistries(), func(r RegistryConfig) bool { return r.Name == name }) {
			m.Add(key, "there is no registry %q", name)
		}
	}
}

// validateReads checks that there is a registry for each rule.
func (c *Config) validateReads(m *strictyaml.Mistakes, key string, rules []string) {
	for _, rule := range rules {
		may, err := registry.ParseReads([]string{rule})
		if err == nil && !c.IsLeaf() && !slices.ContainsFunc(c.AllRegistries(), func(r RegistryConfig) bool {
			return may.ReachIn(r.Kind, r.Name)
		}) {
			hint := ""
			if i := slices.IndexFunc(c.Registries, func(r RegistryConfig) bool { return r.Type == "http" && may.Reach(r.Name) }); i >= 0 {
				hint = fmt.Sprintf("; a rule counts for a mirror only if it spells out the name, as in %s", c.Registries[i].Name)
			}
			m.Add(key, "%q: there is no such registry%s", rule, hint)
		}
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

// Validate returns all mistakes at once.
func (o nodeOptions) Validate() error {
	var errs []error
	if err := registry.CheckLabel(o.Name); err != nil {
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
