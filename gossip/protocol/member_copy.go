package protocol

import "slices"

// MayBeCopy reports whether a node that starts with these members on its disk is
// to take another id first, and which members it then starts with.
//
// The name is what tells machines apart, since all that start from one image
// have the same disk. But a disk also gets another name if it moves to another
// machine. So a node gives up its id only if no majority can miss it: the node
// is no member, or the only one. A copy of any other member's disk learns from
// its first peer whether the original runs, and takes another id then.
func MayBeCopy(id NodeID, name string, members []Member) (keep []Member, may bool) {
	i := slices.IndexFunc(members, func(m Member) bool { return m.ID == id })
	if i < 0 {
		return members, len(members) == 0
	}
	me := members[i]
	alone := !slices.ContainsFunc(members, func(m Member) bool { return m.ID != id && !m.Out })
	switch {
	case me.Name == name, me.Expelled, !me.Out && !alone:
		return members, false
	case !slices.ContainsFunc(members, func(m Member) bool { return m.ID != id && !m.isCluster() }):
		return nil, true // the original may run on, and must not hear that it is out
	}
	keep = slices.Clone(members)
	keep[i].Out = true // nodes that left before it would wait for it
	return keep, true
}
