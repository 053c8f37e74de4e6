package main

import (
	"context"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/doctor"
	"github.com/edgecache/edgecache/internal/node"
)

// parentsLimit is enough for a greeting over a round trip of some seconds.
const parentsLimit = 30 * time.Second

// lookAtParents asks each address of parent.address whether it would take this leaf.
func (p *patient) lookAtParents(ctx context.Context, n *doctor.Notes) {
	if !p.cfg.IsLeaf() {
		return
	}
	probes, err := node.ProbeParents(ctx, p.cfg)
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
		case !probe.Good:
			n.Doubt("run edgecache doctor there", "%s at %s takes this leaf, but is not synced, or stops", probe.Name, probe.Address)
		default:
			n.Saw("%s at %s takes this leaf", probe.Name, probe.Address)
		}
	}
	if p.cfg.Parent.Insecure {
		n.Doubt("set parent.ca instead", "with parent.insecure, whoever answers at parent.address gets the token, and decides what this leaf serves")
	}
	if s := p.running; s != nil && s.Parent != nil && s.Parent.Connected && !s.Synced {
		n.Wrong("`edgecache status` says why", "the running node may lack invalidations, and calls every answer stale")
	}
}
