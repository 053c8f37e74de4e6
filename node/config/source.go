package config

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/file"
)

// A Source says where the configuration comes from. --set wins over the
// environment, that wins over the file, and the file wins over the defaults.
type Source struct {
	File    string   // "": none
	Environ []string // NAME=value
	Sets    []string // key=value
	Origin  Origin
}

// Load reads and checks the configuration. The caller must log the warnings.
// The error names all mistakes.
func (s Source) Load() (cfg *Config, warnings []string, err error) {
	text, err := s.Read()
	if err != nil {
		return nil, nil, err
	}
	return s.Parse(text)
}

// Read returns the text of the configuration file, or nil if there is none.
func (s Source) Read() ([]byte, error) {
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
	cfg.HTTP.Listen = cmp.Or(s.imageListen(), cfg.HTTP.Listen)
	strictyaml.Decode(m, text, cfg)
	if cfg.Node.RelativeTo != relativeToFile {
		cfg.findBeside(s.File) // before the environment and the flags, whose paths have nothing to do with the file
	}
	environ, sets := s.Origin.setRegistries(m, cfg, s.Environ, s.Sets)
	s.Origin.addTo(m, cfg)
	warnings = applyEnviron(m, cfg, environ)
	applySets(m, cfg, sets)
	s.Origin.addToken(m, cfg)
	s.Origin.addProxies(m, cfg)
	cfg.unwrapFiles()
	warnings = append(warnings, cfg.homeWarnings()...)
	if cfg.Node.RelativeTo == relativeToFile {
		cfg.countFrom(filepath.Dir(s.File))
	}
	return cfg, warnings, m
}

// parse is decode, and also completes and validates the values.
func (s Source) parse(text []byte) (*Config, []string, *strictyaml.Mistakes) {
	cfg, warnings, m := s.decode(text)
	if len(cfg.Registries) == 0 && !cfg.IsLeaf() && m.IsSet("parent.address") { // it would call every name absent
		m.Section("parent", cfg.Parent.Validate())
	}
	if s.File == "" && len(cfg.Registries) == 0 && !cfg.IsLeaf() {
		cfg.Registries = []Registry{servicesRegistry()}
	}
	cfg.spellOutHandlers(m)
	warnings = append(warnings, s.resolveReferences(m, cfg)...)
	warnings = append(warnings, s.resolveProjects(m, cfg)...)
	cfg.spellOutAddresses(m)
	cfg.complete(m)
	m.Validate(func() { cfg.validate(m) })
	return cfg, warnings, m
}

// Parse is [Source.Load] for the text of the configuration file.
func (s Source) Parse(text []byte) (*Config, []string, error) {
	cfg, warnings, m := s.parse(text)
	if err := m.Err(); err != nil {
		return nil, warnings, fmt.Errorf("configuration: %w", err)
	}
	if len(cfg.Registries) == 0 && !cfg.IsLeaf() {
		warnings = append(warnings, "there are no registries: every lookup is not found")
	}
	warnings = append(warnings, cfg.idleWarnings()...)
	warnings = append(warnings, cfg.nameWarnings()...)
	warnings = append(warnings, cfg.globWarnings()...)
	warnings = append(warnings, cfg.warmWarnings()...)
	if w := cfg.DNS.Warning(); w != "" {
		warnings = append(warnings, w)
	}
	warnings = append(warnings, cfg.consulWarnings()...)
	warnings = append(warnings, cfg.nacosWarnings()...)
	warnings = append(warnings, cfg.mirrorWarnings()...)
	warnings = append(warnings, s.containerWarnings(cfg)...)
	warnings = append(warnings, cfg.domainWarnings()...)
	warnings = append(warnings, cfg.profileWarnings()...)
	warnings = append(warnings, cfg.rewriteWarnings()...)
	warnings = append(warnings, cfg.writeWarnings()...)
	warnings = append(warnings, cfg.feedWarnings()...)
	return cfg, append(warnings, cfg.secretWarnings()...), nil
}

// leadToTheNode are the sections in which a mistake could send a command to
// another node, or to other files.
var leadToTheNode = []string{"node", "admin", "audit", "cli"}

// Peek reads the configuration for a command that asks the node. It opens no file
// that the configuration names, and overlooks mistakes in most sections, so that
// the command also reaches a node whose file is being edited.
func (s Source) Peek() (*Config, error) {
	text, err := s.Read()
	if err != nil {
		return nil, err
	}
	cfg, _, m := s.decode(text)
	for _, section := range strictyaml.Fields(reflect.ValueOf(cfg).Elem()) {
		if !slices.Contains(leadToTheNode, section.Key) {
			m.Ignore(section.Key)
		}
	}
	if err := m.Err(); err != nil {
		return nil, fmt.Errorf("configuration: %w", err)
	}
	return cfg, nil
}

// Decode returns the values of a configuration as they are written, and reports
// mistakes of syntax, keys and types.
func Decode(file string, text []byte) (*Config, error) {
	m, cfg := strictyaml.NewMistakes(file, text), Defaults()
	strictyaml.Decode(m, text, cfg)
	return cfg, m.Err()
}

// EnterFolder makes the folder of a configuration with `relative_to: file` the
// working directory of the process, and returns the source as it is seen from
// there. So its paths stay as they are written. They are part of the fingerprints of
// registries, which must not depend on where a folder was copied.
func (s Source) EnterFolder() (Source, error) {
	cfg, err := s.Peek()
	if err != nil || cfg.Node.RelativeTo != relativeToFile || s.File == "" {
		return s, nil // Load reports all mistakes
	}
	if s.File, err = filepath.Abs(s.File); err != nil {
		return s, err
	}
	return s, os.Chdir(filepath.Dir(s.File))
}

// ServicesFile is the file that a node serves if it has no configuration.
const ServicesFile = "./services.yaml"

// configFile is what the documentation calls the file that --config names.
const configFile = "edgecache.yaml"

// Overlooked returns the configuration file in the working directory if s names
// no file, and otherwise "".
func (s Source) Overlooked() string {
	if s.File == "" && exists(configFile) {
		return configFile
	}
	return ""
}

// servicesRegistry returns the registry of a node without a configuration.
func servicesRegistry() Registry {
	o := fileDefaults()
	o.Path = registry.Strings{ServicesFile}
	r := defaultRegistry("file", registryType{options: func() any { return o }}, registry.KindService)
	r.Name, r.Warm = "services", registry.Strings{"all"}
	return r
}

// UsesServicesFile reports whether the node runs without a configuration.
func (c *Config) UsesServicesFile() bool {
	if len(c.Registries) != 1 {
		return false
	}
	o, ok := c.Registries[0].Options.(*file.Options)
	return ok && len(o.Path) == 1 && o.Path[0] == ServicesFile
}

// Flags returns what a command needs to reach the node that has this
// configuration and this admin address, for advice that can be pasted into a
// shell on its machine. Each flag follows a space.
func (s Source) Flags(admin string) (flags string) {
	if path, err := filepath.Abs(s.File); s.File != "" && err == nil {
		flags = " --config " + QuoteForShell(path)
	}
	moves := func(setting string) bool {
		return strings.HasPrefix(setting, "admin.listen=") || strings.HasPrefix(setting, variable("admin.listen")+"=")
	}
	if admin != "" && slices.ContainsFunc(slices.Concat(s.Sets, s.Environ), moves) {
		flags += " --address " + QuoteForShell(anyHost.ReplaceAllString(admin, "127.0.0.1:"))
	}
	return flags
}

var (
	anyHost   = regexp.MustCompile(`^(\[::\]|0\.0\.0\.0)?:`)
	plainWord = regexp.MustCompile(`^[\w./:@%+=,-]+$`)
)

// QuoteForShell quotes a word, if a shell needs that.
func QuoteForShell(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
