package protocol

import "slices"

// A cluster has a row of its own among the members, whose In says that the cluster is
// established. Two lists are of one cluster if they share that row or a member. The row
// outlasts all members, so a node that returns after its fellows' rows were dropped is
// still known. Clusters that have united keep all their rows.
const clusterName = "cluster"

// formFor is how long a cluster forms at most, counted by each member from its own start.
const formFor = 600 * Second

// clusterRow looks like a barred key, because disks and nodes of 0.9 have it in that form.
func clusterRow(id NodeID) Member {
	return Member{ID: id, Out: true, Expelled: true, Key: true, Name: clusterName}
}

func (m Member) isCluster() bool { return m.Key && m.Name == clusterName }

// A stage says how far a list of members has come towards being a cluster.
type stage uint8

const (
	unattached  stage = iota // it is of no cluster
	forming                  // nodes that were started with its members may have begun another cluster
	established              // it unites with another only by an order
)

// stageOf returns the stage of a list. The disks of releases up to 0.8 have a cluster without
// its row, and such a cluster is established.
func stageOf(list []Member) stage {
	switch {
	case slices.ContainsFunc(list, func(m Member) bool { return m.isCluster() && m.In }):
		return established
	case slices.ContainsFunc(list, Member.isCluster):
		return forming
	case slices.ContainsFunc(list, Member.Counts):
		return established
	}
	return unattached
}

// A formation is what this node knows of its cluster's stage.
type formation struct {
	stage   stage
	hasRow  bool
	version uint64 // the membersVersion from which these two were derived, plus 1
	seeking bool   // see [Searched]
}

// currentFormation returns the formation as it is now.
func (c *Core) currentFormation() *formation {
	f := &c.formation
	if f.version != c.membersVersion+1 {
		list := c.allMembers()
		f.stage, f.hasRow, f.version = stageOf(list), slices.ContainsFunc(list, Member.isCluster), c.membersVersion+1
	}
	return f
}

// beginCluster adds the row of the cluster that this node has just begun.
func (c *Core) beginCluster() {
	if c.config.Cluster != 0 {
		c.mergeMember(clusterRow(c.config.Cluster))
	}
	c.sendStates(false) // before any record, see admitList
}

// establish ends the forming of the cluster when it is time. It also adds the row to a cluster
// whose disks lack it. If several members do that at once, the cluster has several.
func (c *Core) establish() {
	f := c.currentFormation()
	done := f.stage == established && f.hasRow
	if done || c.config.Cluster == 0 || f.stage == forming && !c.hasFormed() || c.syncedUntil() == 0 {
		return
	}
	row := clusterRow(c.config.Cluster)
	if i := slices.IndexFunc(c.allMembers(), Member.isCluster); i >= 0 {
		row = c.allMembers()[i]
	}
	row.In = true
	c.mergeMember(row)
	c.sendStates(false)
}

// hasFormed reports whether no member has a reason to expect a second cluster of nodes
// that were started with it. A node that has begun a cluster alone has that reason until
// it restarts: it may be one whose disk was lost, and at which the others look for theirs.
func (c *Core) hasFormed() bool {
	if c.now-c.start >= formFor {
		return true
	}
	seeks := func(p *peer) bool { return p.accepted && p.seeking && c.members[p.hello.Node].Counts() }
	if c.formation.seeking || slices.ContainsFunc(c.peersInOrder, seeks) {
		return false
	}
	return len(c.config.Members) > 0 || len(c.others()) > 0
}

// noteSeeking takes over whether this node still seeks its cluster.
func (c *Core) noteSeeking(seeking bool) {
	c.formation.seeking = seeking
	for _, p := range c.peersInOrder {
		if p.accepted {
			c.tellSeeking(p)
		}
	}
}

// tellSeeking tells a peer whether this node keeps the cluster from being established.
func (c *Core) tellSeeking(p *peer) {
	if seeking := c.formation.seeking && c.currentFormation().stage != established; seeking != p.toldSeeking {
		p.toldSeeking = seeking
		c.do(Send{p.conn, Seeking{seeking}})
	}
}
