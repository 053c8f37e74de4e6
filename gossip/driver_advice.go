package gossip

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/transport"
)

// needsOperator says why this node will not become synced unless somebody acts,
// and after a colon what to do. It returns "" if there is no such reason, and
// for the first seconds, in which members may only be slow.
func (d *driver) needsOperator() string {
	if d.Synced() || time.Since(d.start)-d.syncedLog.lostAt < startWithin || d.members.expelled(d.self()) {
		return ""
	}
	if old := d.outdated.recent(); len(old) > 0 { // it runs, so it must not be forgotten
		return old[0].String() + ": " + outdatedRemedy
	}
	if text := d.expecting(); text != "" {
		return text
	}
	if fault := d.certificateFault(); fault != "" {
		return "there is no majority, since " + fault + ": " + d.certificateRemedy()
	}
	_, alive := d.allHellos()
	names := blockers(d.core.View(), alive)
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("there is no majority without %s: start them with their old disks, or if those are gone for good, run: %s",
		strings.Join(someOf(names), ", "), d.forgetCommand())
}

const (
	forgetFailed = "edgecache forget --failed"
	keyFault     = "it has no key in common with a node that runs"
	keyRemedy    = "Give all nodes the same key in `gossip.secret_file`, and restart those that had another."
)

// forgetCommand returns the command that makes this node forget the failed
// members.
func (n *Node) forgetCommand() string { return n.command(forgetFailed) }

// command returns a command with the flags by which it reaches this node.
func (n *Node) command(words string) string {
	if n.opts.Flags == nil {
		return words
	}
	return words + n.opts.Flags()
}

// blockers returns the names of the failed members if there is no majority with
// them, and would be one once they are forgotten.
func blockers(views []protocol.MemberView, alive map[protocol.NodeID]bool) (names []string) {
	var rest []protocol.MemberView
	for _, v := range views {
		if stateOf(v, alive[v.ID]) == "failed" {
			names = append(names, v.Name)
		} else {
			rest = append(rest, v)
		}
	}
	if mayAgree(views) || !mayAgree(rest) {
		return nil
	}
	slices.Sort(names)
	return names
}

// mayAgree reports whether the members that answer can become a majority. Those
// that have not entered need a majority of the others to let them in.
func mayAgree(views []protocol.MemberView) bool {
	var all, in struct{ members, answer int }
	for _, v := range views {
		answers := 0
		if v.Self || v.Heard {
			answers = 1
		}
		if !v.Out {
			all.members, all.answer = all.members+1, all.answer+answers
		}
		if v.Counts() {
			in.members, in.answer = in.members+1, in.answer+answers
		}
	}
	return in.members == 0 && all.answer == all.members || all.answer > all.members/2 && in.answer > in.members/2
}

// expecting says for which nodes this one waits before it begins a cluster, and
// after a colon what to do. It returns "" if it waits for none.
func (n *Node) expecting() string {
	met := n.met()
	if met >= int(n.expects.Load()) || !n.members.noneCounts() {
		return ""
	}
	if n.opts.Expect > 0 {
		waits := fmt.Sprintf("this node waits for %d nodes to begin a cluster, and has met %d, itself included", n.opts.Expect, met)
		if n.unreached.failsWith(transport.ErrKeys) {
			return keyFault + "; " + waits + ": give all nodes the same key in gossip.secret_file"
		}
		return waits + ": start the others, with a common node in gossip.join"
	}
	silent := n.silentSeeds()
	if len(silent) == 0 || n.refused(len(silent)) {
		return ""
	}
	return fmt.Sprintf("this node is new, and begins no cluster while one may run at %s: "+
		"start those nodes, or set gossip.expect to %d on the nodes that run, and restart them", strings.Join(someOf(silent), ", "), met)
}

// someOf shortens a list of names for one line of the log.
func someOf(names []string) []string {
	if len(names) > mostNamed {
		return append(names[:mostNamed], "others")
	}
	return names
}
