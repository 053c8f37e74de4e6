package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

// firstCallWithin is how long the command waits for the first call to a new or changed registry. The node does not
// wait for it, since a registry's outage must not hold up a reload.
const firstCallWithin = 2 * time.Second

// warnOfUnanswering runs a reload, and then warns of each registry that has only failed with its present settings.
// A wrong address, token or allow shows no earlier.
func warnOfUnanswering(ctx context.Context, g *cli.Globals, reload func() error) error {
	c, err := g.Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	idle := uncalled(registriesOf(ctx, c)) // waiting for these would delay each reload
	if err := reload(); err != nil {
		return err
	}
	isNew := func(name string) bool { return !slices.Contains(idle, name) }
	all := registriesOf(ctx, c)
	for until := time.Now().Add(firstCallWithin); slices.ContainsFunc(uncalled(all), isNew) && time.Now().Before(until); {
		_ = retry.Sleep(ctx, firstCallWithin/20) // an interrupted command gets no registries
		all = registriesOf(ctx, c)
	}
	for _, r := range all {
		if !hasAnswered(r) && r.LastError != "" {
			fmt.Fprintln(g.Stderr, term.Clean("warning: registry "+r.Name+" has not answered yet: "+strings.TrimPrefix(r.LastError, "registry "+r.Name+": ")))
		}
	}
	return nil
}

// registriesOf returns none if the node does not tell them. The reload reports what is wrong with the node or the token.
func registriesOf(ctx context.Context, c *client.Client) []registry.RegistryStatus {
	all, _ := c.Registries(ctx)
	return all
}

// uncalled returns the names of the registries that have neither answered nor failed. It leaves out
// mirrors, which call their origin only for a client.
func uncalled(all []registry.RegistryStatus) (names []string) {
	for _, r := range all {
		if !hasAnswered(r) && r.LastError == "" && r.Kind != registry.KindResponse {
			names = append(names, r.Name)
		}
	}
	return names
}

func hasAnswered(r registry.RegistryStatus) bool { return r.LastOK != nil && !r.Unproven }
