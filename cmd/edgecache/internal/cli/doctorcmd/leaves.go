package doctorcmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctor"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/report"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

// leavesLimit lets the running node wait for sites on slow links.
const leavesLimit = 2 * lookLimit

// lookAtLeaves tells what is wrong with the leaves of the whole cluster, or on a leaf with those below it.
func (p *patient) lookAtLeaves(ctx context.Context, g *cli.Globals, n *doctor.Notes) {
	if p.running == nil || p.running.Leaves == nil {
		return
	}
	err := g.Ask(func(c *client.Client) error {
		fleet, err := c.Fleet(ctx, registry.FleetQuery{Limit: registry.MostFleetRows})
		noteLeaves(n, &fleet, p.source.Flags(p.cfg.Admin.Listen))
		return err
	})
	if err != nil {
		n.Doubt("run doctor again", "the running node does not tell of its leaves: %v", err)
	}
}

// noteLeaves notes the troubles of a fleet. flags make a command reach the node.
func noteLeaves(n *doctor.Notes, f *registry.Fleet, flags string) {
	listAll := "`edgecache members leaves" + flags + "` lists them"
	for _, l := range f.Lost[:min(len(f.Lost), report.FirstLeaves)] {
		n.Wrong("start it or repair its link, or if it is gone for good: edgecache forget "+l.Forget+flags, "%s", describeAbsent(&l, "lost"))
	}
	for _, l := range f.Awaited[:min(len(f.Awaited), report.FirstLeaves)] {
		n.Doubt("run doctor again in half a minute; by then it is back or lost", "%s", describeAbsent(&l, "missing"))
	}
	for _, r := range f.Refused[:min(len(f.Refused), report.FirstLeaves)] {
		note := n.Doubt // anybody can be refused, but if nobody gets in, the members may have the wrong token
		if r.Known || f.Totals.Leaves == 0 {
			note = n.Wrong
		}
		note(r.Remedy, "leaf %s at %s is refused by %s, first %s: %s", report.RefusedName(&r), r.Address, r.Parent, report.Ago(r.Since), r.Reason)
	}
	if max(f.Totals.Lost, f.Totals.Refused) > report.FirstLeaves {
		n.Doubt(listAll, "in all, %d are lost and %d refused", f.Totals.Lost, f.Totals.Refused)
	}
	problems := problemsOfLeaves(f.Leaves)
	for _, problem := range problems[:min(len(problems), report.FirstLeaves)] {
		note := n.Doubt // it may pass, and keeps only that leaf from working
		if problem.Kind == fault.CertificateEnds {
			note = n.Wrong
		}
		note(cmp.Or(problem.Remedy, "run edgecache doctor there"), "%s: %s", problem.who(), fault.What(problem.Fault))
	}
	if len(problems) > report.FirstLeaves {
		n.Doubt(listAll, "the leaves report %d more problems", len(problems)-report.FirstLeaves)
	}
	if len(f.Missing) > 0 && f.Totals.Leaves > 0 {
		n.Doubt("run edgecache doctor there", "nothing is known of the leaves of %s, which did not answer", strings.Join(f.Missing, ", "))
	}
	if f.Totals.Leaves > 0 {
		n.Saw("%d connected, %d synced", f.Totals.Leaves, f.Totals.Synced)
	}
}

func describeAbsent(l *registry.LostLeaf, state string) string {
	if l.Behind > 0 {
		state += fmt.Sprintf(", with %d behind it", l.Behind)
	}
	return fmt.Sprintf("leaf %s is %s: %s; it was last seen %s, at %s below %s", l.Name, state, l.Reason, report.Ago(l.LastSeen), l.Address, l.Parent)
}

// A sharedProblem is what some leaves report alike.
type sharedProblem struct {
	fault.Fault
	leaves []string
}

func (p sharedProblem) who() string {
	const examples = 3
	return report.SomeLeaves(&registry.LeafPluginGroup{Leaves: len(p.leaves), Names: p.leaves[:min(len(p.leaves), examples)]})
}

// problemsOfLeaves groups the leaves that report the same. It leaves out the outages of registries,
// which the check of the registries finds.
func problemsOfLeaves(leaves []registry.LeafStatus) (groups []sharedProblem) {
	at := map[string]int{}
	for _, l := range leaves {
		for _, problem := range fault.OfLeaf(&l) {
			if problem.Kind == fault.RegistryDown {
				continue
			}
			if _, known := at[problem.Text]; !known {
				at[problem.Text], groups = len(groups), append(groups, sharedProblem{Fault: problem})
			}
			g := &groups[at[problem.Text]]
			g.leaves = append(g.leaves, l.Name)
		}
	}
	return groups
}
