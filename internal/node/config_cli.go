package node

import (
	"fmt"
	"reflect"
	"slices"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/strictyaml"
)

// cliOptions are the section `cli`. They tell commands that get the
// configuration with --config how to ask the node, which does not use them.
type cliOptions struct {
	Address   string `yaml:"address"` // of the admin port; "": admin.listen on this machine
	CA        string `yaml:"ca"`      // "": the node must show admin.tls.cert
	TokenFile string `yaml:"token_file"`
}

// leadToTheNode are the sections in which a mistake could send a command to
// another node, or to other files.
var leadToTheNode = []string{"node", "admin", "audit", "cli"}

// Peek reads the configuration for a command that asks the node. It opens no file
// that the configuration names, and overlooks mistakes in most sections, so that
// the command also reaches a node whose file is being edited.
func (s Source) Peek() (*Config, error) {
	text, err := s.read()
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

// tokens returns the tokens of the configuration in force.
func (n *Node) tokens() httpd.TokenLists {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	return httpd.TokenLists{HTTP: n.config.HTTP.Tokens, Admin: n.config.Admin.Tokens, Leaves: n.config.Leaves.Tokens}
}

// CheckToken returns an error if a new token has the name of another one, or names
// a registry that does not exist.
func (c *Config) CheckToken(t httpd.Token) error {
	if slices.ContainsFunc(slices.Concat(c.HTTP.Tokens, c.Admin.Tokens), func(other httpd.Token) bool { return other.Name == t.Name }) {
		return fmt.Errorf("the node has a token %s already; choose another name, or remove that token first", t.Name)
	}
	m := strictyaml.NewMistakes("", nil)
	c.validateNames(m, "--registry", t.Registries)
	c.validateReads(m, "--read", t.Read)
	return m.Err()
}
