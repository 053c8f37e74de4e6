package cli

import (
	"crypto/tls"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/plugins/guest"
)

// Globals are what all commands share: where they write, and how the client
// commands reach a node. The fields from Address on are set before a client
// command runs.
type Globals struct {
	Stdout, Stderr io.Writer // control characters are quoted here, so that no text can control the terminal
	Unquoted       io.Writer // Stdout without quoting, for the program's own escape sequences, and for bytes that must not be changed

	Version string         // of the program
	Compile guest.Compiler // for the plugins of a node that runs in this program

	Address string // the URL of the admin port, without a slash at the end
	Token   string // the bearer token; "": none
	CA      string // a PEM file with the authorities that signed the node's certificate; "": those of the system
	Output  string // table or json

	TLS *tls.Config // how a node is recognised that the configuration describes; nil: by CA and the host of Address

	tokenFrom string // where Token comes from, for errors
	TokenFile string
	Config    string // the node's configuration file; "": none
	Given     string // the flags by which the user has named the node, for a command that is advised
}

const (
	defaultHost    = "127.0.0.1:7401"
	DefaultAddress = "http://" + defaultHost
)

// ClientFlags adds the flags of the commands that ask a running node.
func (g *Globals) ClientFlags(c *cobra.Command) {
	flags := c.PersistentFlags()
	flags.StringVar(&g.Config, "config", "", "the node's configuration file, for its address, CA and token")
	flags.StringVar(&g.Address, "address", "", "admin port of the node, a URL or host:port (EDGECACHE_ADDR, else "+DefaultAddress+")")
	flags.StringVar(&g.TokenFile, "token-file", "", "file with the bearer token (else EDGECACHE_TOKEN)")
	flags.StringVar(&g.CA, "ca", "", "PEM file of the authorities that sign the node's certificate")
	flags.StringVarP(&g.Output, "output", "o", "table", "table or json")
	c.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		g.Given = GivenFlags(cmd, "config", "address", "token-file", "ca")
		if err := g.Resolve(cmd); err != nil {
			return err
		}
		g.WarnOfToken(g.Address, "admin.tls")
		return nil
	}
	if c.Args != nil {
		c.Args = term.Args(c.Args)
	}
}

// WarnOfToken warns if others could read the token on its way. key is what
// protects it in the node's configuration.
func (g *Globals) WarnOfToken(address, key string) {
	if g.TellsToken(address) {
		fmt.Fprintf(g.Stderr, "warning: the token goes to %s unencrypted; https:// would protect it, if the node has %s\n", address, key)
	}
}
