package initcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
)

// holders are the nodes in the folders of init that may share a token with the node that a command
// asks, by their configuration files. Members pass a step on to each other, but parents do not.
type holders struct {
	dir     string
	asked   []string // the node, or all members
	parents []string // the others of its site, or for a member those of all sites
}

// A parentStep is what came of a step at one of those parents.
type parentStep struct {
	config, token string // token: the name that it has there
	report        registry.TokenReport
	err           error // why it is not where the asked node is
}

func nodeOf(config string) string { return filepath.Base(filepath.Dir(config)) }

func findHolders(ctx context.Context, c *client.Client, dir string) (holders, error) {
	if dir == "" {
		return holders{}, nil
	}
	status, err := c.Status(ctx)
	if err != nil || status.Parent == nil {
		return holders{dir, setup.MemberConfigs(dir), setup.ParentConfigs(dir, "")}, err
	}
	h := holders{dir: dir}
	for _, config := range setup.ParentConfigs(dir, status.Node) {
		if nodeOf(config) == status.Node {
			h.asked = append(h.asked, config)
		} else {
			h.parents = append(h.parents, config)
		}
	}
	return h, nil
}

func (h holders) fileWith(hash string) string {
	if h.dir == "" {
		return ""
	}
	return setup.FileWith(h.dir, hash)
}

// follow takes the step that the asked node has reported at the parents whose folders have the old token.
func (h holders) follow(ctx context.Context, asked *registry.TokenReport, step registry.TokenStep) (list []*parentStep) {
	if step.Action == registry.TokenRotate {
		step.Token = cmp.Or(asked.Token, step.Token)
	}
	var calls sync.WaitGroup
	for _, file := range h.parents {
		p := &parentStep{config: file, token: asked.Name}
		cfg, err := config.Source{File: file}.Peek()
		if p.err = err; err != nil {
			list = append(list, p)
			continue
		}
		for _, t := range slices.Concat(cfg.HTTP.Tokens, cfg.Admin.Tokens) {
			if slices.Contains(asked.Former, strings.ToLower(t.SHA256)) {
				p.token, list = t.Name, append(list, p)
				calls.Go(func() { p.err = p.take(ctx, cfg, asked, step) })
				break
			}
		}
	}
	calls.Wait()
	return list
}

// take uses only the credentials in the parent's folder, because a site must not see those of the members.
func (p *parentStep) take(ctx context.Context, cfg *config.Config, asked *registry.TokenReport, step registry.TokenStep) error {
	var g cli.Globals
	if err := errors.Join(g.UseCredentials(cfg), g.UseAddress(cfg)); err != nil {
		return err
	}
	c, err := g.Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	if p.report, err = c.ChangeToken(ctx, p.token, registry.TokenStep{}); err != nil {
		return err
	}
	needsSuccessor := step.Action == "" || step.Action == registry.TokenFinish
	switch {
	case p.report.State == registry.TokenRevoked:
		return nil
	case needsSuccessor && p.report.SHA256 != asked.SHA256:
		return errors.New("it has missed a step")
	case step.Action != "":
		if p.report, err = c.ChangeToken(ctx, p.token, step); err != nil {
			return err
		}
	}
	if asked.State != registry.TokenRotating && p.report.State != asked.State {
		return errors.New("it has missed a step")
	}
	return unconfirmedToken(&p.report)
}

// inStep returns the configuration files of the nodes that have taken a step.
func (h holders) inStep(parents []*parentStep) []string {
	configs := slices.Clone(h.asked)
	for _, p := range parents {
		if p.err == nil {
			configs = append(configs, p.config)
		}
	}
	return configs
}

// checkFinish returns an error if the end of a rotation would lock out leaves or clients at any holder.
func (h holders) checkFinish(ctx context.Context, c *client.Client, name, same string) error {
	report, err := c.ChangeToken(ctx, name, registry.TokenStep{})
	if err != nil || report.State != registry.TokenRotating {
		return err
	}
	parents := h.follow(ctx, &report, registry.TokenStep{})
	if err := h.behind(parents, &report, h.fileWith(report.SHA256)); err != nil {
		return fmt.Errorf("the rotation goes on, unless you add --force: %s", err.Error()) // without its exit code, since nothing was done
	}
	if addParents(&report, parents); report.Waiting > 0 {
		return fmt.Errorf("connected leaves still need the old token (%d); `edgecache token status %s` names them, and --force locks them out", report.Waiting, same)
	}
	return nil
}

// behind returns an error with the commands for the parents that have not followed. file has the new token.
func (h holders) behind(parents []*parentStep, asked *registry.TokenReport, file string) error {
	var lines []string
	for _, p := range parents {
		if p.err == nil {
			continue
		}
		same := p.token + " --config " + cli.ForShell(p.config)
		lines = append(lines, term.Clean(fmt.Sprintf("%s may still accept the old token (%v); once it answers, run:", nodeOf(p.config), p.err)))
		if asked.State == registry.TokenRevoked {
			lines = append(lines, "  edgecache token revoke "+same)
			continue
		}
		lines = append(lines, "  edgecache token rotate "+same+" --to "+cli.ForShell(cmp.Or(file, "FILE")))
		if asked.State == registry.TokenValid {
			lines = append(lines, "  edgecache token rotate "+same+" --finish")
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return &cli.ExitError{Code: cli.ExitUnconfirmed, Err: errors.New(strings.Join(lines, "\n"))}
}

func addParents(r *registry.TokenReport, parents []*parentStep) {
	for _, p := range parents {
		node := registry.TokenMember{Name: nodeOf(p.config)}
		if p.err != nil {
			node.Error, r.Done = p.err.Error(), false
		}
		r.Members, r.Leaves = append(r.Members, node), append(r.Leaves, p.report.Leaves...)
		r.Moved, r.Waiting = r.Moved+p.report.Moved, r.Waiting+p.report.Waiting
	}
}
