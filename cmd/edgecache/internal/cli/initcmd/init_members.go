package initcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
	"github.com/edgecache/edgecache/gossip"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/node/config"
)

// presentTokens returns the tokens that the members accept now. Operators change
// them on the hosts, so no file in the directory of init can be relied on.
func (f *initFlags) presentTokens(ctx context.Context, c setup.Cluster, version string) (setup.Tokens, error) {
	if f.like != "" {
		return tokensIn(f.like)
	}
	tokens, errs := make([]setup.Tokens, len(c.Members)), make([]error, len(c.Members))
	present := make([]setup.Present, len(c.Members))
	var asking sync.WaitGroup
	for i, address := range c.Members {
		asking.Go(func() {
			tokens[i], errs[i] = askMember(ctx, c, address, version, f.plan.Role == setup.Member)
			present[i], tokens[i].Present = tokens[i].Present, setup.Present{}
		})
	}
	asking.Wait()
	first := slices.Index(errs, nil)
	for i, err := range errs {
		_, unreached := errors.AsType[*unreachedError](err)
		switch {
		case err != nil && !unreached:
			return setup.Tokens{}, err
		case err == nil && !reflect.DeepEqual(tokens[i], tokens[first]):
			return setup.Tokens{}, fmt.Errorf("%s and %s accept different tokens; give them the same and reload them, or name the right configuration with --like", c.Members[first], c.Members[i])
		}
	}
	if first < 0 {
		return setup.Tokens{}, fmt.Errorf("no member says which tokens are valid now:\n%w\nstart a member, or give its present configuration, as in --like %s",
			errors.Join(errs...), cli.ForShell(filepath.Join(f.dir, "HOST", setup.ConfigFile)))
	}
	if len(tokens[first].HTTP) == 0 {
		return setup.Tokens{}, errors.New("the members have no http.tokens, so a new node may be open to all; add a token and reload, or if that is meant, give --like")
	}
	tokens[first].Present = present[first]
	return tokens[first], nil
}

// An unreachedError says that a member did not answer.
type unreachedError struct{ error }

// askMember returns the tokens of a member. With key, it also checks that the
// operator has the cluster's key.
func askMember(ctx context.Context, cluster setup.Cluster, address, version string, key bool) (setup.Tokens, error) {
	c, err := client.New(client.Options{Address: address, Token: cluster.AdminToken, CAFile: cluster.CAFile, UserAgent: "edgecache/" + version})
	if err != nil {
		return setup.Tokens{}, err
	}
	defer c.Close()
	said, err := c.Tokens(ctx)
	if p, ok := errors.AsType[*client.Problem](err); ok {
		return setup.Tokens{}, fmt.Errorf("%s: %w; %s must have a token with the scope admin, or give --like", address, p, cluster.AdminTokenFile)
	} else if err != nil {
		return setup.Tokens{}, &unreachedError{fmt.Errorf("  %w", err)}
	}
	tokens := setup.Tokens{HTTP: byName(said.HTTP), Admin: byName(said.Admin), Leaves: slices.Sorted(slices.Values(said.Leaves))}
	tokens.Successors = slices.Sorted(slices.Values(said.Successors))
	if tokens.Present, err = askPresent(ctx, c); err == nil && key {
		err = checkKey(ctx, c, cluster.KeyFile)
	}
	return tokens, err
}

// askPresent leaves out the addresses while the member is not synced, since it may not know all.
func askPresent(ctx context.Context, c *client.Client) (p setup.Present, err error) {
	status, statusErr := c.Status(ctx)
	members, membersErr := c.Members(ctx)
	registries, registriesErr := c.Registries(ctx)
	if err := cmp.Or(statusErr, membersErr, registriesErr); err != nil {
		return p, &unreachedError{fmt.Errorf("  %w", err)}
	}
	for _, m := range members {
		isGone := m.State == "left" || m.State == "expelled"
		if status.Synced && !isGone && m.Address != "" {
			p.Join = append(p.Join, m.Address)
		}
	}
	p.Join = slices.Compact(slices.Sorted(slices.Values(p.Join)))
	for _, r := range registries {
		if p.Registries = append(p.Registries, r.Name); r.Type == "http" {
			p.Mirrors = append(p.Mirrors, r.Name)
		}
	}
	return p, nil
}

// checkKey returns an error if a file lacks the key in use, or has one that the
// members have removed.
func checkKey(ctx context.Context, c *client.Client, file string) error {
	own, err := gossip.KeysIn(file)
	if err != nil {
		return err
	}
	report, err := c.Keyring(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", c.Address(), err)
	}
	for _, m := range report.Members {
		removed := func(key string) bool { return !slices.Contains(m.Keys, key) }
		if len(m.Keys) > 0 && (own[0] != m.Keys[0] || slices.ContainsFunc(own, removed)) {
			return fmt.Errorf("%s has the key %s, and %s uses %s; copy the key in use over that file", file, strings.Join(own, " and "), m.Name, m.Keys[0])
		}
	}
	return nil
}

// tokensIn returns the tokens in the configuration of a member.
func tokensIn(file string) (setup.Tokens, error) {
	cfg, err := decodeFile(file)
	if err != nil {
		return setup.Tokens{}, fmt.Errorf("--like: %w", err)
	}
	return setup.Tokens{HTTP: byName(cfg.HTTP.Tokens), Admin: byName(cfg.Admin.Tokens), Leaves: cfg.Leaves.Tokens}, nil
}

// decodeFile reads the configuration of a node that may be for another machine, and so does not validate it.
func decodeFile(file string) (*config.Config, error) {
	text, err := textfile.Read(file)
	if err != nil {
		return nil, err
	}
	return config.Decode(file, text)
}

// byName returns tokens in an order that does not depend on a member's file.
func byName[T client.Token | httpd.Token](tokens []T) (list []setup.Token) {
	for _, t := range tokens {
		list = append(list, setup.Token(t))
	}
	slices.SortFunc(list, func(a, b setup.Token) int { return strings.Compare(a.Name, b.Name) })
	return list
}
