package cli

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/netio/localtoken"
)

// Connect returns a client for the node that the flags name.
func (g *Globals) Connect() (*client.Client, error) {
	if strings.Contains(g.Address, ",") { // a reload, for example, would reach only one of them
		return nil, fmt.Errorf("address %q: one node expected", g.Address)
	}
	return client.New(g.ClientOptions())
}

// ClientOptions returns those for the node that the flags name. Without a token, it looks for that of a node on this machine.
func (g *Globals) ClientOptions() client.Options {
	if g.Token == "" && IsThisMachine(g.Address) {
		if config, err := g.TLSConfig(); err == nil { // the client reports the error
			g.Token, g.tokenFrom = localtoken.Find(g.Address, config)
		}
	}
	return client.Options{Address: g.Address, Token: g.Token, CAFile: g.CA, TLS: g.TLS, UserAgent: "edgecache/" + g.Version}
}

// Ask calls f with a client. It adds advice and an exit code to the error that
// f returns.
func (g *Globals) Ask(f func(*client.Client) error) error {
	c, err := g.Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	return g.Explain(c.Address(), f(c))
}

// PrintJSON writes v as one indented JSON document.
func (g *Globals) PrintJSON(v any) error {
	e := json.NewEncoder(g.Stdout)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(v)
}
