package doctorcmd

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctor"
	"github.com/edgecache/edgecache/node"
)

// parentsLimit is enough for a greeting over a round trip of some seconds.
const parentsLimit = 30 * time.Second

// lookAtParents asks each address of parent.address whether it would take this leaf.
func (p *patient) lookAtParents(ctx context.Context, n *doctor.Notes) {
	if !p.cfg.IsLeaf() {
		return
	}
	probes, newerToken, err := node.ProbeParents(ctx, p.cfg)
	if err != nil {
		n.Wrong("a leaf without that file takes the first cluster that it reaches", "%v", err)
	}
	for _, probe := range probes {
		switch {
		case probe.Err != nil:
			what, mend, ok := strings.Cut(probe.Err.Error(), "; ")
			if !ok {
				mend = "see \"A leaf has no parent\" in docs/operate/troubleshooting.md"
			}
			n.Wrong(mend, "%s: %s", probe.Address, what)
		case !probe.Good && p.troubleAbove() != "": // it is told below
		case !probe.Good:
			n.Doubt("run edgecache doctor there", "%s at %s takes this leaf, but is not synced, or stops", probe.Name, probe.Address)
		default:
			n.Saw("%s at %s takes this leaf", probe.Name, probe.Address)
		}
	}
	if newerToken {
		n.Doubt("put the new token there, or the leaf is locked out if it loses its disk",
			"parent.token_file has an old token, and the leaf uses the one that a rotation has left in its data directory")
	}
	if p.cfg.Parent.Insecure {
		n.Doubt("set parent.ca instead", "with parent.insecure, whoever answers at parent.address gets the token, and decides what this leaf serves")
	}
	if trouble := p.troubleAbove(); trouble != "" {
		what, mend, _ := strings.Cut(trouble, "; ")
		n.Wrong(cmp.Or(mend, "run edgecache doctor there"), "parent %s: %s", p.running.Parent.Name, what)
	} else if p.isConnected() && !p.running.Synced {
		n.Wrong("`edgecache status` says why", "the running node may lack invalidations, and calls every answer stale")
	}
}

func (p *patient) isConnected() bool {
	return p.running != nil && p.running.Parent != nil && p.running.Parent.Connected
}

// troubleAbove returns what is wrong with the parent that the running node is connected to.
func (p *patient) troubleAbove() string {
	if !p.isConnected() {
		return ""
	}
	return p.running.Parent.Problem
}
