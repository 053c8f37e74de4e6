package main

import (
	"encoding/json"

	"github.com/edgecache/edgecache/client"
)

// connect returns a client for the node that the flags name.
func (g *globals) connect() (*client.Client, error) {
	return client.New(g.clientOptions())
}

func (g *globals) clientOptions() client.Options {
	return client.Options{Address: g.address, Token: g.token, CAFile: g.ca, TLS: g.tls, UserAgent: "edgecache/" + g.version}
}

// ask calls f with a client. It adds advice and an exit code to the error that
// f returns.
func (g *globals) ask(f func(*client.Client) error) error {
	c, err := g.connect()
	if err != nil {
		return err
	}
	defer c.Close()
	return g.explain(c.Address(), f(c))
}

// printJSON writes v as one indented JSON document.
func (g *globals) printJSON(v any) error {
	e := json.NewEncoder(g.stdout)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(v)
}
