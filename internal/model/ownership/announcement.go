package ownership

import (
	"slices"
	"time"
)

// An Announcement is what a member says about itself. Nobody changes one that
// others may see.
type Announcement struct {
	Registries []Capability // without merges
	Feeds      []Capability
	Plugins    []Plugin // plugins, filters and whatever else should be the same on all nodes
	Draining   bool     // the node is about to stop, so others should take its work
	Starting   bool     // its readiness probe has kept clients away since its start

	Certificates []string // those that end soon, for operators
	Serves       []string // the mirrors for which it knows its cluster to need no handler but those in Plugins

	// Disk is another number whenever the node may lack responses that it was offered as their replica. 0: it is no replica.
	Disk uint64
	// Rebalanced is the [Table.Roster] under which the node has offered all its responses to their replicas.
	Rebalanced uint64
	// Size is the most bytes that its store may have. 0: it has no disk.
	Size uint64
	// Crowded says that its disk has given up or declined a response in use, so that some may have only one copy.
	Crowded bool
	// Full says that last copies take nearly all of its room for files.
	Full bool
	// Returns says that the node stops, and may soon be back with its disk.
	Returns bool
}

// A Capability says what a member can do for one of its registries or feeds.
type Capability struct {
	Name string
	// Fingerprint is the same on nodes that can stand in for each other.
	Fingerprint string
	// Reaches is false from when the node has lost the registry or the broker
	// until it has reached it again.
	Reaches bool

	Watches bool // of a registry: the node is configured to watch it, and its type can
	Whole   bool // of a registry: one watch covers all names, so one node owns them all

	Replicated bool // of a registry: the members keep its responses for each other

	// Term is another number whenever the node's watch leases for names of the
	// registry have ended.
	Term uint64

	Follows bool   // of a feed: the node reads it, and has had a sign of life lately
	Trouble string // what does not work, for operators; "": everything does
}

// A Plugin is a part of the configuration that only has to be compared.
type Plugin struct{ Name, Fingerprint string }

// Equal reports whether two announcements say the same.
func (a *Announcement) Equal(b *Announcement) bool {
	sameState := a.Draining == b.Draining && a.Starting == b.Starting && slices.Equal(a.Certificates, b.Certificates)
	sameParts := slices.Equal(a.Registries, b.Registries) && slices.Equal(a.Feeds, b.Feeds) && slices.Equal(a.Plugins, b.Plugins)
	sameMirrors := slices.Equal(a.Serves, b.Serves) && a.Disk == b.Disk && a.Rebalanced == b.Rebalanced
	sameDisk := a.Size == b.Size && a.Crowded == b.Crowded && a.Full == b.Full && a.Returns == b.Returns
	return sameState && sameParts && sameMirrors && sameDisk
}

// A Member is a node that is heard, with what it has announced.
type Member struct {
	ID      uint64
	Node    string // its name
	Zone    string // "": it has none
	Self    bool
	Synced  bool          // only a synced member works for others
	Starved bool          // it has lately gone without the processor for a while, and may again
	Said    *Announcement // never nil
}

// A Request asks the owner of some names to watch them. The name "" stands for
// the whole registry.
type Request struct {
	Registry, Fingerprint string
	Names                 []string
}

// A Reply answers a Request. It leaves out the names that the node does not own.
type Reply struct {
	Registry, Fingerprint string
	Term                  uint64 // the leases hold as long as the node announces this term
	WatchLeases           []WatchLease
}

// A WatchLease says that a name is watched, or why its watch fails.
type WatchLease struct {
	Name    string
	For     time.Duration // how long ago the watch began; 0: it is still starting, or fails
	Trouble string        // why the watch fails; "": it does not
}

// A Lease says who follows the changes of a name, by a watch or by a feed.
type Lease struct {
	Feed     string // "": the registry's own watch
	Registry string // of a feed: what its messages are about; "": all registries
	Node     string // the name of the node that follows, or should; "": none can
	Alive    bool   // changes arrive
	Trouble  string // why they do not; "": they do, or following has only just begun
}
